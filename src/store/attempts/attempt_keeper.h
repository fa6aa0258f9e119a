// Finds out whether a batch of writes has committed when the database's reply is lost. Each try to
// send a batch (an attempt) has an id. The batch's transaction stores that id in the SQL table
// cobnut_writers, where the writer can look it up later. src/store/WRITES.md has the rules.
//
// Owner: the writer's thread.
#pragma once

#include <cstdint>
#include <string>

#include "store/writer/writer_context.h"

namespace cobnut::store {

// ---- Called in each round of the writer's loop

// Looks up in the SQL table cobnut_writers whether the map's unanswered batches have committed. It
// first writes a new owner id into that table, which makes a batch that is still running fail.
// REQUIRES: the map's database session is open.
void advance_attempts(WriterContext& writer, MapWriter& map, uint64_t role_epoch);
bool may_begin_attempt(const MapWriter& map, size_t session);

// ---- For each batch

// Logs which writes the batch is about to send to a SQL database. Returns false if the batch must
// not be sent. The caller must call end_attempts() in either case.
bool begin_attempts(WriterContext& writer, StepBatch& batch);
// Records whether the batch has committed. REQUIRES: Settlement::settle() or release() has run.
void end_attempts(StepBatch& batch);
// Handles a batch that has failed because the SQL table cobnut_writers did not accept its id.
void note_unmarked(const StepBatch& batch, const std::string& cause);

}  // namespace cobnut::store
