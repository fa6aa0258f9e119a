#include "executor/locks/shard_guard.h"

#include <doctest/doctest.h>

#include <thread>

#include "command_api/changes/change_listeners.h"
#include "executor/key_serving.h"
#include "executor/testing/test_executor.h"

namespace cobnut::testing {
namespace {

struct Reader final : ChangeListener {
  bool wants_records() const override { return true; }
  void on_changes(const Effects& effects) override {
    for (const Effects::Change& change : effects.changes())
      text += std::string(event_name(change.event)) + ":" + std::string(change.key.bytes) + " ";
  }
  std::string text;
};

TEST_CASE("shard guard: a key that expires as it is looked up is recorded") {
  Harness h;
  const Key a("a");
  const size_t index = h.server.shards.index_of(a.position);
  Keyspace& keyspace = h.server.shards[index]->keyspace;
  with_shard(h.server, index, [&] {
    CHECK(keyspace.put(0, a, keyspace.peek(0, a), string_value("1"), keyspace.now_ms() - 1,
                       Event::kSet) == WriteResult::kOk);
  });
  Reader reader;
  h.server.change_listeners.add(reader);
  with_shard(h.server, index, [&] {
    CHECK(!keyspace.peek(0, a));
    CHECK(reader.text.empty());  // the readers are told at the end
  });
  CHECK(reader.text == "expired:a ");
  h.server.change_listeners.remove(reader);
}

TEST_CASE("shard guard: a try does not wait for a slow reader, and lets other readers in again") {
  Harness h;
  ShardLock& lock = h.server.shards[0]->lock;
  REQUIRE(lock.try_lock_shared());
  std::thread([&] { CHECK(!try_with_shard(h.server, 0, [] {})); }).join();
  CHECK(lock.word() == ShardLock::kReader);
  lock.unlock_shared(h.mailbox);
  CHECK(try_with_shard(h.server, 0, [] {}));
}

TEST_CASE("shard guard: the changes of a posted function are recorded") {
  Harness h;
  const Key a("a");
  const size_t index = h.server.shards.index_of(a.position);
  Keyspace& keyspace = h.server.shards[index]->keyspace;
  with_shard(h.server, index, [&] {
    keyspace.put(0, a, keyspace.peek(0, a), string_value("1"), kNoExpiry, Event::kSet);
  });
  Reader reader;
  h.server.change_listeners.add(reader);
  const auto remove = [&] { keyspace.remove(0, a, keyspace.peek(0, a), Event::kDel); };
  SUBCASE("with one shard") { post_with_shard(h.server, index, remove); }
  SUBCASE("with all shards") { post_with_all_shards(h.server, remove); }
  CHECK(reader.text.empty());
  while (h.mailbox.deliver_all() || h.mailbox.run_all()) continue;
  CHECK(reader.text == "del:a ");
  CHECK(h.server.shards[index]->lock.word() == 0);
  h.server.change_listeners.remove(reader);
}

// Each time that it runs, it queues itself again.
struct EndlessJob final : ShardJob {
  void run_locked(ShardLock& lock, Mailbox& me) override {
    if (!ends) lock.push(this, me);
  }
  std::atomic<bool> ends{false};
};

TEST_CASE("shard guard: a thread that is no loop gets a shard whose queue never ends") {
  Harness h;
  ShardLock& lock = h.server.shards[0]->lock;
  EndlessJob job;
  lock.push(&job, h.mailbox);
  std::thread other([&] {
    for (int i = 0; i < 10; i++)
      with_shard(h.server, 0, [&] { CHECK(lock.held_by_this_thread()); });
    job.ends = true;
  });
  while (!job.ends || !h.mailbox.idle()) {
    h.mailbox.deliver_all();
    h.mailbox.run_all();
  }
  other.join();
  CHECK(lock.word() == 0);
}

TEST_CASE("shard guard: a wait that is cancelled gives its place in the queue up") {
  Harness h;
  ShardLock& lock = h.server.shards[0]->lock;
  Intruder intruder(*h.server.shards[0]);
  lock.push_call([] {}, h.mailbox);
  std::atomic<bool> cancel{false};
  bool has_run = false;
  const auto run = [&] { has_run = true; };
  std::thread other([&] { with_shard(h.server, 0, run, &cancel); });
  while (!(lock.word() & ShardLock::kGrants)) h.mailbox.deliver_all();
  cancel = true;
  other.join();
  intruder.unlock();
  CHECK(!has_run);
  CHECK(lock.word() == 0);
}

TEST_CASE("shard guard: all of them or none") {
  Harness h;
  Shard* const shards[] = {h.server.shards[0], h.server.shards[1]};
  {
    Intruder intruder(*shards[1]);
    CHECK(!try_with_shards(h.server, shards, [] { FAIL("a shard is busy"); }));
    CHECK(!shards[0]->lock.held());
    intruder.unlock();
  }
  const auto compare = [&] { CHECK(shards[0]->keyspace.now_ms() == shards[1]->keyspace.now_ms()); };
  CHECK(try_with_shards(h.server, shards, compare, between_commands(h.mailbox)));
  CHECK(!shards[0]->lock.held());
}

}  // namespace
}  // namespace cobnut::testing
