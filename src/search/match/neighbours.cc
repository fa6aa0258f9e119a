#include "search/match/neighbours.h"

#include <algorithm>
#include <cmath>
#include <unordered_set>
#include <utility>

namespace cobnut::search {
namespace {

constexpr size_t kStepsPerSerial = 10;
constexpr size_t kBytesPerCandidate = sizeof(VectorCandidate) + sizeof(Neighbour);
constexpr size_t kMeasuredAtOnceMax = 1024;

}  // namespace

NeighbourSearch::NeighbourSearch(const VectorQuery& query, const Visibility& visibility,
                                 std::optional<Prefilter> prefilter, const Measure& measure,
                                 Budget& budget)
    : query_(query),
      visibility_(visibility),
      contents_(visibility.contents),
      prefilter_(std::move(prefilter)),
      measure_(measure),
      budget_(budget) {}

// A key may have lost or changed its vector since the snapshot, or have several candidates. The
// rest then may not hold the nearest k, so the search is repeated with some to spare.
std::vector<Neighbour> NeighbourSearch::nearest(size_t k) {
  k = std::min<size_t>(k, contents_.documents);
  if (k == 0) return {};
  for (size_t spare = 0;;) {
    std::vector<VectorCandidate> all = candidates(k + spare, std::nullopt);
    Reservation memory(budget_);
    memory.take(all.size() * kBytesPerCandidate);
    std::vector<Neighbour> found;
    size_t lost = drop_repeats(all);
    auto next = all.begin(), end = all.end();
    while (next != end && budget_.ok()) {
      // Each round doubles what has been read, and its results rule out more of the rest.
      const auto count = std::min(end - next, std::max<ptrdiff_t>(k, next - all.begin()));
      lost += measure({next, next + count}, found);
      next += count;
      if (found.size() < k) continue;
      keep_nearest(found, k);
      end = std::partition_point(next, end, [&](const VectorCandidate& candidate) {
        return candidate.lower <= found.back().distance;
      });
    }
    if (lost <= spare || !budget_.ok()) return found;
    spare = 2 * lost;
  }
}

std::vector<Neighbour> NeighbourSearch::within_radius() {
  std::vector<VectorCandidate> uncertain = candidates(0, query_.radius);
  Reservation memory(budget_);
  if (!memory.take(uncertain.size() * kBytesPerCandidate)) return {};
  drop_repeats(uncertain);
  std::vector<Neighbour> found;
  if (query_.distance_name.empty()) {
    std::erase_if(uncertain, [&](const VectorCandidate& candidate) {
      const bool is_certain = candidate.upper < query_.radius && budget_.ok();
      if (is_certain) found.push_back(neighbour(candidate.serial, candidate.upper));
      return is_certain;
    });
  }
  measure(uncertain, found);
  std::erase_if(found, [&](const Neighbour& near) { return near.distance > query_.radius; });
  return found;
}

// They come by rising lower bound. The caller counts their memory.
std::vector<VectorCandidate> NeighbourSearch::candidates(size_t count,
                                                         std::optional<double> radius) {
  std::vector<VectorCandidate> all;
  if (prefilter_ && prefilter_->count == 0) return all;
  for (Serial serial = contents_.last_published + 1; serial <= contents_.last_serial; serial++) {
    if (admits(serial)) all.push_back({serial, -INFINITY, INFINITY});
    budget_.step(kStepsPerSerial);
  }
  if (contents_.last_published == 0 || !budget_.ok()) return all;

  VectorFilter filter;
  filter.admits = [this](Serial serial) {
    return serial <= contents_.last_published && admits(serial);
  };
  if (prefilter_) {
    filter.match_count = prefilter_->count;
    filter.list_matches = [this] { return list_matches(); };
  }
  const VectorSearch search{query_.vector,     count,          radius,
                            query_.ef_runtime, query_.epsilon, query_.plan};
  const VectorStore& store = *contents_.vectors[contents_.layout->column_of[query_.field]].store;
  const size_t bytes_before = budget_.bytes();
  std::vector<VectorCandidate> stored = store.search(search, filter, budget_);
  budget_.give_back(budget_.bytes() - bytes_before);
  stored.insert(stored.begin(), all.begin(), all.end());
  return stored;
}

// Keeps the first candidate of each document. Returns how many it has dropped.
size_t NeighbourSearch::drop_repeats(std::vector<VectorCandidate>& candidates) const {
  constexpr size_t kBytesPerSeen = 32;
  const auto may_repeat = [](const LiveSegment& part) {
    return part.segment->serial_counts.size() > 0;
  };
  if (std::none_of(contents_.parts.begin(), contents_.parts.end(), may_repeat)) return 0;
  Reservation memory(budget_);
  std::unordered_set<Serial> seen;
  return std::erase_if(candidates, [&](const VectorCandidate& candidate) {
    return !memory.take(kBytesPerSeen) ||
           !seen.insert(neighbour(candidate.serial, 0).match.serial()).second;
  });
}

bool NeighbourSearch::admits(Serial serial) const {
  const std::optional<DocAddress> at = contents_.locate(serial);
  if (!at || !visibility_.admits(contents_.record_at(*at))) return false;
  if (!prefilter_) return true;
  const std::optional<DocIdSet>& passed = prefilter_->parts[at->part];
  return passed && passed->contains(at->doc_id);
}

std::vector<Serial> NeighbourSearch::list_matches() const {
  std::vector<Serial> serials;
  serials.reserve(prefilter_->count);
  for (uint32_t part = 0; part < contents_.parts.size(); part++) {
    const std::optional<DocIdSet>& passed = prefilter_->parts[part];
    if (!passed || contents_.parts[part].first_serial > contents_.last_published) continue;
    DocId doc_id = passed->seek(0);
    for (; doc_id != kNoDocId && budget_.step(); doc_id = passed->seek(doc_id + 1)) {
      const DocumentRecord& record = contents_.record_at({part, doc_id});
      if (!visibility_.admits(record)) continue;
      const uint32_t count = contents_.serials_at({part, doc_id});
      if (!budget_.take(count * sizeof(Serial))) break;
      for (uint32_t i = 0; i < count; i++) serials.push_back(record.serial + i);
    }
  }
  return serials;
}

Neighbour NeighbourSearch::neighbour(Serial serial, double distance) const {
  budget_.step(kStepsPerSerial);
  const DocAddress at = *contents_.locate(serial);
  return {{contents_.parts[at.part].segment.get(), at.doc_id}, distance};
}

// Adds those that have a vector. Returns how many are gone, or farther than the store has promised.
size_t NeighbourSearch::measure(std::span<const VectorCandidate> candidates,
                                std::vector<Neighbour>& found) {
  size_t lost = 0;
  std::vector<Neighbour> round;
  for (; !candidates.empty() && budget_.ok(); candidates = candidates.subspan(round.size())) {
    round.resize(std::min(candidates.size(), kMeasuredAtOnceMax));
    for (size_t i = 0; i < round.size(); i++) round[i] = neighbour(candidates[i].serial, NAN);
    measure_(query_, round);
    for (size_t i = 0; i < round.size(); i++) {
      const bool is_gone = std::isnan(round[i].distance);
      if (!is_gone) found.push_back(round[i]);
      if (candidates[i].serial > contents_.last_published) continue;
      if (is_gone || round[i].distance > candidates[i].upper) lost++;
    }
  }
  return lost;
}

// ENSURES: the farthest of them is the last.
void NeighbourSearch::keep_nearest(std::vector<Neighbour>& found, size_t k) {
  std::nth_element(found.begin(), found.begin() + k - 1, found.end(), stepping(budget_, is_nearer));
  found.resize(k);
}

bool is_nearer(const Neighbour& a, const Neighbour& b) {
  return a.distance != b.distance ? a.distance < b.distance : a.match.serial() < b.match.serial();
}

}  // namespace cobnut::search
