#include <doctest/doctest.h>

#include <string>

#include "keyspace/keyspace.h"
#include "memory/large.h"
#include "memory/pages.h"

namespace cobnut {
namespace {

struct Recorder final : MutationListener {
  std::string heard;
  void on_mutation(const Mutation& mutation) override {
    heard += std::string(mutation.made ? "new " : "") + event_name(mutation.event) + ":" +
             std::string(mutation.key.bytes) + " ";
  }
  void on_flush(int db) override { heard += "flush " + std::to_string(db) + " "; }
  void on_flush_all() override { heard += "flush all "; }
  void on_swap(int a, int b) override {
    heard += "swap " + std::to_string(a) + " " + std::to_string(b) + " ";
  }
};

TEST_CASE("a recorder hears changes until it is reset, and which keys are new") {
  PagePool pages;
  Keyspace keyspace(0, kSlots, 1, pages, large_allocator(AllocatorKind::kPooled), 0);
  const auto set = [&](const Key& key) {
    CHECK(keyspace.put(0, key, keyspace.edit(0, key), string_value("1"), kNoExpiry, Event::kSet) ==
          WriteResult::kOk);
  };
  const Key a("a"), b("b");
  Recorder recorder;
  keyspace.set_recorder(&recorder);
  set(a);
  set(a);
  Found absent;
  REQUIRE(keyspace.resize_string(0, b, absent, 3) != nullptr);
  keyspace.committed(0, b, Event::kAppend);
  keyspace.announce(0, b, Event::kExpire);
  keyspace.remove(0, a, keyspace.edit(0, a), Event::kDel);
  keyspace.set_recorder(nullptr);
  set(a);
  CHECK(recorder.heard == "new set:a set:a new append:b expire:b del:a ");
}

TEST_CASE("a recorder hears of whole databases, also of those without keys") {
  PagePool pages;
  Keyspace keyspace(0, kSlots, 2, pages, large_allocator(AllocatorKind::kPooled), 0);
  Recorder recorder;
  keyspace.set_recorder(&recorder);
  keyspace.flush(1);
  keyspace.swap(0, 1);
  keyspace.flush_all();
  keyspace.set_recorder(nullptr);
  keyspace.flush_all();
  CHECK(recorder.heard == "flush 1 swap 0 1 flush all ");
}

}  // namespace
}  // namespace cobnut
