// Collects the requests of one transaction, runs it, and makes its reply. One thread.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "store_program/served_map.h"

namespace cobnut::store_program {

class QueuedWrites {
 public:
  using Argv = std::span<const Bytes>;

  // nullopt: it is a single write without MULTI.
  explicit QueuedWrites(std::optional<TransactionTimeouts> timeouts) : timeouts_(timeouts) {}

  // The first failure of these two is the result of commit(). The map outlives this object.
  void add(ServedMap& map, Bytes name, Argv arguments);
  void fail(const Failure& failure);

  // A transaction without writes runs in the map `current`.
  MaybeFailure commit(ServedMap& current, std::string& reply);
  bool is_unstored() const { return failure_ || transaction_.is_unstored; }  // after a failure

 private:
  struct Command {
    size_t write;
    // It is sent if the write succeeds. Empty: the reply says what the write has changed.
    std::string reply;
  };

  MaybeFailure add_request(ServedMap& map, Bytes name, Argv arguments);
  MaybeFailure add_mark(Argv arguments);
  MaybeFailure add_guard(ServedMap& map, Bytes name, Argv arguments);
  MaybeFailure add_write(ServedMap& map, Bytes name, Argv arguments);
  void note_outcome(const MaybeFailure& failure) const;
  std::string reply_of(const Command& command) const;

  std::optional<TransactionTimeouts> timeouts_;
  Transaction transaction_;
  std::vector<Command> commands_;
  std::map<Driver*, ServedMap*> maps_;
  Write conditioned_{};  // the map, the key and the conditions of the next PUT
  size_t bytes_ = 0;
  MaybeFailure failure_;
};

}  // namespace cobnut::store_program
