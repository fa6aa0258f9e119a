// Reads the clauses that FT.AGGREGATE and FT.HYBRID share. Any thread.
#pragma once

#include "search/aggregate/aggregate.h"
#include "search/aggregate/pipeline.h"
#include "search/aggregate/pipeline_args.h"

namespace cobnut::search::aggregation {

class PipelineParser {
 public:
  // Parsing never yields, so all steps together are no longer than one expression may be.
  static constexpr size_t kBytesMax = Expression::kBytesMax;

  PipelineParser(PipelineArgs& args, Pipeline& pipeline, Selection& selection,
                 RequestOptions& options)
      : args_(args), pipeline_(pipeline), selection_(selection), options_(options) {}

  void clause();  // a step or an option; any other argument is an error
  void query_option();

  // These two are about the steps since the last GROUPBY.
  bool is_sorted() const { return is_sorted_; }
  bool is_limited() const { return is_limited_; }

 private:
  bool step();
  void load();
  void apply();
  void sort_by();
  void limit();
  void group_by();
  void reduce();
  void cursor();
  Formula formula(Bytes text);

  PipelineArgs& args_;
  Pipeline& pipeline_;
  Selection& selection_;
  RequestOptions& options_;
  size_t bytes_ = 0;
  bool is_grouped_ = false, is_sorted_ = false, is_limited_ = false;
};

}  // namespace cobnut::search::aggregation
