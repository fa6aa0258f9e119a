// What readers of changes get from an executor. commands/effects_forms_test.cc shows how each
// command is written, commands/twin_test.cc that the records are complete.
#include "command_api/changes/effects.h"

#include <doctest/doctest.h>

#include "command_api/changes/change_listeners.h"
#include "executor/testing/test_executor.h"

namespace cobnut::testing {
namespace {

// The records and changes of each batch as text: "put k v | set:k".
struct Reader final : ChangeListener {
  explicit Reader(Server& server, bool records = true)
      : readers(server.change_listeners), with_records(records) {
    readers.add(*this);
  }
  ~Reader() override { readers.remove(*this); }
  bool wants_records() const override { return with_records; }
  void on_changes(const Effects& effects) override {
    Bytes records = effects.records();
    std::vector<Bytes> argv;
    Record record;
    while (!records.empty()) {
      REQUIRE(read_record(&records, &argv, &record));
      if (record.flags & Record::kJoined) text += "+ ";
      if (record.flags & Record::kGone) text += "gone ";
      if (record.kind == Record::Kind::kValue) text += "value of " + std::string(record.key) + " ";
      for (const Bytes arg : record.argv) text += std::string(arg) + " ";
    }
    text += "|";
    for (const Effects::Change& change : effects.changes())
      text += std::string(" ") + event_name(change.event) + ":" + std::string(change.key.bytes);
    text += "\n";
  }
  std::string take() { return std::exchange(text, {}); }

  ChangeListeners& readers;
  const bool with_records;
  std::string text;
};

TEST_CASE("effects: a reader gets the changes of a batch, in their order") {
  Harness h;
  const auto client = make_session();
  h.run(*client, "put a 1\r\n");
  Reader reader(h.server);
  CHECK(h.run(*client, "put a 1\r\nget a\r\nmput b 2 a 3\r\n") == "+OK\r\n$1\r\n1\r\n+OK\r\n");
  CHECK(reader.take() == "put a 1 value of a + value of b | set:a set:b set:a\n");
  h.run(*client, "get a\r\ndrop none\r\n");
  CHECK(reader.take().empty());
  h.run(*client, "drop a\r\n");
  CHECK(reader.take() == "gone drop a | del:a\n");
  h.run(*client, "half b 7 c 8\r\n");
  CHECK(reader.take() == "value of b | set:b\n");
}

TEST_CASE("effects: whole databases, of which a command tells nobody but the keyspace") {
  Harness h;
  const auto client = make_session();
  Reader reader(h.server);
  h.run(*client, "put a 1\r\n");
  reader.take();
  CHECK(h.run(*client, "wipe 0\r\n") == "+OK\r\n");
  CHECK(reader.take() == "wipe 0 | :\n");  // recorded once, though four shards report it
  h.run(*client, "wipe 0\r\n");
  CHECK(reader.take() == "wipe 0 | :\n");  // recorded although the database was empty
  h.run(*client, "wipe swap\r\n");
  CHECK(reader.take() == "wipe swap | :\n");
  h.run(*client, "wipe all\r\n");
  CHECK(reader.take() == "FLUSHALL | :\n");
}

TEST_CASE("effects: who wants only the changed keys costs no records") {
  Harness h;
  const auto client = make_session();
  Reader keys(h.server, false);
  h.run(*client, "put a 1\r\n");
  CHECK(keys.take() == "| set:a\n");
  Reader all(h.server);
  h.run(*client, "put a 1\r\n");
  CHECK(keys.take() == all.take());
}

TEST_CASE("effects: a reader gets the changes of a command that found its shard busy") {
  Harness h;
  const auto client = make_session();
  Reader reader(h.server);
  Intruder intruder(h.shard_of("a"));
  CHECK(h.run(*client, "put a 1\r\n").empty());
  CHECK(reader.take().empty());
  intruder.unlock();
  CHECK(h.run(*client, "") == "+OK\r\n");
  CHECK(reader.take() == "put a 1 | set:a\n");
}

}  // namespace
}  // namespace cobnut::testing
