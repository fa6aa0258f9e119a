// The rounds of a writer: what it sends, when it may, and what a failure means.
#include "store/store_writer.h"

#include <doctest/doctest.h>

#include <future>

#include "server_state/stores.h"
#include "store/store_loader.h"
#include "store/testing/test_writer.h"

namespace cobnut::store {

using namespace std::chrono_literals;

TEST_CASE_FIXTURE(Writing,
                  "a batch has the last value of each key, in the order of first changes") {
  for (const char* key : {"m:c", "m:a", "m:d", "m:b"}) set(key, "1");
  set("m:a", "2");
  send_all();
  CHECK(database.take_log() == "m:c 1, m:a 2, m:d 1, m:b 1");
  CHECK(server.stores.outbox_keys() == 0);
  CHECK(is_cached("m:a"));
}

TEST_CASE_FIXTURE(Writing, "O4: an entry that changes during its batch stays, and is sent again") {
  std::string reply;
  SUBCASE("the store takes the batch") {}
  SUBCASE("the store refuses it") { reply = "-ERR too long"; }
  set("m:a", "1");
  on_next_batch(reply, [&] { set("m:a", "2"); });
  send_all();
  CHECK(database.take_log() == "m:a 1; m:a 2");
  CHECK(server.stores.outbox_keys() == 0);
}

TEST_CASE_FIXTURE(Writing, "O5: a replica sends nothing") {
  set("m:a", "1");
  become_replica();
  run_rounds();
  CHECK(database.take_log().empty());
  CHECK(server.stores.unsent_keys() == 1);
}

TEST_CASE_FIXTURE(Writing, "O5: a change waits for the disk and the backups, or the role's end") {
  set("m:a", "1");
  shard_of("m:a").log_needs = AwaitedPositions::both(10);
  server.aof.gates_replies.store(true);
  server.backups.gates_replies.store(true);
  std::atomic<uint64_t>*early = &server.aof.durable, *late = &server.backups.answered;
  bool stays_master = true;
  SUBCASE("the backups are late") {}
  SUBCASE("the disk is late") { std::swap(early, late); }
  SUBCASE("the role ends") { stays_master = false; }
  early->store(10);
  late->store(9);
  std::future<void> rounds = std::async(std::launch::async, [this] { run_rounds(); });
  rounds.wait_for(20ms);  // time for a writer that would not wait
  CHECK(database.batches.load() == 0);
  if (stays_master) {
    late->store(10);
  } else {
    become_replica();
  }
  rounds.get();
  CHECK(database.take_log() == (stays_master ? "m:a 1" : ""));
}

TEST_CASE_FIXTURE(Started, "O6: a start sends its outbox, and keeps other keys only after a stop") {
  SUBCASE("after a crash") {}
  SUBCASE("after a graceful stop") { server.stores.has_all_changes = true; }
  set("m:a", "1");
  cache("m:b");
  cache("other");
  send_all();
  CHECK(database.take_log() == "CLAIM; m:a 1");
  CHECK(is_cached("m:a"));
  CHECK(is_cached("m:b") == server.stores.has_all_changes);
  CHECK(is_cached("other"));
}

TEST_CASE_FIXTURE(WritingThrough,
                  "O6: a predecessor's write-through goes, but not before the fence") {
  become_replica();
  cache("m:a");
  put_outbox_entry(server, Key("m:a"), server.stores.next_number(), nullptr, true, nullptr);
  promote(Succession::kAll);
  run_until([&] {
    return store.progress.fenced_role_epoch.load() == server.replication.role_epoch.load();
  });
  CHECK(!is_cached("m:a"));
  CHECK(server.stores.outbox_keys() == 1);
  send_all();
  CHECK(database.take_log() == "FENCE");
}

TEST_CASE_FIXTURE(Writing, "O7: the writer fences again after a failure, by force if promoted") {
  set("m:a", "1");
  on_next_batch("-TRYAGAIN away");
  send_all();
  CHECK(database.take_log() == "m:a 1; CLAIM; m:a 1");
  become_replica();
  set("m:a", "2");
  promote(Succession::kAll);
  CHECK(server.stores.awaits_fence());
  send_all();
  CHECK(database.take_log() == "FENCE; m:a 2");
  CHECK(!server.stores.awaits_fence());
}

TEST_CASE_FIXTURE(Writing,
                  "O7, O9: a writer that was fenced sends nothing until the operator says") {
  set("m:a", "1");
  on_next_batch("-FENCED by another server");
  send_all();
  run_rounds();
  CHECK(database.take_log() == "m:a 1");
  CHECK(entry("m:a").set_aside == outdated::kReplaced);
  CHECK(!is_cached("m:a"));
  set("m:b", "2");
  run_rounds();
  CHECK(database.take_log().empty());
  map->retries.store(true);
  send_all();
  CHECK(database.take_log() == "FENCE; m:b 2");
}

TEST_CASE_FIXTURE(Writing, "the writer gets a shard whose queue never ends") {
  set("m:a", "1");
  std::atomic<bool> is_sent{false};
  const std::function<void()> requeue = [&] {
    if (!is_sent) shard_of("m:a").lock.push_call(requeue, mailbox);
  };
  requeue();
  std::thread thread([&] {
    send_all();
    is_sent = true;
  });
  while (!is_sent || !mailbox.idle()) {
    mailbox.deliver_all();
    mailbox.run_all();
  }
  thread.join();
  CHECK(database.take_log() == "m:a 1");
}

// The first thread of a loader pings when it has no query to send.
TEST_CASE_FIXTURE(Started, "O7: no load comes before the fence") {
  StoreLoader loader(context);
  const auto load = std::make_shared<Fetch>("m:a", 1, 0);
  load->wanted_until_ms.store(INT64_MAX);
  REQUIRE(loader.submit(load));
  std::thread thread([&] { loader.run(0); });
  database.pings.wait(0);
  CHECK(!load->has_fired());
  run_rounds();
  loader.wake();
  while (!load->has_fired()) std::this_thread::yield();
  context.stops.store(true);
  context.loader_threads.request_stop();
  thread.join();
  CHECK(database.take_log() == "CLAIM; MGET");
  CHECK(load->row.texts == std::vector<std::string>{"row"});
}

TEST_CASE("O8: a write names only the fields that have changed since the store took one") {
  for (const bool is_stored : {true, false}) {
    Writing node(StoreWrite::kBehind, testing::kHashColumns);
    node.change("m:a", {StoreRow::Kind::kHash, {"x", "1", "y", "0"}}, "x");
    node.on_next_batch(is_stored ? "" : "-LATER locked", [&] {
      node.change("m:a", {StoreRow::Kind::kHash, {"x", "1", "y", "2"}}, "y");
    });
    node.send_all();
    CHECK(node.database.take_log() ==
          (is_stored ? "m:a x 1; m:a y 2" : "m:a x 1; m:a x 1; m:a y 2"));
  }
}

TEST_CASE("O9: an entry is set aside if another server may have written since") {
  Bytes last_run, reason;
  bool is_promoted = false;
  std::string claim_reply = "+FREE";
  SUBCASE("the last run was not the master's") {
    last_run = "format 1\nowner 1\ncurrent no\nreplicas 0\n";
    reason = outdated::kOldLog;
  }
  SUBCASE("the last run is unknown") {
    last_run = "damaged";
    reason = outdated::kOldLog;
  }
  SUBCASE("a replica that may lack changes is promoted") {
    is_promoted = true;
    reason = outdated::kPromoted;
  }
  SUBCASE("another server has had the name") {
    claim_reply = "+USED";
    reason = outdated::kReplaced;
  }
  Started node(StoreWrite::kBehind, testing::kStringColumns, last_run);
  node.database.claim_reply = claim_reply;
  node.set("m:a", "1");
  if (is_promoted) {
    node.become_replica();
    node.promote(Succession::kSome);
  }
  node.run_rounds();
  CHECK(node.entry("m:a").set_aside == reason);
  CHECK(!node.is_cached("m:a"));
  node.set("m:b", "2");
  node.send_all();
  CHECK(node.database.take_log() == (is_promoted ? "FENCE; m:b 2" : "CLAIM; m:b 2"));
}

TEST_CASE_FIXTURE(Writing, "O9: an entry that is outdated during a failing batch gets no retry") {
  set("m:a", "1");
  set("m:b", "2");
  database.on_batch = [&](const std::string& batch) {
    if (batch == "m:a 1") {
      with_key("m:a", [&](Shard&, const Key& key) {
        set_outbox_entry_aside(server, key, outdated::kSlotLeft, nullptr);
      });
    }
    return "-LATER locked";
  };
  run_until([&] { return database.batches.load() == 5; });
  CHECK(database.take_log() == "m:a 1, m:b 2; m:a 1; m:b 2; m:b 2; m:b 2");
}

TEST_CASE_FIXTURE(Writing, "O9: the words of a store do not make an entry outdated") {
  set("m:a", "1");
  on_next_batch("-ERR " + std::string(outdated::kReplaced));
  send_all();
  CHECK(!entry("m:a").set_aside.empty());
  CHECK(!entry("m:a").is_outdated());
}

TEST_CASE_FIXTURE(WritingThrough, "O10: a ticket ends with the answer to its own change") {
  const TicketPointer first = set_and_wait("m:a", "1");
  TicketPointer second;
  on_next_batch("", [&] { second = set_and_wait("m:a", "2"); });
  run_until([&] { return first->has_fired(); });
  CHECK(first->outcome.error.empty());
  CHECK(!second->has_fired());
  on_next_batch("-ERR too long");
  send_all();
  CHECK(second->outcome.error == "too long");
  CHECK(!is_cached("m:a"));
  CHECK(server.stores.outbox_keys() == 0);
}

TEST_CASE_FIXTURE(Writing, "O11: a key that fails beside others that pass is set aside alone") {
  std::string error;
  SUBCASE("the store refuses its value") { error = "-ERR cause"; }
  SUBCASE("the store does not say who is to blame") { error = "-FAILED cause"; }
  database.on_batch = [&](const std::string& batch) {
    return batch.find("bad") == std::string::npos ? "" : error;
  };
  for (int i = 0; i < 20; i++) set("m:" + std::to_string(i), i == 7 ? "bad" : "good");
  send_all();
  CHECK(entry("m:7").set_aside == "cause");
  CHECK(server.stores.outbox_keys() == 1);
  CHECK(context.health.stats().rows_written == 19);
}

TEST_CASE_FIXTURE(Writing, "O11: nothing is set aside while all keys fail") {
  bool works = false;
  database.on_batch = [&](const std::string&) { return works ? "" : "-FAILED cause"; };
  set("m:a", "1");
  set("m:b", "2");
  run_until(
      [&] { return entry("m:a").steps.front().is_held && entry("m:b").steps.front().is_held; });
  CHECK(server.stores.unsent_keys() == 2);
  works = true;
  map->retries.store(true);
  send_all();
  CHECK(server.stores.outbox_keys() == 0);
}

TEST_CASE_FIXTURE(WritingThrough, "O14: a write is not stored only if each attempt has failed") {
  std::string first_reply;
  bool is_certain = true;
  SUBCASE("the row was locked") { first_reply = "-LATER locked"; }
  SUBCASE("the session ended before the commit") { first_reply = "-TRYAGAIN UNSTORED away"; }
  SUBCASE("the answer to the commit was lost") {
    first_reply = "-TRYAGAIN away";
    is_certain = false;
  }
  database.on_batch = [&](const std::string&) {
    return database.batches.load() == 0 ? first_reply : "-ERR too long";
  };
  const TicketPointer ticket = set_and_wait("m:a", "1");
  send_all();
  CHECK(ticket->outcome.error == "too long");
  CHECK(ticket->outcome.is_refused == is_certain);
}

TEST_CASE("a malformed reply to a batch ends the session, and loses no write") {
  for (const char* reply : {"nonsense", "*0", "+OK"}) {
    CAPTURE(reply);
    Writing node;
    node.set("m:a", "1");
    node.on_next_batch(reply);
    node.send_all();
    CHECK(node.database.take_log() == "m:a 1; CLAIM; m:a 1");
  }
}

}  // namespace cobnut::store
