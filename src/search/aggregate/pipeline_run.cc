#include "search/aggregate/pipeline_run.h"

#include <algorithm>

#include "search/aggregate/frame.h"
#include "search/expression/expression.h"
#include "search/run/selection.h"
#include "search/text/tokenizer.h"

namespace cobnut::search::aggregation {
namespace {

struct TermCollector {
  static constexpr size_t kTermsMax = 100, kWordSteps = 10;

  const Definition& definition;
  std::span<const std::span<const Value>> texts;  // by field, then by row
  size_t row;
  ValuePool& pool;
  Budget& budget;
  std::vector<Value> found = {};

  void collect(const QueryNode& node) {
    if (node.kind == QueryNode::Kind::kNot || !budget.step()) return;
    for (const QueryNode& child : node.children) collect(child);
    if (node.kind != QueryNode::Kind::kTerm && node.kind != QueryNode::Kind::kTermPattern) return;
    for (const FieldNumber field : node.fields) {
      const Value text = texts[field][row];
      if (budget.step(text.cost()) && text.is_string())
        scan(node, definition.fields[field], text.string());
    }
  }

  void scan(const QueryNode& term, const Field& field, Bytes text) {
    Tokenizer words(text, field, definition.stop_words, definition.language);
    while (found.size() < kTermsMax && budget.step(kWordSteps + found.size()) && words.next()) {
      const bool is_by_variant = !words.variant().empty() && matches(term, words.variant());
      const bool is_by_stem = !words.stem().empty() && term.term == words.stem();
      if (is_by_variant || is_by_stem || matches(term, words.word()))
        note(is_by_variant && words.has_pair() ? words.variant() : words.word());
    }
  }

  bool matches(const QueryNode& term, Bytes word) {
    if (term.kind == QueryNode::Kind::kTermPattern) return term.pattern.matches(word, budget);
    return !word.empty() && term.term == word;
  }

