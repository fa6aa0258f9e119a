// Sends the writes of several runs to a remote database at once. One query for each map finds the
// rows, and their states after each write are predicted.
//
// A cascade, a trigger or another session can make a prediction wrong. That shows, because an
// UPDATE then misses its row, and an INSERT, which has no ON CONFLICT here, meets one. The pipeline
// then rolls back and gives up, as it does in each rare case that needs another query.
#pragma once

#include <map>
#include <span>
#include <unordered_map>
#include <vector>

#include "store_program/sql/write_batch.h"

namespace cobnut::store_program {

// Consecutive writes of one map. Each key occurs once, and no save follows a delete.
struct WriteRun {
  WriteBatch* batch;
  WriteBatch::Steps steps;
};

class WritePipeline {
 public:
  // REQUIRES: the maps of the runs have entered the open transaction.
  MaybeFailure run(std::span<const WriteRun> runs);
  // After a failure: the writes must run again without a pipeline.
  bool has_given_up() const { return has_given_up_; }

 private:
  using State = WriteBatch::State;
  using Step = WriteBatch::Step;
  using Steps = WriteBatch::Steps;
  struct Planned {
    WriteBatch* batch;
    Step step;
    size_t call, cells;  // indexes of `calls_`; `cells` is valid if the write has conditions
  };

  MaybeFailure find_states(std::span<const WriteRun> runs);
  bool plan(WriteBatch& batch, std::span<const Step> steps);
  MaybeFailure judge(const MaybeFailure& failure);
  MaybeFailure give_up();

  Database* database_ = nullptr;                                    // any of the maps
  std::map<WriteBatch*, std::unordered_map<Bytes, State>> states_;  // by key
  std::vector<Planned> planned_;
  std::vector<SqlCall> calls_;
  bool has_given_up_ = false;
};

}  // namespace cobnut::store_program
