// Finds out what some keyspace notifications tell beyond the event: whether a command has
// overwritten a value, and which fields of a hash it has changed. It compares the keys before and
// after the command, so that commands pay nothing while these notifications are off.
//
// Owner: the thread that holds the shards of the command.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "command_api/command.h"

namespace cobnut {

class EventDetails {
 public:
  // Construct it before the command runs. REQUIRES: cx.keys.effects() is not nullptr.
  EventDetails(Context& cx, const Args& args);

  // Call it after the command's function, and before Effects::end_command().
  void add_to_changes();

 private:
  const Entry* find(int db, const Key& key) const;
  void remember_types();
  void add_overwrites();

  KeyRange named_fields(size_t step_in_list) const;
  std::vector<std::optional<int64_t>> deadlines_of(KeyRange fields) const;
  std::vector<Bytes> fields_with(Event event) const;
  void add_subkeys();

  Context& cx_;
  const Args& args_;
  bool wants_overwrites_ = false, wants_subkeys_ = false;
  std::map<std::pair<int, Bytes>, Type> old_types_;  // by database and name, if the key exists
  // The expiry time of each named field before the command, or nullopt if it did not exist.
  std::vector<std::optional<int64_t>> old_deadlines_;
};

}  // namespace cobnut
