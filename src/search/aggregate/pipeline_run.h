// Runs a pipeline once. Rows pass the leading APPLY and FILTER steps in batches, and end in a Sink.
// The other steps then run over all that the sink has kept.
// Owner: the query's thread. All that the constructor gets by reference must outlive the run.
#pragma once

#include <memory>
#include <optional>

#include "search/aggregate/frame_builder.h"
#include "search/aggregate/partial_result.h"
#include "search/aggregate/sink.h"
#include "search/explain/profiler.h"

namespace cobnut::search::aggregation {

class PipelineRun {
 public:
  // The run may fail early with Budget::kTooLarge if its table would exceed `table_bytes_max`.
  PipelineRun(const Pipeline& pipeline, const Definition& definition, Budget& budget,
              size_t table_bytes_max = SIZE_MAX, Profiler* profiler = nullptr);

  // The totals add up. It gives the bytes of the rows back to the budget.
  void add(ResultRows rows);

  // -- REQUIRES: add() was called, if only to name the distances, or the budget has failed
  void merge(PartialResult part);
  ResultTable finish(
      std::optional<uint64_t> total = {});  // A total replaces the one that was counted.
  PartialResult finish_part();

 private:
  void add_batch(std::span<const ResultRow> rows, uint64_t total);
  Frame frame_of(std::span<const ResultRow> rows);
  void run_steps(std::span<const PipelineStep> steps, Frame& frame);
  Frame drain_sink(bool is_part);
  Stage stage_at(size_t step) const;  // The end of the pipeline counts as a step.

  const Pipeline& pipeline_;
  const Definition& definition_;
  Budget& budget_;
  Profiler* const profiler_;
  std::span<const PipelineStep> leading_steps_, later_steps_;
  std::optional<Query> terms_;  // for matched_terms()
  std::optional<FrameBuilder> builder_;
  std::unique_ptr<Sink> sink_;
};

ResultTable run_pipeline(const Pipeline& pipeline, const Definition& definition, ResultRows rows,
                         Budget& budget);

}  // namespace cobnut::search::aggregation
