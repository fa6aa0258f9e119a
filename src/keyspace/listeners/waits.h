// Clients that wait for keys, as BLPOP does. A shard has one table of them: who waits for which
// key, in the order in which they came, and which of these keys have changed. Like WatchTable it
// listens to the shard's changes only while it is not empty.
//
// For each slot, it also sums up the keys in other slots to which its clients would move elements,
// as BLMOVE does. So a writer finds the shards of these targets without looking at the clients.
//
// The table does not know how a client is served: executor/waits/key_waits.h does. Owner: the
// thread that holds the shard.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "keyspace/keyspace.h"

namespace cobnut {

struct KeyWait;  // executor/waits/key_waits.h

class WaitTable final : public MutationListener {
 public:
  explicit WaitTable(Keyspace& keyspace) : keyspace_(keyspace) {}

  // The number of the client's wait, then the place of the key among those that it waits for.
  // Numbers rise while the key's shard is held, so this is the order in which the clients came.
  using Place = std::pair<uint64_t, size_t>;
  struct Target {
    uint32_t shard;
    Position position;
  };
  struct Waiter {
    std::shared_ptr<KeyWait> wait;
    std::optional<Target> target;  // the key that gets what it takes
    bool minds_absence = false;    // it wants to know when the key has gone
    bool is_polled = false;        // the key may come to have something for it without a change
  };
  // A key that somebody waits for. It stays where it is until settle() or remove().
  struct WaitedKey {
    int db;
    std::string name;
    Position position;
    std::map<Place, Waiter> waiters;
    size_t moving = 0;           // how many waiters have a `target`
    size_t minding_absence = 0;  // and `minds_absence`
    uint64_t changed = 0;        // when, among all changes; 0: not since take_changed()
    Key key() const { return Key(name, position); }
  };

  // The targets that the waiters of one slot have in one shard.
  struct TargetKeys {
    std::unordered_map<Position, size_t> waiter_counts;
    // The sources_version_ of that shard at which none of them was the source of a further move.
    mutable uint64_t checked_version = 0;
  };
  using TargetsByShard = std::map<uint32_t, TargetKeys>;

  void add(int db, const Key& key, Place place, Waiter waiter);
  void remove(int db, const Key& key, Place place);  // if it is there
  bool empty() const { return keys_.empty(); }

  // The targets of waiters, by the slot of their source. Targets in that same slot are left out.
  const std::unordered_map<uint32_t, TargetsByShard>& targets_by_slot() const { return targets_; }
  bool any_cross_slot_moves() const { return !targets_.empty(); }
  // Whether a client waits to move an element from this key, in any database.
  bool is_source(Position position) const;
  // Returns those of `targets` that are sources too. REQUIRES: they are keys of this shard, and the
  // shard whose table has `targets` is held too.
  std::vector<Position> sources_among(const TargetKeys& targets) const;

  // The keys that have changed, in the order of their changes over all shards.
  static constexpr uint64_t kNoChange = UINT64_MAX;
  uint64_t first_change() const { return changed_.empty() ? kNoChange : changed_.begin()->first; }
  bool any_changed() const { return !changed_.empty(); }
  WaitedKey& take_changed();
  // The caller has erased some of its waiters, and does not use it any more.
  std::map<Place, Waiter>::iterator erase(WaitedKey& waited, std::map<Place, Waiter>::iterator at);
  void settle(WaitedKey& waited);

  // Calls f(const WaitedKey&) for each key.
  template <typename F>
  void each(F f) const {
    for (const auto& [position, waited] : keys_) f(waited);
  }

  // Treats each key as changed that has a polled waiter for which may_serve(const KeyWait&) holds.
  template <typename F>
  void poll(F may_serve) {
    const auto asks = [&](const auto& at) {
      return at.second.is_polled && may_serve(*at.second.wait);
    };
    for (auto& [position, waited] : keys_) {
      if (std::ranges::any_of(waited.waiters, asks)) mark_changed(waited);
    }
  }
  bool any_polled() const { return polled_count_.get() > 0; }  // any thread

  // For INFO, any thread: keys that are waited for, and those whose absence matters to somebody.
  uint64_t keys() const { return key_count_.get(); }
  uint64_t keys_minding_absence() const { return minding_count_.get(); }

  void on_mutation(const Mutation& mutation) override;
  void on_flush(int db) override;
  void on_swap(int db_a, int db_b) override;

 private:
  using Keys = std::unordered_multimap<Position, WaitedKey>;
  Keys::iterator find(int db, const Key& key);
  void mark_changed(WaitedKey& waited);
  void drop(Keys::iterator at);
  void add_target(WaitedKey& source, const Target& target);
  void remove_target(WaitedKey& source, const Target& target);

  Keyspace& keyspace_;
  Keys keys_;
  std::map<uint64_t, WaitedKey*> changed_;
  std::unordered_map<uint32_t, TargetsByShard> targets_;
  uint64_t sources_version_ = 1;  // rises when a key becomes a source
  Counter key_count_, minding_count_, polled_count_;
};

}  // namespace cobnut
