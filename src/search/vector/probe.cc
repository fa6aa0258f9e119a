#include "search/vector/probe.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <limits>
#include <string>
#include <utility>

#include "search/vector/graph_walk.h"

namespace cobnut::search::ann {
namespace {

// Collects the documents that may be among the K nearest, or within a radius.
//
// A document cannot be among the K nearest if K others have upper bounds below its lower bound.
// Owner: one query. Cost: 16 bytes a candidate, counted in the budget.
class Shortlist {
 public:
  Shortlist(const VectorSearch& search, Budget& budget)
      : count_(search.radius ? 0 : search.count),
        budget_(budget),
        limit_(search.radius.value_or(std::numeric_limits<double>::infinity())) {}

  bool wants(float lower) const { return lower <= limit_; }
  // REQUIRES: wants() it
  void add(VectorCandidate candidate) {
    if (candidates_.size() == candidates_.capacity()) make_room();
    if (!budget_.ok()) return;
    candidates_.push_back(candidate);
    if (count_ == 0 || candidate.upper >= limit_) return;
    if (uppers_.size() == count_) {
      std::pop_heap(uppers_.begin(), uppers_.end());
      uppers_.pop_back();
    }
    uppers_.push_back(candidate.upper);
    std::push_heap(uppers_.begin(), uppers_.end());
    if (uppers_.size() == count_) limit_ = uppers_.front();
  }

  // The candidates come by rising lower bound, and then by serial.
  std::vector<VectorCandidate> finish() {
    if (!budget_.ok()) return {};
    drop_unwanted();
    std::sort(candidates_.begin(), candidates_.end(), [&](const auto& a, const auto& b) {
      budget_.step();
      return a.lower != b.lower ? a.lower < b.lower : a.serial < b.serial;
    });
    return std::move(candidates_);
  }

 private:
  void drop_unwanted() {
    std::erase_if(candidates_, [&](const auto& candidate) { return !wants(candidate.lower); });
  }

  void make_room() {
    drop_unwanted();
    const size_t now = candidates_.capacity();
    const size_t wanted = std::max({size_t{64}, now, 2 * candidates_.size()});
    if (budget_.take((wanted - now) * sizeof(VectorCandidate))) candidates_.reserve(wanted);
  }

  const size_t count_;  // 0 for a range
  Budget& budget_;
  double limit_;
  std::vector<float> uppers_;  // a heap of the count_ lowest upper bounds, the highest first
  std::vector<VectorCandidate> candidates_;
};

class Probe {
 public:
  Probe(const Quantizer& quantizer, const Generation::View& view, const VectorSearch& search,
        const VectorFilter& filter, Budget& budget)
      : quantizer_(quantizer),
        view_(view),
        search_(search),
        filter_(filter),
        budget_(budget),
        code_(quantizer.encode(search.vector, Quantizer::Role::kQuery)),
        shortlist_(search, budget) {}

  std::vector<VectorCandidate> run() {
    const NearNodes found = search_.radius ? walk_range() : walk_nearest();
    if (!found.empty()) {
      for (const NearNode& neighbour : found) offer_owners(neighbour);
      scan_from(view_.tail_from);
    } else if (filter_.list_matches) {
      scan_matches();
    } else {
      scan_from(0);
    }
    for (const Fetched& fetched : fetched_) offer(fetched);
    return shortlist_.finish();
  }

 private:
  struct Fetched {
    uint64_t serial = 0;
    const char* code = nullptr;
  };
  static constexpr size_t kFilterCost = 5;  // for Budget::step()

  // A walk for m matches among n nodes takes as long as a scan of 50 ef n / m codes.
  bool should_walk(size_t ef) const {
    const size_t matches =
        filter_.list_matches ? std::min(filter_.match_count, view_.size) : view_.size;
    if (view_.graph == nullptr || matches <= std::max(ef, view_.tail)) return false;
    if (search_.plan != VectorSearch::Plan::kCheapest)
      return search_.plan == VectorSearch::Plan::kWalk;
    return matches * matches / view_.size >= 50 * ef;
  }

  // Returns `ef` nodes, or none if a scan is needed.
  NearNodes walk_graph(size_t ef, const std::function<bool(Slot)>& accepts,
                       NearNodes* losers = nullptr) {
    const Slot entry = should_walk(ef) ? view_.graph->entry() : kNoSlot;
    if (entry == kNoSlot) return {};
    GraphWalk walk(view_.graph->nodes(), code_.data(), budget_, accepts);
    if (losers != nullptr) walk.collect_losers(*losers);
    NearNodes found = walk.nearest(walk.descend(entry, 0), 0, ef);
    if (!budget_.take(walk.bytes()) || found.size() < ef) found.clear();
    budget_.give_back(walk.bytes());
    return found;
  }

