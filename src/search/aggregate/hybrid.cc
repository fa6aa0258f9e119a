#include "search/aggregate/hybrid.h"

#include "search/aggregate/pipeline_run.h"

namespace cobnut::search {
namespace aggregation {
namespace {

using HybridPlan = HybridRequest::Plan;

// The score of a row is its similarity, which is 1 at a distance of 0.
ResultRows find_similar(const HybridPlan& plan, Finder& finder, Budget& budget) {
  if (!budget.ok()) return {};
  ResultRows found = finder.find(plan.vsim.selection, budget);
  for (ResultRow& row : found.rows) {
    if (!budget.step(row.values.size() + 1)) break;
    if (row.values.empty() || row.values[0].name != HybridPlan::kDistanceName) continue;
    const double distance = row.values[0].value.number;
    row.score = plan.metric == DistanceMetric::kL2 ? 1 / (1 + distance) : 1 - distance / 2;
    row.values.erase(row.values.begin());
  }
  return found;
}

class Fusion {
 public:
  Fusion(const HybridPlan& plan, ResultRows& search, ResultRows& vsim, Budget& budget)
      : plan_(plan), budget_(budget), rows_(search.rows.size() + vsim.rows.size(), budget) {
    add(plan.search, search);
    add(plan.vsim, vsim);
  }

  // Ties keep the order of the text query, and then that of the vector query.
  ResultRows run() {
    join_equal_keys();
    Scratch<Value> scores(rows_.size(), budget_);
    for (size_t i = 0; i < rows_.size() && budget_.step(); ++i)
      scores.emplace_back(rows_[i] != nullptr && plan_.is_ranked ? rows_[i]->score : 0);
    if (budget_.take(rows_.size() * sizeof(ResultRow))) fused_.rows.reserve(rows_.size());
    const SortKey best{.values = scores, .descending = true};
    for (const RowNumber i : SortedRows({&best, 1}, scores.size(), budget_)) {
      if (budget_.step(kRowSteps) && rows_[i] != nullptr)
        fused_.rows.push_back(std::move(*rows_[i]));
    }
    fused_.total = fused_.rows.size();
    return std::move(fused_);
  }

 private:
  static constexpr size_t kRowSteps = 10;

  // Replaces the score of each row by its share of the fused score.
  void add(const HybridPlan::Side& side, ResultRows& found) {
    if (!side.score_name.empty()) fused_.distance_names.push_back(side.score_name);
    for (size_t i = 0; i < found.rows.size() && budget_.step(kRowSteps); ++i) {
      ResultRow& row = found.rows[i];
      if (!side.score_name.empty())
        append(row, {side.score_name, {RowValue::Kind::kNumber, row.score}});
      row.score = plan_.is_linear ? side.weight * row.score : 1 / (plan_.rank_constant + i + 1);
      rows_.push_back(&row);
    }
  }

  // If a key has a row from each query, the row of the text query stays.
  void join_equal_keys() {
    Scratch<Value> keys(rows_.size(), budget_);
    for (size_t i = 0; i < rows_.size() && budget_.step(); ++i) keys.emplace_back(rows_[i]->key);
    const SortKey by_key{keys};
    ResultRow* kept = nullptr;
    for (const RowNumber i : SortedRows({&by_key, 1}, keys.size(), budget_)) {
      if (!budget_.step(kRowSteps)) return;
      if (kept == nullptr || kept->key != rows_[i]->key) {
        kept = rows_[i];
        continue;
      }
      const ResultRow twin = std::move(*std::exchange(rows_[i], nullptr));
      kept->score += twin.score;
      if (!plan_.vsim.score_name.empty() && !twin.values.empty()) append(*kept, twin.values.back());
    }
  }

  void append(ResultRow& row, NamedValue value) {
    const size_t before = row.bytes();
    row.values.push_back(std::move(value));
    budget_.take(row.bytes() - before);
  }

  const HybridPlan& plan_;
  Budget& budget_;
  Scratch<ResultRow*> rows_;
  ResultRows fused_;
};

ResultTable keys_and_scores(const HybridPlan::Side& side, ResultRows rows, Budget& budget) {
  Pipeline pipeline;
  pipeline.inputs = {
      {kKeyProperty, PipelineInput::Source::kKey},
      {side.score_name.empty() ? kScoreProperty : side.score_name, PipelineInput::Source::kScore}};
  rows.distance_names.clear();
  return run_pipeline(pipeline, Definition(), std::move(rows), budget);
}

}  // namespace
}  // namespace aggregation

ResultTable run_hybrid(const HybridRequest& request, const Definition& definition, Finder& finder,
                       Budget& budget) {
  const HybridRequest::Plan& plan = *request.plan;
  ResultRows search = finder.find(plan.search.selection, budget);
  if (search.knn_k) budget.fail("KNN is not allowed in the SEARCH clause of FT.HYBRID");
  ResultRows vsim = aggregation::find_similar(plan, finder, budget);
  ResultRows fused = aggregation::Fusion(plan, search, vsim, budget).run();
  return run_pipeline(plan.pipeline, definition, std::move(fused), budget);
}

HybridSides run_hybrid_sides(const HybridRequest& request, Finder& finder, Budget& budget) {
  using aggregation::find_similar, aggregation::keys_and_scores;
  const HybridRequest::Plan& plan = *request.plan;
  return {keys_and_scores(plan.search, finder.find(plan.search.selection, budget), budget),
          keys_and_scores(plan.vsim, find_similar(plan, finder, budget), budget)};
}

void write_hybrid(Reply& reply, const ResultTable& table, double elapsed_ms, Budget& budget) {
  reply.map(4);
  reply.simple("total_results");
  reply.integer(table.frame().total);
  reply.simple("results");
  reply.array(table.size());
  for (size_t row = 0; row < table.size(); ++row) write_properties(reply, table, row, budget);
  reply.simple("warnings");
  reply.array(0);
  reply.simple("execution_time");
  reply.real(elapsed_ms);
}

void write_hybrid_cursors(Reply& reply, int64_t search_cursor, int64_t vsim_cursor) {
  reply.map(2);
  reply.simple("SEARCH");
  reply.integer(search_cursor);
  reply.simple("VSIM");
  reply.integer(vsim_cursor);
}

}  // namespace cobnut::search
