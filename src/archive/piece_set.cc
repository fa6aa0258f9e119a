#include "archive/piece_set.h"

#include <algorithm>
#include <iterator>

namespace cobnut::archive {

void PieceSet::add(const PieceRun& run) {
  if (run.count == 0) return;
  PieceId first = run.first;
  uint64_t end = first.number + run.count;
  for (auto after = ranges_.upper_bound({first.series, end}); after != ranges_.begin();) {
    const auto touched = std::prev(after);
    if (touched->first.series != first.series || touched->second < first.number) break;
    first.number = std::min(first.number, touched->first.number);
    end = std::max(end, touched->second);
    after = ranges_.erase(touched);
  }
  ranges_[first] = end;
}

void PieceSet::add(const Base& base) {
  for (const auto& [name, file] : base.files) {
    for (const PieceRun& run : file.runs) add(run);
  }
  for (const PieceRun& run : base.borrowed_stream) add(run);
}

std::optional<PieceId> PieceSet::first_missing(const PieceRun& run) const {
  PieceId id = run.first;
  if (const auto after = ranges_.upper_bound(id); after != ranges_.begin()) {
    const auto& [first, end] = *std::prev(after);
    if (first.series == id.series) id.number = std::max(id.number, end);
  }
  return id.number - run.first.number < run.count ? std::optional(id) : std::nullopt;
}

std::optional<PieceId> PieceSet::first_missing(const std::vector<PieceRun>& runs) const {
  for (const PieceRun& run : runs) {
    if (std::optional<PieceId> id = first_missing(run)) return id;
  }
  return std::nullopt;
}

}  // namespace cobnut::archive
