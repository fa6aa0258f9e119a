#include "server_state/set_dueling.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

constexpr size_t kShards = 16;

class DuelInTest {
 public:
  Favour favour() const { return duel_.favour_of(3, kShards); }
  // What the shards without a part in the duel favour after so many victims and misses, which come
  // in the same order as Favour.
  Favour after(const uint64_t (&victims)[2], const uint64_t (&misses)[2]) {
    for (int i = 0; i < 1000; i++) {
      for (const int side : {0, 1}) sides_[side].misses += misses[side];
      duel_.count(0, victims[0], sides_);
      duel_.count(kShards / 2, victims[1], sides_);
    }
    return favour();
  }
  Favour after(uint64_t by_recency, uint64_t by_frequency) {
    return after({by_recency, by_frequency}, {by_recency, by_frequency});
  }
  void reset_statistics() {
    for (SetDueling::Side& side : sides_) side.misses = 0;
    for (int i = 0; i < 3; i++) duel_.count(0, 5000, sides_);
  }

 private:
  SetDueling duel_;
  SetDueling::Side sides_[2] = {{10'000, 0}, {10'000, 0}};
};

TEST_CASE("duel: frequency wins while it evicts and misses less, and else recency") {
  DuelInTest duel;
  CHECK(duel.favour() == Favour::kRecency);
  CHECK(duel.after(100, 100) == Favour::kRecency);
  CHECK(duel.after(100, 97) == Favour::kRecency);
  CHECK(duel.after(100, 80) == Favour::kFrequency);
  CHECK(duel.after(100, 97) == Favour::kFrequency);
  CHECK(duel.after(100, 100) == Favour::kRecency);  // nothing comes back, as with sessions
}

TEST_CASE("duel: fewer victims alone, or fewer misses alone, decide nothing") {
  DuelInTest duel;
  CHECK(duel.after({100, 50}, {10, 10}) == Favour::kRecency);
  CHECK(duel.after({100, 100}, {100, 50}) == Favour::kRecency);
  CHECK(duel.after({100, 50}, {0, 0}) == Favour::kRecency);
  CHECK(duel.after(100, 50) == Favour::kFrequency);
  duel.reset_statistics();
  CHECK(duel.after(100, 50) == Favour::kFrequency);
}

}  // namespace
}  // namespace cobnut
