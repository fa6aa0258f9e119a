#include "search/aggregate/aggregate.h"

#include "search/aggregate/pipeline_parser.h"

namespace cobnut::search {

struct AggregateRequest::Plan {
  Selection selection;
  aggregation::Pipeline pipeline;
};

namespace aggregation {
namespace {

// The NUMERIC field whose numbers `property` holds, or nullptr.
const Field* numeric_field(const Property& property, const Definition& definition,
                           const Selection& selection) {
  for (const Load& load : selection.loads) {
    if (load.name != property.name) continue;
    const Field* const field = definition.find(load.source);
    return field != nullptr && field->type == FieldType::kNumeric ? field : nullptr;
  }
  return nullptr;
}

// If the first step keeps only the first rows, or the best by a number, no other keys are read.
void narrow(Selection& selection, const Step& first, const Definition& definition) {
  if (const Limit* const limit = std::get_if<Limit>(&first)) {
    if (limit->offset + limit->count <= kRowsMax) selection.limit = limit->offset + limit->count;
    return;
  }
  const Sort* const sort = std::get_if<Sort>(&first);
  if (sort == nullptr || sort->keys.size() != 1 || sort->kept_max > kRowsMax) return;
  const Field* const field = numeric_field(sort->keys[0], definition, selection);
  if (field == nullptr) return;
  selection.order = Selection::Order::kField;
  selection.sort_by = field->name;
  selection.descending = sort->keys[0].descending;
  selection.limit = sort->kept_max;
}

void read_aggregate(Words& words, AggregateRequest::Plan& plan, RequestOptions& options) {
  auto& [selection, pipeline] = plan;
  selection.query = words.word();
  PipelineParser parser(words, pipeline, selection, options);
  while (!words.empty()) {
    if (words.accept("ADDSCORES"))
      selection.with_scores = true;
    else
      parser.clause();
  }
  if (selection.with_scores)
    pipeline.loads.insert(pipeline.loads.begin(), {kScoreProperty, kScoreProperty});
  if (parser.is_sorted() && !parser.is_limited()) pipeline.steps.emplace_back(Limit());
}

}  // namespace
}  // namespace aggregation

Result<AggregateRequest> parse_aggregate(std::span<const Bytes> words, const Definition& definition,
                                         int default_dialect) {
  const auto plan = std::make_shared<AggregateRequest::Plan>();
  auto& [selection, pipeline] = *plan;
  selection.options.dialect = default_dialect;
  selection.order = Selection::Order::kAge;
  selection.limit = Selection::kAll;
  selection.with_distances = true;

  AggregateRequest request{{}, plan};
  aggregation::Words reader(words);
  aggregation::read_aggregate(reader, *plan, request);
  if (!reader.ok()) return reader.error();
  if (const Status bound = bind_pipeline(pipeline, definition, selection); !bound)
    return Error{bound.error()};
  if (!pipeline.steps.empty()) aggregation::narrow(selection, pipeline.steps[0], definition);
  return request;
}

Table run_aggregate(const AggregateRequest& request, const Definition& definition, Finder& finder,
                    Budget& budget) {
  const auto& [selection, pipeline] = *request.plan;
  return run_pipeline(pipeline, definition, finder.find(selection, budget), budget);
}

}  // namespace cobnut::search
