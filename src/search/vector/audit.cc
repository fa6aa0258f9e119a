#include "search/vector/audit.h"

#include <vector>

#include "base/hash.h"

namespace cobnut::search::ann {
namespace {

class AuditSample {
 public:
  explicit AuditSample(const char* code) : code_(code) {}

  // Equal vectors count once, because floats would not tell them apart either.
  void compare(const Quantizer& quantizer, const char* other) {
    const float estimate = quantizer.estimate(code_, other);
    if (nearest_.size() == kFarRank && estimate >= nearest_.back().estimate) return;
    const auto place = std::ranges::lower_bound(nearest_, estimate, {}, &Compared::estimate);
    if (place != nearest_.end() && place->estimate == estimate) return;
    nearest_.insert(place, {estimate, other});
    if (nearest_.size() > kFarRank) nearest_.pop_back();
  }

  bool is_blurred(const Quantizer& quantizer) const {
    if (nearest_.size() < kFarRank || !Quantizer::is_rounded(code_)) return false;
    const auto [estimate, other] = nearest_.back();
    return estimate - nearest_[kNearRank - 1].estimate < quantizer.margin(code_, other, estimate);
  }

 private:
  static constexpr size_t kNearRank = 10, kFarRank = 64;
  struct Compared {
    float estimate;
    const char* code;
  };

  const char* code_;
  std::vector<Compared> nearest_;  // by rising estimate
};

// Cuts the view into at most `count` equal stretches, and visits a random code of each.
void visit_some_codes(const Generation::View& view, size_t count, Budget& budget,
                      const auto& visit) {
  const size_t stretch = (view.size + count - 1) / count;
  DirectoryCursor at(*view.pages, 0);
  for (size_t i = 0, chosen = 0; i < view.size && !at.at_end() && budget.step(); i++, at.next()) {
    if (i % stretch == 0) {
      const uint64_t serial = at.serial();
      chosen = i + keyed_hash({reinterpret_cast<const char*>(&serial), sizeof(serial)}) % stretch;
    }
    if (i == chosen) visit(view.records->at(at.slot()));
  }
}

}  // namespace

// Floats make each scan slower. For FLAT they pay off only if a query reads about one key in 64,
// and a subset of the vectors shows that.
double share_of_blurred(const Quantizer& quantizer, const Generation::View& view, Budget& budget) {
  constexpr size_t kSamples = 64, kFlatSubset = 4096;
  std::vector<AuditSample> samples;
  visit_some_codes(view, kSamples, budget, [&](const char* code) { samples.emplace_back(code); });
  if (samples.empty()) return 0;
  visit_some_codes(view, view.graph ? view.size : kFlatSubset, budget, [&](const char* code) {
    for (AuditSample& sample : samples) sample.compare(quantizer, code);
    budget.step(samples.size() * quantizer.estimate_cost() / 4);  // these hit the cache
  });
  const auto is_blurred = [&](const AuditSample& sample) { return sample.is_blurred(quantizer); };
  return static_cast<double>(std::ranges::count_if(samples, is_blurred)) / samples.size();
}

}  // namespace cobnut::search::ann
