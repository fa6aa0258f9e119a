// Turns the rows of a Finder into frames. Their columns are the inputs of the pipeline, the yielded
// names that no step reads, the pairs of LOAD *, and the keys. Owner: the query's thread.
#pragma once

#include <unordered_map>

#include "base/hash.h"
#include "search/aggregate/pipeline.h"

namespace cobnut::search::aggregation {

class FrameBuilder {
 public:
  // An input that the query should yield, and does not, fails the budget.
  FrameBuilder(const Pipeline& pipeline, std::vector<std::string> yielded, Budget& budget);

  Frame build(std::span<const ResultRow> rows);  // The frame views the rows.
  std::span<const std::string> yielded() const { return yielded_; }

 private:
  void add_row(const ResultRow& row, Frame& frame);
  void add_value(Bytes name, Value value, Frame& frame);
  Value pairs_in(ValuePool& pool);
  bool is(size_t column, PipelineInput::Source source) const;

  const Pipeline& pipeline_;
  const std::vector<std::string> yielded_;
  Budget& budget_;
  std::vector<FrameColumn> columns_;
  std::unordered_map<Bytes, size_t, KeyedHash> column_numbers_;
  std::vector<Value> pairs_;
};

}  // namespace cobnut::search::aggregation
