// The keys of one shard that a walk has chosen, and has yet to visit. The last one comes first. It
// reads their cold values ahead (read_ahead.h), one batch at a time:
//
//   in a slice    if look_ahead() is true, the slice ends. Otherwise visit next(), and pop() it
//   after it      load take_reads(), and then destroy them
//
// The loaded batch stays here, and no longer counts against load_bytes_max(). So a walk may wait
// for anything without holding up the loads of others. Owner: one thread at a time.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "executor/tier/read_ahead.h"
#include "keyspace/keyspace.h"

namespace cobnut {

struct HomeLoop;

class ChosenKeys {
 public:
  void add(Bytes name) { names_.emplace_back(name); }  // REQUIRES: no key of them was visited yet
  bool empty() const { return names_.empty(); }
  Key next() const { return Key(names_.back()); }
  void pop();
  void clear() { *this = {}; }

  // True: values have to be loaded before next() is visited. REQUIRES: the shard is held.
  using NeedsValue = std::function<bool(const Entry&)>;
  bool look_ahead(const Keyspace& keyspace, int db, const NeedsValue& needs_value);
  void look_again() {  // after a fault, if next() is to get another try
    has_read_ahead_ = false;
    batch_.clear();
  }

  ReadAhead take_reads() { return std::exchange(reads_, {}); }
  // Loads take_reads() on a loop, and then calls goes_on(). False: there is nothing to load.
  bool await_reads(HomeLoop& home, std::function<void()> goes_on);

 private:
  std::vector<std::string> names_;
  bool has_read_ahead_ = false;  // for next()
  ReadAhead reads_;
  std::vector<std::shared_ptr<tier::ValueLoad>> batch_;
};

}  // namespace cobnut
