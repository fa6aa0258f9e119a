// Logs the age of a mirror behind its rows, and takes it over after a start or a promotion (F17).
// The replica set record "mirror:MAP" holds a digest of the map, a time by the database's clock,
// and the identity of that database. Owner: the mirror's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server_state/mirror.h"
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

  std::optional<Reading> read_clock();
  std::string digest() const;
  bool inherit(Bytes record, uint64_t role_epoch);
  void write(int64_t as_of_ms, uint64_t role_epoch);

  StoreContext& context_;
  Server& server_ = context_.server;
  Mirror& mirror_ = *context_.store.mirror;
  StoreLink& link_;
  uint64_t role_epoch_ = UINT64_MAX;       // In this role there is nothing left to inherit.
  int64_t logged_ms_ = MirrorAge::kNever;  // The record stands for this monotonic time.
  int64_t next_reading_ms_ = 0;
};

// Removes the record if the mirror has no age. Returns false if it stays, because the role has ended
// or writes are paused. Any thread that is no loop, and holds no shard.
bool remove_void_age(StoreContext& context, uint64_t role_epoch);

}  // namespace cobnut::store
