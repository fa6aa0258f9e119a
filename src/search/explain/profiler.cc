#include "search/explain/profiler.h"

#include <string>
#include <utility>

#include "base/clock.h"
#include "search/explain/plan.h"

namespace cobnut::search {
namespace {

void list_iterators(const QueryNode& node, const Definition& definition,
                    std::vector<IteratorProfile>& all, Budget& budget) {
  constexpr size_t kStepsPerNode = 20;
  if (!budget.ok()) return;
  all.push_back({.type = std::string(type_name(node)),
                 .condition = condition_text(node, definition),
                 .children = static_cast<uint32_t>(node.children.size())});
  budget.take(sizeof(IteratorProfile) + all.back().condition.size());
  budget.step(kStepsPerNode + definition.fields.size() + all.back().condition.size());
  for (const QueryNode& child : node.children) list_iterators(child, definition, all, budget);
}

}  // namespace

Profiler::Profiler() : began_us_(monotonic_clock_us()), switched_us_(began_us_) {}

void Profiler::describe(const Query& query, const Definition& definition, Budget& budget) {
  profile.iterators.clear();
  if (query.knn) profile.iterators.push_back({"VECTOR", knn_text(*query.knn, definition), 1});
  list_iterators(query.root, definition, profile.iterators, budget);
}

Profile Profiler::finish() {
  profile.total_us = monotonic_clock_us() - began_us_;
  profile.parsing_us = stages_[stages::kParsing.place].time_us;
  profile.waiting_us = stages_[stages::kWaiting.place].time_us;
  profile.lookup_us = stages_[stages::kLookup.place].time_us;
  for (auto& [place, stage] : stages_) {
    if (!stage.type.empty()) profile.stages.push_back(std::move(stage));
  }
  return std::move(profile);
}

StageProfile* Profiler::switch_to(StageProfile* next) {
  const int64_t now_us = monotonic_clock_us();
  if (current_ != nullptr) current_->time_us += now_us - switched_us_;
  switched_us_ = now_us;
  return std::exchange(current_, next);
}

void StageTimer::begin(const Stage& stage) {
  own_ = &profiler_->stages_[stage.place];
  own_->type = stage.type;
  outer_ = profiler_->switch_to(own_);
}

uint64_t Stopwatch::now_us() { return monotonic_clock_us(); }

}  // namespace cobnut::search