  void note(Bytes word) {
    if (std::ranges::none_of(found, [&](Value known) { return known.string() == word; }))
      found.push_back(pool.copy(Value(word), budget));
  }
};

// Computes matched_terms(). A Finder does not say which terms matched, so the pipeline loads the
// TEXT fields, and tests their words again. Fills the column Expression::kMatchedTerms with the
// words of each row that match a term of the query, in the order of these terms. REQUIRES: a column
// for each TEXT field follows that one.
void find_matched_terms(const Query& query, const Definition& definition, Frame& frame,
                        Budget& budget) {
  size_t column = 0;
  while (frame.columns[column].name != Expression::kMatchedTerms) ++column;
  FrameColumn& result = frame.columns[column];
  std::vector<std::span<const Value>> texts(definition.fields.size());
  for (const Field& field : definition.fields) {
    if (field.type == FieldType::kText) texts[field.number] = frame.columns[++column].values;
  }
  result.fill(frame.size, budget, [&](size_t row) {
    TermCollector terms{definition, texts, row, frame.pool, budget};
    terms.collect(query.root);
    return terms.found.empty() ? Value::null() : frame.pool.copy(Value(terms.found), budget);
  });
}

// Removes the column of the keys, which is the last one.
KeyNames take_key_names(Frame& frame, Budget& budget) {
  const FrameColumn keys = std::move(frame.columns.back());
  frame.columns.pop_back();
  KeyNames names(keys.values, budget);
  budget.give_back(keys.bytes());
  return names;
}

void move_to_front(std::span<const std::string> names, Frame& frame) {
  auto front = frame.columns.begin();
  for (const std::string& name : names) {
    const auto found = std::find_if(front, frame.columns.end(),
                                    [&](const FrameColumn& column) { return column.name == name; });
    if (found != frame.columns.end()) std::rotate(front++, found, found + 1);
  }
}

}  // namespace

PipelineRun::PipelineRun(const Pipeline& pipeline, const Definition& definition, Budget& budget,
                         size_t table_bytes_max, Profiler* profiler)
    : pipeline_(pipeline), definition_(definition), budget_(budget), profiler_(profiler) {
  const auto later = std::ranges::find_if_not(pipeline.steps, is_row_by_row);
  leading_steps_ = {pipeline.steps.begin(), later};
  later_steps_ = {later, pipeline.steps.end()};
  if (later_steps_.empty()) {
    sink_ = keep_rows({}, table_bytes_max, budget);
  } else if (const SortStep* const sort = std::get_if<SortStep>(&*later)) {
    sink_ = keep_rows(*sort, SIZE_MAX, budget);
  } else if (const LimitStep* const limit = std::get_if<LimitStep>(&*later)) {
    sink_ = keep_rows({{}, limit->offset + limit->count}, SIZE_MAX, budget);
  } else {
    sink_ = keep_groups(std::get<GroupByStep>(*later), budget);
    later_steps_ = later_steps_.subspan(1);
  }
  if (!pipeline.terms) return;
  Result<Query> query =
      parse_query(pipeline.terms->query, definition, pipeline.terms->options, &budget);
  if (query)
    terms_ = std::move(*query);
  else
    budget.fail(query.error());
}

void PipelineRun::add(ResultRows rows) {
  if (!builder_) builder_.emplace(pipeline_, std::move(rows.distance_names), budget_);
  std::span<ResultRow> left = rows.rows;
  do {
    size_t count = 0, bytes = 0;
    while (count < std::min(left.size(), kBatchRowsMax) && bytes < kBatchRowBytes)
      bytes += left[count++].bytes();
    add_batch(left.first(count), std::exchange(rows.total, 0));
    for (ResultRow& row : left.first(count)) std::exchange(row, {});  // frees it between two steps
    budget_.give_back(std::min(bytes, budget_.bytes()));
    left = left.subspan(count);
  } while (!left.empty() && budget_.ok());
}

void PipelineRun::add_batch(std::span<const ResultRow> rows, uint64_t total) {
  Frame batch = frame_of(rows);
  batch.total = total;
  run_steps(leading_steps_, batch);
  const StageTimer timer(profiler_, stage_at(leading_steps_.size()));
  if (budget_.ok()) sink_->add(batch);
  batch.clear(budget_);
}

Frame PipelineRun::frame_of(std::span<const ResultRow> rows) {
  const StageTimer timer(profiler_, stages::kColumns);
  timer.count(rows.size());
  Frame frame = builder_->build(rows);
  if (terms_ && budget_.ok()) find_matched_terms(*terms_, definition_, frame, budget_);
  return frame;
}

void PipelineRun::run_steps(std::span<const PipelineStep> steps, Frame& frame) {
  for (const PipelineStep& step : steps) {
    const StageTimer timer(profiler_, stage_at(&step - pipeline_.steps.data()));
    run_step(step, frame, budget_);
    timer.count(frame.size);
  }
}

// A sink leaves the rest of a SORTBY or LIMIT to that step, which then counts the rows.
Frame PipelineRun::drain_sink(bool is_part) {
  const size_t step = leading_steps_.size();
  const StageTimer timer(profiler_, stage_at(step));
  Frame frame = is_part ? sink_->partial() : sink_->finish();
  const bool leaves_rest =
      !later_steps_.empty() && step + later_steps_.size() == pipeline_.steps.size();
  if (is_part || !leaves_rest) timer.count(frame.size);
  return frame;
}

Stage PipelineRun::stage_at(size_t step) const {
  static constexpr Bytes kTypes[] = {"Projector", "Filter", "Sorter", "Pager/Limiter", "Grouper"};
  static_assert(std::size(kTypes) == std::variant_size_v<PipelineStep>);
  const bool is_end = step == pipeline_.steps.size();
  return {stages::kFirstStep + step, is_end ? "Collector" : kTypes[pipeline_.steps[step].index()]};
}

void PipelineRun::merge(PartialResult part) {
  const StageTimer timer(profiler_, stage_at(leading_steps_.size()));
  if (part.batches.empty()) part.batches.emplace_back();  // for the total
  for (size_t i = 0; i < part.batches.size() && budget_.ok(); ++i) {
    const std::string bytes = std::move(part.batches[i]);
    Frame batch{sink_->partial_columns(), {}, 0, std::exchange(part.total, 0)};
    read_batch(bytes, batch, budget_);
    if (budget_.ok()) sink_->merge(batch);
    batch.clear(budget_);
    budget_.give_back(bytes.size());
  }
}

ResultTable PipelineRun::finish(std::optional<uint64_t> total) {
  if (!budget_.ok()) return {};
  Frame frame = drain_sink(false);
  run_steps(later_steps_, frame);
  if (frame.size > kRowsMax && !pipeline_.names_only) budget_.fail(kTooManyRows);
  if (!budget_.ok()) return {};
  frame.total = total.value_or(frame.total);
  KeyNames names;
  if (!pipeline_.has_groups()) {
    names = take_key_names(frame, budget_);
    move_to_front(builder_->yielded(), frame);
  }
  if (pipeline_.names_only) frame.clear(budget_);
  // The budget bounds the reply too: each row repeats the names, and now has its own strings.
  if (leading_steps_.size() < pipeline_.steps.size()) frame.compact(budget_);
  sink_.reset();
  for (const FrameColumn& column : frame.columns) budget_.take(column.name.size() * frame.size);
  return budget_.ok() ? ResultTable(std::move(frame), std::move(names)) : ResultTable();
}

PartialResult PipelineRun::finish_part() {
  if (!budget_.ok()) return {};
  PartialResult part = write_part(drain_sink(true), budget_);
  sink_.reset();
  for (const std::string& batch : part.batches) budget_.take(batch.size());
  return part;
}

ResultTable run_pipeline(const Pipeline& pipeline, const Definition& definition, ResultRows rows,
                         Budget& budget) {
  PipelineRun run(pipeline, definition, budget);
  run.add(std::move(rows));
  return run.finish();
}

}  // namespace cobnut::search::aggregation
