// What StoreGate is for one key, this is for a task that reads many keys of a map: it waits until
// the map may be served. A mirror must be younger than max-stale, and lose no key that the task
// reads (F13). Owner: the thread of the task.
#pragma once

#include <cstdint>
#include <vector>

#include "executor/tasks/task.h"
#include "server_state/store.h"

namespace cobnut {

// Whether some key may have this prefix, and that of the store's map.
inline bool may_cover(Bytes prefix, const Store& store) {
  const Bytes map = prefix_of_map(store.name);
  return prefix.starts_with(map) || map.starts_with(prefix);
}

class QueryGate {
 public:
  explicit QueryGate(Task& task) : task_(task) {}
  ~QueryGate();  // It fails the task if has_lost_keys().
  QueryGate(const QueryGate&) = delete;
  QueryGate& operator=(const QueryGate&) = delete;

  // Whether it also waits for the rows of the slots that this node has just taken (F19).
  enum class NewSlots : uint8_t { kAwaited, kIgnored };
  // It fails the task if it cannot pass.
  void pass(const std::vector<StorePointer>& stores, NewSlots new_slots = NewSlots::kAwaited);
  bool has_lost_keys() const { return first_with_loss() != nullptr; }  // since the last pass()
  // A snapshot of an index has all keys. From now on a lost key matters only if the task misses it.
  void rely_on_snapshot() { has_snapshot_ = true; }
  void note_missing_key() { has_snapshot_ = false; }

 private:
  struct Passed {
    StorePointer store;
    uint64_t gaps, losses;  // as its MirrorProgress counts them
  };

  void await_open(Store& store);
  void await_whole(const StorePointer& store, NewSlots new_slots);
  const Store* first_with_loss() const;

  Task& task_;
  std::vector<Passed> mirrors_;
  bool has_snapshot_ = false;
};

}  // namespace cobnut
