// The table of the clients that are blocked on keys of one shard, as by BLPOP. It records who waits
// for which key, in order of arrival, and which of those keys have changed. Like WatchTable, it
// listens to the shard's changes only while it is not empty.
//
// A client in BLMOVE waits for a "source" key, and will push to a "target" key. For each hash slot,
// the table also collects the targets that lie in other slots. So a writer finds the shards of
// those targets without looking at each client.
//
// executor/waits/key_waits.h serves the clients. Owner: the thread that holds the shard.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

#include "keyspace/keyspace.h"

namespace cobnut {

struct KeyWait;  // defined in executor/waits/key_waits.h

class WaitTable final : public MutationListener {
 public:
  explicit WaitTable(Keyspace& keyspace) : keyspace_(keyspace) {}

  // A waiter's place at a key. Waiters that need equally many elements form one queue, so a change
  // need not look at those that it cannot serve.
  struct Place {
    // The sequence number of the client's wait. It is assigned while the key's shard is held, so it
    // gives the order in which the clients arrived.
    uint64_t number = 0;
    size_t key = 0;           // the key's index among the keys of that wait
    size_t elements_min = 0;  // the client needs a value with at least so many elements

    bool arrived_before(const Place& other) const {
      return std::tie(number, key) < std::tie(other.number, other.key);
    }
    bool operator<(const Place& other) const {
      return elements_min != other.elements_min ? elements_min < other.elements_min
                                                : arrived_before(other);
    }
  };
  struct Target {
    uint32_t shard;
    Position position;
  };
  struct Waiter {
    std::shared_ptr<KeyWait> wait;
    std::optional<Target> target;  // the key to which the client will move its element
    bool minds_absence = false;    // whether the client must be woken if the key is deleted
    // Whether the client can become servable without any change of the key, as with XREADGROUP
    // CLAIM.
    bool is_polled = false;
  };
  // A key on which clients are blocked. Its address stays valid until settle() or remove().
  struct WaitedKey {
    int db;
    std::string name;
    Position position;
    std::map<Place, Waiter> waiters;
    size_t moving = 0;           // number of waiters that have a `target`
    size_t minding_absence = 0;  // number of waiters that have `minds_absence` set
    // Sequence number, over all shards, of the key's first change since take_changed(). 0 means
    // unchanged.
    uint64_t changed = 0;
    Key key() const { return Key(name, position); }
    // Returns the waiter that arrived next after `after`, among those that need at most `elements`.
    // Returns waiters.end() if there is none. Place() comes before all waiters.
    std::map<Place, Waiter>::iterator next_waiter(const Place& after, size_t elements);
  };

  // The target keys in one shard, for the clients that are blocked on keys of one hash slot.
  struct TargetKeys {
    std::unordered_map<Position, size_t> waiter_counts;
    // The sources_version_ of the targets' shard when sources_among() last found that none of them
    // is a source.
    mutable uint64_t checked_version = 0;
  };
  using TargetsByShard = std::map<uint32_t, TargetKeys>;

  void add(int db, const Key& key, Place place, Waiter waiter);
  void remove(int db, const Key& key, Place place);  // does nothing if there is no such waiter
  bool empty() const { return keys_.empty(); }

  // Returns the waiters' targets, grouped by the hash slot of their source. Targets in the same
  // slot as their source are left out.
  const std::unordered_map<uint32_t, TargetsByShard>& targets_by_slot() const { return targets_; }
  bool any_cross_slot_moves() const { return !targets_.empty(); }
  // Whether a client waits to move an element from this key, in any database.
  bool is_source(Position position) const;
  // Returns those of `targets` that are also the source of another client's move.
  // REQUIRES: they are keys of this shard, and the shard whose table owns `targets` is held too.
  std::vector<Position> sources_among(const TargetKeys& targets) const;

  // The changed keys form a queue, ordered by a sequence number that all shards share.
  // first_change() returns the lowest such number in this shard, or kNoChange.
  static constexpr uint64_t kNoChange = UINT64_MAX;
  uint64_t first_change() const { return changed_.empty() ? kNoChange : changed_.begin()->first; }
  bool any_changed() const { return !changed_.empty(); }
  WaitedKey& take_changed();
  // erase() removes one waiter of a key. Call settle() when you are done with the key, so that it
  // is dropped if no waiter is left.
  void erase(WaitedKey& waited, std::map<Place, Waiter>::iterator at);
  void settle(WaitedKey& waited);

  // Calls f(const WaitedKey&) for each key.
  template <typename F>
  void each(F f) const {
    for (const auto& [position, waited] : keys_) f(waited);
  }

  // Marks a key as changed if it has a waiter with `is_polled` for which may_serve(const KeyWait&)
  // returns true.
  template <typename F>
  void poll(F may_serve) {
    const auto asks = [&](const auto& at) {
      return at.second.is_polled && may_serve(*at.second.wait);
    };
    for (auto& [position, waited] : keys_) {
      if (std::ranges::any_of(waited.waiters, asks)) mark_changed(waited);
    }
  }
  bool any_polled() const { return polled_count_.get() > 0; }  // any thread may call it

  // Return, for INFO, the number of keys with waiters, and the number with a waiter that has
  // `minds_absence` set. Any thread may call them.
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
  uint64_t sources_version_ = 1;  // incremented whenever a key becomes the source of a move
  Counter key_count_, minding_count_, polled_count_;
};

}  // namespace cobnut
