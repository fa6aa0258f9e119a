// Keeps loads on the server whose changes this program reports (P5).
#pragma once

#include <cstdint>
#include <string>

#include "store_program/sql/postgres_connection.h"

namespace cobnut::store_program {

constexpr char kFindSlotSql[] = "SELECT FROM pg_replication_slots WHERE slot_name = $1";

inline Failure follows_standby() {
  return misconfigured("the database is a standby; a map that follows needs the primary");
}

// While it exists, the sessions of all threads look for this replication slot.
class LiveSlot {
 public:
  explicit LiveSlot(std::string name);
  ~LiveSlot();
  LiveSlot(const LiveSlot&) = delete;
  LiveSlot& operator=(const LiveSlot&) = delete;

  // Whether a newer session has reached a primary that lacks the slot. The stream must end then.
  bool is_bypassed() const;

 private:
  const std::string name_;
};

// Runs before each load. It asks the database only when the session or a slot is new. A failure
// closes the connection.
MaybeFailure check_slots(const Settings& settings, PostgresConnection& connection,
                         int64_t deadline_ms);

}  // namespace cobnut::store_program
