// Finds rows on this node. It ranks the matches of a snapshot, and reads the best from their keys.
//
// A key may change or vanish between the snapshot and its reading. A changed key is tested again.
// If it fails or is gone, the next match takes its place. So each row matches the query with the
// values that it shows.
//
// Owner: the query's thread. All that its source refers to must outlive the finder.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "search/document/extractor.h"
#include "search/index/index.h"
#include "search/keys.h"
#include "search/run/selection.h"

namespace cobnut::search {

class Profiler;

class LocalFinder final : public Finder {
 public:
  struct Source {
    const Definition& definition;
    const Extractor& extractor;
    IndexSnapshot snapshot;
    KeySource& keys;
    int64_t now_ms;
    const Slots* slots;       // Only keys of these match. With nullptr all do.
    bool scores_tags = true;  // see MatchOptions
    Profiler* profiler = nullptr;
  };

  explicit LocalFinder(Source source) : source_(std::move(source)) {}

  ResultRows find(const Selection& selection, Budget& budget) override;
  // Hands the same rows over in one or more batches, whose totals add up. The first one names the
  // distances. If the selection wants all matches by age, it holds only one batch at a time, and
  // their number has no limit.
  using Consume = std::function<void(ResultRows)>;
  void stream(const Selection& selection, Budget& budget, const Consume& consume);
  // As find(), but in any order. Unless scores or vectors need the index, it tests the keys of
  // `in_keys` by themselves, so its time does not depend on the size of the index.
  ResultRows retest(const Selection& selection, Budget& budget);

 private:
  const Source source_;
};

}  // namespace cobnut::search
