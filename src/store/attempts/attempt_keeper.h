// Makes sure that the writer learns the outcome of each attempt. It records an attempt before the
// batch is sent, and lets the batch mark its rows in cobnut_writers. If the answer is lost, with
// the connection or with the master, it asks that table. src/store/WRITES.md has the rules.
//
// Owner: the writer's thread.
#pragma once

#include <cstdint>
#include <string>

#include "store/writer/writer_context.h"

namespace cobnut::store {

class AttemptKeeper {
 public:
  explicit AttemptKeeper(WriterContext& writer) : writer_(writer) {}

  // -- Once in each round
  // Looks at the table, adopts the map's rows and settles the attempts whose answers were lost.
  // REQUIRES: the map's session is open.
  void advance(MapWriter& map, uint64_t role_epoch);
  static bool may_send(const MapWriter& map, size_t session);

  // -- For each batch
  // Returns false if the batch must not be sent. end_attempts() must follow in either case.
  bool begin_attempts(StepBatch& batch);
  // REQUIRES: the batch is settled or released.
  void end_attempts(StepBatch& batch);
  // The batch has failed because it could not mark its rows.
  static void note_unmarked(const StepBatch& batch, const std::string& cause);

 private:
  void look_at_table(MapWriter& map);
  void adopt_rows(MapWriter& map);
  static void judge_rows(MapWriter& map, MapAttempts::Finding finding);
  void settle_attempt(MapWriter& map, size_t session, uint64_t role_epoch);
  StepBatch steps_of(MapWriter& map, const Attempt& attempt, uint64_t role_epoch);

  WriterContext& writer_;
  Server& server_ = writer_.server;
};

}  // namespace cobnut::store
