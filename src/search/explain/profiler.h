// Measures one query for FT.PROFILE. Any other query has a null Profiler, and reads no clock.
// Owner: the query's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/bytes.h"
#include "search/budget.h"
#include "search/explain/profile.h"

namespace cobnut::search {

struct Definition;
struct Query;

struct Stage {
  size_t place;  // A profile lists its stages in this order.
  Bytes type;
};

namespace stages {
// -- These have no rows. Each is a time of its own in a Profile.
constexpr Stage kParsing{0, {}}, kWaiting{1, {}}, kLookup{2, {}};
// -- These make rows.
constexpr Stage kIndex{3, "Index"}, kDistances{4, "Vector loader"}, kSortKeys{5, "Sort key loader"},
    kLoader{6, "Loader"}, kNetwork{7, "Network"}, kMerger{8, "Merger"},
    kColumns{9, "Column builder"};
constexpr size_t kFirstStep = 10;  // the place of a pipeline's first step
}  // namespace stages

class Profiler {
 public:
  Profiler();

  // Replaces the iterators by those of this query, with KNN as the parent of its filter. They do
  // not move afterwards. After a failure of the budget some may be missing.
  void describe(const Query& query, const Definition& definition, Budget& budget);
  Profile finish();  // It is called once. REQUIRES: no StageTimer runs

  Profile profile;
  std::vector<ShardProfile> shards;  // empty: this node has answered alone

 private:
  friend class StageTimer;

  StageProfile* switch_to(StageProfile* next);  // returns the stage that it interrupts

  const int64_t began_us_;
  int64_t switched_us_;
  std::map<size_t, StageProfile> stages_;
  StageProfile* current_ = nullptr;
};

// While it lives, time counts for its stage, and not for the one around it.
class StageTimer {
 public:
  StageTimer(Profiler* profiler, const Stage& stage) : profiler_(profiler) {
    if (profiler != nullptr) begin(stage);
  }
  StageTimer(const StageTimer&) = delete;
  StageTimer& operator=(const StageTimer&) = delete;
  ~StageTimer() {
    if (profiler_ != nullptr) profiler_->switch_to(outer_);
  }

  void count(uint64_t rows) const {
    if (profiler_ != nullptr) own_->rows += rows;
  }

 private:
  void begin(const Stage& stage);

  Profiler* const profiler_;
  StageProfile *own_ = nullptr, *outer_ = nullptr;
};

// Adds its lifetime to a sum, unless that is null.
class Stopwatch {
 public:
  explicit Stopwatch(uint64_t* sum_us) : sum_us_(sum_us), began_us_(sum_us ? now_us() : 0) {}
  Stopwatch(const Stopwatch&) = delete;
  Stopwatch& operator=(const Stopwatch&) = delete;
  ~Stopwatch() {
    if (sum_us_ != nullptr) *sum_us_ += now_us() - began_us_;
  }

 private:
  static uint64_t now_us();

  uint64_t* const sum_us_;
  const uint64_t began_us_;
};

}  // namespace cobnut::search
