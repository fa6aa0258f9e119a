// A connection in PostgreSQL's streaming replication protocol. Its temporary slot ends with it.
// One thread.
#pragma once

#include <string>

#include "store_program/follow/pgoutput.h"
#include "store_program/sql/postgres_connection.h"

namespace cobnut::store_program {

class ReplicationConnection : private PostgresConnection {
 public:
  explicit ReplicationConnection(const Settings& settings);

  using PostgresConnection::give_up_with;
  using PostgresConnection::socket;
  // The slot and the session have this name. It is random, so it is no synchronous standby's name
  // (P6).
  const std::string& name() const { return name_; }

  MaybeFailure begin_session(int64_t silence_ms, int64_t deadline_ms);
  // Waits for the transactions that have written and are still open.
  MaybeFailure create_slot(int64_t deadline_ms);
  // Instead of that: the stream will go on after the last commit that `other` has read.
  MaybeFailure copy_slot(const ReplicationConnection& other, int64_t deadline_ms);
  MaybeFailure start(int64_t deadline_ms);
  const char* encoding() const;  // nullptr: the stream's text needs no conversion

  // Passes on a limited number of the messages that have arrived, and does not wait.
  MaybeFailure read(PgoutputReader& reader);
  bool has_more() const { return has_more_; }
  uint64_t frames() const { return frames_; }  // read() has seen this many
  int64_t heard_at_ms() const { return heard_at_ms_; }
  // When a message of megabytes has last come; 0: never. libpq keeps its buffer for good.
  int64_t widened_at_ms() const { return widened_at_ms_; }
  // Lets PostgreSQL free the WAL of all that read() has seen.
  MaybeFailure confirm();

 private:
  MaybeFailure run(const std::string& command, int64_t deadline_ms);
  MaybeFailure read_frame(Bytes frame, PgoutputReader& reader);
  MaybeFailure send_status();
  Failure cause_of_end();

  const std::string name_;
  uint64_t received_ = 0, confirmed_ = 0;  // positions in the WAL
  uint64_t frames_ = 0;
  int64_t heard_at_ms_ = 0, widened_at_ms_ = 0;
  bool has_more_ = true;
};

}  // namespace cobnut::store_program
