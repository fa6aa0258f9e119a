#include "search/aggregate/pipeline_parser.h"

#include "base/text.h"
#include "search/run/options.h"

namespace cobnut::search::aggregation {
namespace {

Property sort_property(PipelineArgs& args) {
  return {.name = args.property(), .descending = !args.accept("ASC") && args.accept("DESC")};
}

std::string generated_alias(const Reducer& reducer, PipelineArgs arguments) {
  std::string name = "__generated_alias" + std::string(reducer.name);
  while (!arguments.empty()) {
    name += to_lower(arguments.property());
    if (!arguments.empty()) name += ',';
  }
  return name;
}

Reduction reduction_of(const Reducer& reducer, PipelineArgs args) {
  using Arguments = Reducer::Arguments;
  Reduction reduction;
  reduction.reducer = &reducer;
  reduction.name = generated_alias(reducer, PipelineArgs(args.rest()));
  if (reducer.arguments != Arguments::kNone) reduction.of = Property{args.property()};
  if (reducer.arguments == Arguments::kFraction) reduction.parameter = args.real(0, 1);
  if (reducer.arguments == Arguments::kCount) reduction.parameter = args.integer(0, kRowsMax);
  if (reducer.arguments == Arguments::kOrder && args.accept("BY"))
    reduction.by = sort_property(args);
  args.expect_end();
  return reduction;
}

template <typename Kind>
Kind* last_step(Pipeline& pipeline) {
  return pipeline.steps.empty() ? nullptr : std::get_if<Kind>(&pipeline.steps.back());
}

}  // namespace

void PipelineParser::clause() {
  for (const Bytes name : {"WITHSCHEMA", "FORMAT", "EXPLAINSCORE"}) {
    if (args_.accept(name)) return args_.fail(not_supported(name));
  }
  if (args_.accept("WITHCOUNT") || args_.accept("WITHOUTCOUNT"))
    return;  // the total is always exact
  if (args_.accept("WITHCURSOR")) return cursor();
  const std::span<const Bytes> before = args_.rest();
  if (!step()) return query_option();
  for (const Bytes arg : before.first(before.size() - args_.rest().size()))
    bytes_ += arg.size() + 1;
  if (bytes_ > kBytesMax) args_.fail("ERR the steps of the pipeline are longer than 256 KiB");
}

void PipelineParser::query_option() {
  if (!accept_query_option(args_, selection_, options_.timeout_ms)) args_.expect_end();
}

bool PipelineParser::step() {
  if (args_.accept("LOAD"))
    load();
  else if (args_.accept("APPLY"))
    apply();
  else if (args_.accept("FILTER"))
    pipeline_.steps.emplace_back(FilterStep{formula(args_.arg())});
  else if (args_.accept("SORTBY"))
    sort_by();
  else if (args_.accept("LIMIT"))
    limit();
  else if (args_.accept("GROUPBY"))
    group_by();
  else if (last_step<GroupByStep>(pipeline_) != nullptr && args_.accept("REDUCE"))
    reduce();
  else
    return false;
  return true;
}

void PipelineParser::load() {
  if (is_grouped_) return args_.fail("LOAD cannot be applied after GROUPBY");
  if (args_.accept("*")) {
    pipeline_.load_all = true;
    return;
  }
  for (PipelineArgs items = args_.part(); !items.empty();) {
    const std::string source = items.property();
    pipeline_.loads.push_back({source, items.accept("AS") ? std::string(items.arg()) : source});
  }
}

void PipelineParser::apply() {
  const Bytes text = args_.arg();
  const Bytes name = args_.accept("AS") ? args_.arg() : text;
  pipeline_.steps.emplace_back(ApplyStep{formula(text), {std::string(name)}});
}

// A LIMIT right before SORTBY cuts the sorted rows, as in the syntax of FT.HYBRID.
void PipelineParser::sort_by() {
  SortStep sort;
  for (PipelineArgs keys = args_.part(); !keys.empty();) sort.keys.push_back(sort_property(keys));
  if (const uint64_t max = args_.accept("MAX") ? args_.count() : 0; max > 0) {
    sort.kept_max = max;
    is_limited_ = true;
  }
  if (sort.keys.empty() && sort.kept_max == UINT64_MAX) return;
  const bool follows_limit = !is_sorted_ && last_step<LimitStep>(pipeline_) != nullptr;
  pipeline_.steps.emplace(pipeline_.steps.end() - (follows_limit ? 1 : 0), std::move(sort));
  is_sorted_ = true;
}

// A LIMIT right after SORTBY replaces its MAX, as in Redis.
void PipelineParser::limit() {
  if (SortStep* const sort = last_step<SortStep>(pipeline_)) sort->kept_max = UINT64_MAX;
  pipeline_.steps.emplace_back(LimitStep{.offset = args_.count(), .count = args_.count()});
  is_limited_ = true;
}

void PipelineParser::group_by() {
  GroupByStep group;
  for (PipelineArgs keys = args_.part(); !keys.empty();) group.keys.push_back({keys.property()});
  pipeline_.steps.emplace_back(std::move(group));
  is_grouped_ = true;
  is_sorted_ = is_limited_ = false;
}

void PipelineParser::reduce() {
  if (args_.accept("COLLECT")) return args_.fail(not_supported("COLLECT"));
  const Bytes name = args_.arg();
  const Reducer* const reducer = find_reducer(name);
  if (reducer == nullptr) return args_.fail("No such reducer " + quoted_name(name));
  Reduction reduction = reduction_of(*reducer, args_.part());
  if (args_.accept("AS")) reduction.name = args_.arg();
  std::get<GroupByStep>(pipeline_.steps.back()).reductions.push_back(std::move(reduction));
}

void PipelineParser::cursor() {
  for (CursorOptions& options = options_.cursor.emplace();;) {
    if (args_.accept("COUNT"))
      options.count = args_.count(1);
    else if (args_.accept("MAXIDLE"))
      options.idle_ms_max = args_.real(1, UINT32_MAX);  // redis-py sends "1000.0"
    else
      return;
  }
}

Formula PipelineParser::formula(Bytes text) {
  Result<Expression> expression = Expression::parse(text);
  if (expression) return {std::move(*expression)};
  args_.fail(expression.error());
  return {};
}

}  // namespace cobnut::search::aggregation
