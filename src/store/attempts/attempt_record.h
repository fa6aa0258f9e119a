// Tells a successor which steps of a map its master may have sent (O23). It is the replica set
// record "attempts:MAP", which version 0.6.0 keeps and ignores. Its words are:
//
//   1 history lineage is-last-on-backups doubt-until name-of-rows
//
// and then, for each of the writer's two sessions:
//
//   stored-id open-id uses-table order,order,...
//
// An empty word is written as "-", and a blank within a word as a tab. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::store {

// An id is a random term, a hyphen and a counter. The counter of a map rises across all terms.
std::string attempt_id(Bytes term, uint64_t counter);
// Returns 0 for the id of a row that no batch has marked, and for a text that is no id.
uint64_t counter_of_attempt(Bytes id);

// One try to send one batch.
struct Attempt {
  std::string id;
  bool uses_table = false;       // whether its transaction puts the id into cobnut_writers
  std::vector<uint64_t> orders;  // the map's steps in the batch, sorted

  bool operator==(const Attempt&) const = default;
};

struct AttemptRecord {
  static constexpr Bytes kPrefix = "attempts:";

  // These two name the master that has written the record. The first is its replication id, and the
  // second its Stores::lineage.
  std::string history;
  uint64_t lineage = 0;
  // Whether a synchronous replica can rely on this being the last record. Either the master sends
  // nothing without its replicas, or the table would show a later attempt.
  bool is_last_on_backups = false;
  uint64_t doubt_until = 0;  // The steps up to this order may be stored, and nothing can tell.
  std::string rows_name;     // the name of the rows in cobnut_writers that the ids below are of

  struct Session {
    std::string stored_id;        // what its row in cobnut_writers has; empty if that is unknown
    std::optional<Attempt> open;  // the attempt whose outcome the outbox does not show yet

    bool operator==(const Session&) const = default;
  };
  std::array<Session, kWriterSessions> sessions;

  bool operator==(const AttemptRecord&) const = default;

  std::string text() const;
  // Returns nothing if the text is malformed, or of a later version.
  static std::optional<AttemptRecord> parse(Bytes text);
};

}  // namespace cobnut::store
