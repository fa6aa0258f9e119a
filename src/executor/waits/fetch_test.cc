#include "executor/waits/fetch.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "executor/waits/signal_waits.h"
#include "keyspace/testing/test_maps.h"
#include "shard/testing/test_loop.h"

namespace cobnut {
namespace {

class FakeSource final : public ValueSource {
 public:
  std::string submit(const FetchPointer& fetch) override {
    if (refusal.empty()) asked.push_back(fetch);
    return refusal;
  }
  int64_t timeout_ms() const override { return 1000; }

  std::vector<FetchPointer> asked;
  std::string refusal;
};

// One shard and one loop, whose requests each want one key.
struct Fetching {
  struct Wish {
    std::string key;
    FetchWait wait;
    int tries = 0;
    std::string outcome;  // the value or the error; empty: it waits
  };

  void run(Wish& wish) {
    wish.tries++;
    FetchGate gate(&wish.wait, role_epoch);
    const FetchGate::Asked asked = gate.ask(source, fetches, wish.key, now_ms);
    wish.outcome = asked.answer != nullptr ? asked.answer->row.texts.at(0) : asked.error;
    if (!gate.waits()) return;
    gate.sleep(now_ms);
    waits.add(*wish.wait.next_signal(now_ms), wish.wait.until_ms, [this, &wish] { run(wish); });
  }
  void answer(size_t index, const std::string& value) {
    Fetch& fetch = *source.asked.at(index);
    fetch.row = {StoreRow::Kind::kString, {value}};
    fetch.answered_ms = now_ms;
    fetch.fire();
    loop.turn_until_idle();
  }

  testing::MapFixture store;
  Fetches fetches{store.keyspace};
  FakeSource source;
  TestLoop loop;
  SignalWaits waits{loop};
  int64_t now_ms = 1;
  uint64_t role_epoch = 0;
};

}  // namespace

TEST_CASE_FIXTURE(Fetching, "an answer wakes the requests of its fetch, and none of 4,000 others") {
  std::vector<Wish> others(4000);
  for (size_t i = 0; i < others.size(); i++) {
    others[i].key = std::to_string(i);
    run(others[i]);
  }
  Wish first{"key"}, second{"key"};
  run(first);
  run(second);
  REQUIRE(source.asked.size() == 4001);
  answer(4000, "value");
  CHECK(first.outcome == "value");
  CHECK(second.outcome == "value");
  CHECK(std::ranges::count(others, 1, &Wish::tries) == 4000);
}

TEST_CASE_FIXTURE(Fetching,
                  "a request gives up at its own time, and a late answer wakes it no more") {
  Wish early{"key"}, late{"key"};
  run(early);
  now_ms += 600;
  run(late);
  now_ms = waits.next_wake_ms();
  waits.wake_due(now_ms);
  CHECK(early.outcome == "timeout");
  CHECK(source.asked[0]->wanted_until_ms.load() == 1601);
  answer(0, "value");
  CHECK(early.tries == 2);
  CHECK(late.outcome == "value");
  CHECK(waits.next_wake_ms() == INT64_MAX);
}

TEST_CASE_FIXTURE(Fetching, "a request gets the refusal of its source at once") {
  source.refusal = "full";
  Wish wish{"key"};
  run(wish);
  CHECK(wish.outcome == "full");
  CHECK(fetches.find("key") == nullptr);
}

TEST_CASE_FIXTURE(Fetching, "an answer from before a change of the key or the role is never used") {
  Wish wish{"key"};
  run(wish);
  for (size_t i = 0; i < 6; i++) {
    if (i % 3 == 1) fetches.outdate("key");
    if (i % 3 == 2) {
      role_epoch++;
    } else {
      fetches.cancel("key");
    }
    answer(i, "old");
  }
  answer(6, "new");
  CHECK(wish.outcome == "new");
}

TEST_CASE_FIXTURE(Fetching,
                  "an outdated answer serves those who came before, if no better one does") {
  Wish wish{"key"}, later{"key"};
  run(wish);
  fetches.outdate("key");
  run(later);
  answer(0, "first");
  CHECK(wish.outcome.empty());
  SUBCASE("the next one is outdated too") {
    fetches.outdate("key");
    answer(1, "second");
    CHECK(wish.outcome == "second");
  }
  SUBCASE("the next one is late") {
    now_ms = waits.next_wake_ms();
    waits.wake_due(now_ms);
    CHECK(wish.outcome == "first");
    CHECK(later.outcome == "timeout");
  }
}

}  // namespace cobnut