  // A rival is a node that may have lost its place among the K nearest by rounding. It becomes a
  // candidate too. Many rivals show that the codes misled the walk, so a wider one follows.
  NearNodes walk_nearest() {
    const auto accepts = [this](Slot slot) {
      return view_.graph->nodes()[slot].any_owner(
          [this](uint64_t serial) { return admits_linked(serial); });
    };
    for (size_t ef = std::max<size_t>(search_.ef, search_.count);; ef *= 4) {
      NearNodes rivals;
      NearNodes found =
          walk_graph(ef, accepts, Quantizer::is_rounded(code_.data()) ? &rivals : nullptr);
      if (found.empty()) return found;
      const NearNode last = found[search_.count - 1];
      // Half of a margin is over three standard deviations of the error.
      const float reach = (last.distance + bounds_of(last).upper) / 2;
      std::erase_if(rivals,
                    [&](NearNode other) { return other.distance > reach || !accepts(other.slot); });
      if (rivals.size() > search_.count) continue;
      found.insert(found.end(), rivals.begin(), rivals.end());
      return found;
    }
  }

  NearNodes walk_range() {
    const double reach = *search_.radius + std::abs(*search_.radius) * *search_.epsilon;
    for (size_t ef = search_.ef;; ef *= 2) {
      NearNodes found = walk_graph(ef, {});
      if (found.empty() || bounds_of(found.back()).lower > reach) return found;
    }
  }

  bool admits(uint64_t serial) { return budget_.step(kFilterCost) && filter_.admits(serial); }
  // The scan of the tail has the others, even if they are linked by now.
  bool admits_linked(uint64_t serial) { return serial < view_.tail_from && admits(serial); }

  VectorCandidate bounds_of(const char* code, float estimate) const {
    const float margin = quantizer_.margin(code_.data(), code, estimate);
    return {0, estimate - margin, estimate + margin};
  }
  VectorCandidate bounds_of(NearNode neighbour) const {
    return bounds_of(view_.records->at(neighbour.slot), neighbour.distance);
  }

  // Owners have equal distances, so only the K oldest can be among the K nearest.
  void offer_owners(NearNode neighbour) {
    const VectorCandidate bounds = bounds_of(neighbour);
    if (!budget_.step() || !shortlist_.wants(bounds.lower)) return;
    size_t wanted = search_.radius ? SIZE_MAX : search_.count;
    view_.graph->nodes()[neighbour.slot].any_owner([&](uint64_t serial) {
      if (!admits_linked(serial)) return false;
      shortlist_.add({serial, bounds.lower, bounds.upper});
      return --wanted == 0;
    });
  }

  void scan_from(uint64_t serial) {
    for (DirectoryCursor at(*view_.pages, serial); !at.at_end() && budget_.ok(); at.next())
      fetch(at);
  }

  void scan_matches() {
    DirectoryCursor at(*view_.pages, 0);
    for (const uint64_t serial : filter_.list_matches()) {
      if (!budget_.step()) return;
      if (at.seek(serial)) fetch(at);
    }
  }

  // A scan prefetches each code, and compares it a few entries later.
  void fetch(const DirectoryCursor& at) {
    const char* code = view_.records->at(at.slot());
    quantizer_.prefetch_code(code);
    offer(std::exchange(fetched_[fetches_++ % fetched_.size()], {at.serial(), code}));
  }

  void offer(Fetched fetched) {
    if (fetched.code == nullptr) return;
    budget_.step(quantizer_.estimate_cost());
    const float estimate = quantizer_.estimate(code_.data(), fetched.code);
    if (!shortlist_.wants(estimate - quantizer_.rough_margin(code_.data(), fetched.code))) return;
    const VectorCandidate bounds = bounds_of(fetched.code, estimate);
    if (shortlist_.wants(bounds.lower) && admits(fetched.serial)) {
      shortlist_.add({fetched.serial, bounds.lower, bounds.upper});
    }
  }

  const Quantizer& quantizer_;
  const Generation::View& view_;
  const VectorSearch& search_;
  const VectorFilter& filter_;
  Budget& budget_;
  const std::string code_;
  Shortlist shortlist_;
  std::array<Fetched, 4> fetched_;
  size_t fetches_ = 0;
};

}  // namespace

std::vector<VectorCandidate> probe(const Quantizer& quantizer, const Generation::View& view,
                                   const VectorSearch& search, const VectorFilter& filter,
                                   Budget& budget) {
  return Probe(quantizer, view, search, filter, budget).run();
}

}  // namespace cobnut::search::ann
