// WATCH: which clients want to know that a key has changed. A shard has one table of watched keys.
// It listens to the shard's changes only while it is not empty, so that WATCH costs nothing while
// nobody uses it. A change marks each client once, so later changes of the key cost the same with
// any number of clients.
//
// Owner of a table: the thread that holds its shard. A mark is shared: the shards set it, and the
// client's loop reads it.
#pragma once

#include <atomic>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>

#include "keyspace/keyspace.h"

namespace cobnut {

// Whether one of the keys that a client watches has changed.
using WatchMark = std::shared_ptr<std::atomic<bool>>;

class WatchTable final : public MutationListener {
 public:
  explicit WatchTable(Keyspace& keyspace) : keyspace_(keyspace) {}

  // From now on every change of the key sets the mark. Looks the key up, so that one that has
  // expired already counts as absent. False: the mark was watching this key already.
  bool add(int db, const Key& key, const WatchMark& mark);
  // Before EXEC relies on the mark: a key may have expired without anybody noticing.
  void look(int db, const Key& key);
  void remove(int db, const Key& key, const WatchMark& mark);
  void mark_map(MapNumber map);  // as if all its keys in database 0 had changed, also absent ones
  size_t size() const { return count_.get(); }  // any thread: for INFO

  void on_mutation(const Mutation& mutation) override;
  void on_flush(int db) override;
  void on_swap(int db_a, int db_b) override;

 private:
  struct WatchedKey {
    int db;
    std::string name;
    bool exists;
    std::set<WatchMark> unmarked{};
    std::set<WatchMark> marked{};  // a change of this key has set them

    void mark();
    void set_exists(bool now_exists);  // marks if that is a change
  };
  using Keys = std::unordered_multimap<Position, WatchedKey>;
  Keys::iterator find(int db, const Key& key);

  Keyspace& keyspace_;
  Keys keys_;
  Counter count_;  // pairs of a key and a mark
};

}  // namespace cobnut
