// The replicated record "attempts:MAP" tells a new master which writes of a map the old master may
// have sent to the database (O23). The record is a line of text with these words:
//
//   1 history lineage is-last-on-backups doubt-until name-of-rows
//
// and then, for each of the writer's two database sessions:
//
//   stored-id open-id uses-table order,order,...
//
// An empty word is written as "-", and a blank within a word as a tab. These functions have no side
// effects.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::store {

// Returns the id of one try to send a batch, such as "9f3a-17". `term` is a random text that each
// new master picks. `counter` counts the map's tries, and keeps rising across failovers.
std::string attempt_id(Bytes term, uint64_t counter);
// Returns the number after the hyphen in an attempt's id, such as 17 for "9f3a-17". Returns 0 for a
// malformed id, and for the placeholder id in a new row of the SQL table cobnut_writers.
uint64_t counter_of_attempt(Bytes id);

// One try to send one batch.
struct Attempt {
  std::string id;
  bool uses_table = false;       // whether its transaction puts the id into cobnut_writers
  std::vector<uint64_t> orders;  // the sorted sequence numbers of the map's writes in the batch

  bool operator==(const Attempt&) const = default;
};

struct AttemptRecord {
  static constexpr Bytes kPrefix = "attempts:";

  // `history` is the replication id of the master that wrote this record. `lineage` is a random
  // number that also identifies that master, and survives restarts (Stores::lineage).
  std::string history;
  uint64_t lineage = 0;
  // Whether a promoted synchronous replica may treat its copy of this record as the latest. It may
  // if the master replicates each record before it sends the batch. It also may if each batch
  // stores its id in the SQL table cobnut_writers, where the replica would notice a later batch.
  bool is_last_on_backups = false;
  // The database may or may not have stored the pending writes up to this sequence number.
  uint64_t doubt_until = 0;
  std::string rows_name;  // the name under which the map's batch ids are stored in cobnut_writers

  struct Session {
    // the id of this session's last committed batch in the table cobnut_writers, or "" if unknown
    std::string stored_id;
    std::optional<Attempt> open;  // the batch that is being sent, until its result is processed

    bool operator==(const Session&) const = default;
  };
  std::array<Session, kWriterSessions> sessions;

  bool operator==(const AttemptRecord&) const = default;

  std::string text() const;
  // Returns nullopt if the text is malformed, or of a later version.
  static std::optional<AttemptRecord> parse(Bytes text);
};

}  // namespace cobnut::store
