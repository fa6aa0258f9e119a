#include "search/aggregate/aggregate.h"

#include <array>
#include <functional>

#include "search/aggregate/pipeline_parser.h"
#include "search/aggregate/pipeline_run.h"
#include "search/aggregate/stored_values.h"

namespace cobnut::search {

namespace aggregation {
namespace {

// The NUMERIC field whose numbers `property` holds, or nullptr.
const Field* numeric_field(const Property& property, const Definition& definition,
                           const Selection& selection) {
  for (const LoadItem& load : selection.loads) {
    if (load.name != property.name) continue;
    const Field* const field = definition.find(load.source);
    return field != nullptr && field->type == FieldType::kNumeric ? field : nullptr;
  }
  return nullptr;
}

// If the first step keeps only the first rows, or the best by a number, no other keys are read.
void narrow(Selection& selection, const PipelineStep& first, const Definition& definition) {
  if (const LimitStep* const limit = std::get_if<LimitStep>(&first)) {
    if (limit->offset + limit->count <= kRowsMax) selection.limit = limit->offset + limit->count;
    return;
  }
  const SortStep* const sort = std::get_if<SortStep>(&first);
  if (sort == nullptr || sort->keys.size() != 1 || sort->kept_max > kRowsMax) return;
  const Field* const field = numeric_field(sort->keys[0], definition, selection);
  if (field == nullptr) return;
  selection.order = Selection::Order::kField;
  selection.sort_by = field->name;
  selection.descending = sort->keys[0].descending;
  selection.limit = sort->kept_max;
}

void read_aggregate(PipelineArgs& args, AggregateRequest::Plan& plan, RequestOptions& options) {
  auto& [selection, pipeline] = plan;
  selection.query = args.arg();
  PipelineParser parser(args, pipeline, selection, options);
  while (!args.empty()) {
    if (args.accept("ADDSCORES"))
      selection.with_scores = true;
    else
      parser.clause();
  }
  if (selection.with_scores)
    pipeline.loads.insert(pipeline.loads.begin(), {kScoreProperty, kScoreProperty});
  if (parser.is_sorted() && !parser.is_limited()) pipeline.steps.emplace_back(LimitStep());
}

void order_by_names(std::span<const std::string> names, std::vector<ResultRow>& rows,
                    Budget& budget) {
  TupleSet numbers(1, budget);
  const auto number_of = [&](Bytes name) { return numbers.insert(std::array{Value(name)}); };
  for (size_t i = 0; i < names.size() && budget.ok(); ++i) number_of(names[i]);
  Scratch<Value> places(rows.size(), budget);
  for (size_t i = 0; i < rows.size() && budget.ok(); ++i)
    places.emplace_back(number_of(rows[i].key));
  const SortKey by_place{places};
  std::vector<ResultRow> ordered;
  ordered.reserve(rows.size());
  for (const RowNumber row : SortedRows({&by_place, 1}, places.size(), budget)) {
    if (budget.step(4)) ordered.push_back(std::move(rows[row]));
  }
  rows = std::move(ordered);
}

}  // namespace
}  // namespace aggregation

size_t Recipe::bytes() const {
  size_t sum = sizeof(Recipe);
  for (const std::string& arg : argv) sum += sizeof(std::string) + arg.size();
  return sum;
}

Result<AggregateRequest> parse_aggregate(std::span<const Bytes> args, const Definition& definition,
                                         const QueryOptions& defaults) {
  return parse_recipe({.argv = {args.begin(), args.end()}, .defaults = defaults}, definition);
}

Result<AggregateRequest> parse_recipe(Recipe recipe, const Definition& definition) {
  const auto plan = std::make_shared<AggregateRequest::Plan>();
  auto& [selection, pipeline] = *plan;
  selection.options = recipe.defaults;
  selection.order = Selection::Order::kAge;
  selection.limit = Selection::kAll;
  selection.with_distances = true;

  AggregateRequest request{{}, plan, std::move(recipe)};
  const std::vector<Bytes> args(request.recipe.argv.begin(), request.recipe.argv.end());
  aggregation::PipelineArgs reader(args);
  aggregation::read_aggregate(reader, *plan, request);
  if (!reader.ok()) return reader.error();
  pipeline.names_only = request.recipe.names_only && !pipeline.has_groups();
  RETURN_IF_ERROR(bind_pipeline(pipeline, definition, selection));
  if (!pipeline.steps.empty()) aggregation::narrow(selection, pipeline.steps[0], definition);
  return request;
}

Selection select_page(const AggregateRequest& request, const ResultTable& table, size_t first,
                      size_t count, Budget& budget) {
  Selection page = request.plan->selection;
  page.order = Selection::Order::kAge;
  page.limit = Selection::kAll;
  page.in_keys.emplace();
  for (size_t row = first; row < first + count && budget.step(4); ++row)
    budget.take(sizeof(std::string) + page.in_keys->emplace_back(table.names()[row]).size());
  return page;
}

ResultTable rebuild_page(const AggregateRequest& request, const Definition& definition,
                         const Selection& page, ResultRows rows, Budget& budget) {
  aggregation::order_by_names(*page.in_keys, rows.rows, budget);
  aggregation::Pipeline pipeline = request.plan->pipeline;
  std::erase_if(pipeline.steps, std::not_fn(aggregation::is_row_by_row));
  const uint64_t total = rows.total;
  aggregation::PipelineRun run(pipeline, definition, budget);
  run.add(std::move(rows));
  return run.finish(total);
}

}  // namespace cobnut::search
