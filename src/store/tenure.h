// Remembers whether this server was the writer of its stores (external databases). After a restart,
// that shows whether another server may have written to them since. If so, the pending writes in
// the AOF may be older than the stores' rows (O9). The state is kept in `dir`/stores.conf:
//
//   format 1
//   owner 4711...     the id under which this server has claimed its stores
//   current yes       "no" if it was a replica, was fenced, or ran without the AOF
//   replicas 2        how many replicas it had, each of which may since have been promoted
//   lineage 815...    a random id of the data's history (Stores::lineage). Version 0.6.0 lacks it
//
// The file exists only if the server has an AOF, and a map that writes to or mirrors a table.
// Without the file, a start trusts the AOF. Any thread that holds no shard lock may use this class.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/mutex.h"
#include "server_state/server.h"
#include "server_state/store.h"

namespace cobnut::store {

class Tenure {
 public:
  // Reads the file. REQUIRES: `dir` is the current directory.
  Tenure(Server& server, const Options& options);

  // -- The next three values do not change after construction.
  const std::string& owner() const { return owner_; }
  bool has_moved() const { return has_moved_; }      // whether owner() differs from the last run's
  bool was_current() const { return was_current_; }  // whether the AOF's pending writes may be sent

  // Returns how many replicas should be connected. A disconnected replica may have been promoted,
  // so it still counts until this server has used its stores for another minute without failure. A
  // promoted replica would have taken the stores' writer locks by then, causing a failure here.
  size_t expected_replicas() const;
  // Returns how many connected replicas were heard since this monotonic time.
  size_t replicas_heard_since(int64_t since_ms) const;

  // -- The next three functions write stores.conf if its content has changed.
  void follow();          // Records the current role and replicas. The server calls it regularly.
  void expect_replica();  // Records that there is a replica, before that replica gets any data.
  // Records that this node has finished take_over() for the store. Call it before the map serves
  // its first request in this role epoch.
  void note_takeover(const Store& store, uint64_t role_epoch);

 private:
  bool is_current() const NEEDS(mutex_);
  void save() NEEDS(mutex_);

  Server& server_;
  const std::string directory_;  // an absolute path
  const std::string owner_;
  bool has_moved_ = false, was_current_ = true;

  mutable Mutex mutex_;
  size_t replicas_ GUARDED_BY(mutex_) = 0;
  int64_t had_replicas_ms_ GUARDED_BY(mutex_);
  // For each store's name, the role epoch in which take_over() last finished for that store.
  std::map<std::string, uint64_t> taken_over_ GUARDED_BY(mutex_);
  std::string saved_ GUARDED_BY(mutex_);      // the content of stores.conf
  int64_t failed_ms_ GUARDED_BY(mutex_) = 0;  // when save() last failed, or 0 if it has worked
};

}  // namespace cobnut::store
