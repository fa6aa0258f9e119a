// Writes to the AOF how stale a mirror (a map that keeps a whole table in memory) is: "the rows
// have every commit up to time T". After a restart or a failover, the new master reads this age
// record, so that it can answer queries without first reloading the table (F17).
//
// No node compares its clock with another node's. A new master learns the age in one of three ways:
//
//   1. If this machine wrote the record and has not rebooted since, the master uses local clocks.
//   2. If the master read the database's clock while a replica, it adds the monotonic time since.
//   3. Otherwise the master waits until it can read the database's clock.
//
// Owner: the mirror's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "executor/mirror/mirror.h"
#include "store/follow/age_record.h"
#include "store/store_context.h"

namespace cobnut::store {

class LoggedAge {
 public:
  LoggedAge(StoreContext& context, StoreLink& link) : context_(context), link_(link) {}

  // Keeps the logged AgeRecord up to date, or deletes it if it is invalid. A new master first reads
  // the previous master's record. The call may block on a query for the database's clock.
  void tend();

 private:
  // One query for the database's clock, with the monotonic times of its request and its reply.
  struct Reading {
    DatabaseClock clock;
    int64_t asked_ms = 0, answered_ms = 0;
  };

  // A replica's copy of its master's AgeRecord. `as_of_ms` is record.unix_ms, converted from the
  // database's clock to this node's monotonic clock.
  struct Dated {
    AgeRecord record;
    int64_t as_of_ms = 0;
    int64_t offset_ms = 0;  // an upper bound of (database clock - monotonic clock)
  };

  std::optional<Reading> read_clock();
  std::string digest() const;
  void date_as_replica();
  std::optional<int64_t> date_without_database(const AgeRecord& record) const;
  bool has_acknowledged_changes(const AgeRecord& record, uint64_t role_epoch) const;
  bool inherit(Bytes text, uint64_t role_epoch);
  void remove_after_moves(uint64_t role_epoch);
  void write(int64_t as_of_ms, uint64_t role_epoch);

  StoreContext& context_;
  Server& server_ = context_.server;
  Mirror& mirror_ = *context_.store.mirror;
  StoreLink& link_;
  // tend() looks for the previous master's AgeRecord once per role epoch, which changes with each
  // failover. This is the role epoch in which tend() last looked.
  uint64_t role_epoch_ = UINT64_MAX;
  int64_t logged_ms_ = MirrorAge::kNever;  // the last AgeRecord's time, on the monotonic clock
  int64_t next_reading_ms_ = 0;
  // The count of hash slot moves when the AgeRecord was logged. A later move invalidates it.
  uint64_t logged_moves_ = 0;
  std::optional<Dated> dated_;
  int64_t seen_unix_ms_ = -1;  // unix_ms of the last AgeRecord that date_as_replica() has handled
};

// Deletes the logged AgeRecord if the mirror can no longer say how stale its rows are. Returns
// false if a role change or a write pause prevents that. REQUIRES: the caller is no event loop, and
// holds no shard lock.
bool remove_void_age(StoreContext& context, uint64_t role_epoch);

}  // namespace cobnut::store
