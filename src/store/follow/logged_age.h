// Logs the age of a mirror behind its rows, and takes it over after a start or a promotion (F17).
//
// No member compares its clock with another member's. A successor has three ways to learn the age:
//
//   it runs where the record was written, in the same boot  that machine's clocks
//   it has read the database's clock as a replica           its own monotonic clock since then
//   otherwise                                               it waits for the database's clock
//
// Owner: the mirror's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server_state/mirror.h"
#include "store/follow/age_record.h"
#include "store/store_context.h"

namespace cobnut::store {

class LoggedAge {
 public:
  LoggedAge(StoreContext& context, StoreLink& link) : context_(context), link_(link) {}

  // Inherits, renews or removes the record, if that is due. It may wait for the database.
  void tend();

 private:
  // The database's clock showed `unix_ms` at some time between these two monotonic ones.
  struct Reading {
    DatabaseClock clock;
    int64_t asked_ms = 0, answered_ms = 0;
  };

  // A record that this node has seen as a replica, and the monotonic time that it stands for.
  struct Dated {
    AgeRecord record;
    int64_t as_of_ms = 0;
    int64_t offset_ms = 0;  // The database's clock was at most so far ahead of the monotonic one.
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
  uint64_t role_epoch_ = UINT64_MAX;       // In this role there is nothing left to inherit.
  int64_t logged_ms_ = MirrorAge::kNever;  // The record stands for this monotonic time.
  int64_t next_reading_ms_ = 0;
  uint64_t logged_moves_ = 0;  // The record is void once MirrorSlots::moves() exceeds this.
  std::optional<Dated> dated_;
  int64_t seen_unix_ms_ = -1;  // the time in the last record that it has tried to date
};

// Removes the record if the mirror has no age. Returns false if it stays, because the role has
// ended or writes are paused. Any thread that is no loop, and holds no shard.
bool remove_void_age(StoreContext& context, uint64_t role_epoch);

}  // namespace cobnut::store
