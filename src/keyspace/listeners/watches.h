// The table of the keys of one shard that clients WATCH. It listens to the shard's changes only
// while it is not empty, so WATCH costs nothing while nobody uses it. A key's first change sets the
// mark of each watching client. Later changes skip those clients, so their cost does not depend on
// the number of clients.
//
// Owner: the thread that holds the table's shard. A WatchMark is shared between the shards, which
// set it, and the client's loop, which reads it.
#pragma once

#include <atomic>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>

#include "keyspace/keyspace.h"

namespace cobnut {

// A client's flag that says whether any key that it watches has changed.
using WatchMark = std::shared_ptr<std::atomic<bool>>;

class WatchTable final : public MutationListener {
 public:
  explicit WatchTable(Keyspace& keyspace) : keyspace_(keyspace) {}

  // Starts watching, so that every change of the key sets the mark. It looks the key up first, so
  // that an already expired key counts as absent. Returns false if the mark was already watching
  // this key.
  bool add(int db, const Key& key, const WatchMark& mark);
  // Sets the watchers' marks if the key has expired unnoticed. Call it before EXEC reads a mark.
  void look(int db, const Key& key);
  void remove(int db, const Key& key, const WatchMark& mark);
  // Sets the marks for all watched keys of this map in database 0, even absent keys.
  void mark_map(MapNumber map);
  // Number of watches, for INFO. Any thread may call it.
  size_t size() const { return count_.get(); }

  void on_mutation(const Mutation& mutation) override;
  void on_flush(int db) override;
  void on_swap(int db_a, int db_b) override;

 private:
  struct WatchedKey {
    int db;
    std::string name;
    bool exists;
    std::set<WatchMark> unmarked{};
    std::set<WatchMark> marked{};  // marks that a change of this key has already set

    void mark();
    void set_exists(bool now_exists);  // also calls mark() if the key has appeared or disappeared
  };
  using Keys = std::unordered_multimap<Position, WatchedKey>;
  Keys::iterator find(int db, const Key& key);

  Keyspace& keyspace_;
  Keys keys_;
  Counter count_;  // number of (key, mark) pairs
};

}  // namespace cobnut
