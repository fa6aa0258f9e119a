// What a server remembers of its time as the writer of its stores, so that a start can tell whether
// another server may have written since (rule O9). It is kept in the file stores.conf of `dir`:
//
//   format 1
//   owner 4711...     the id under which this server has claimed its stores
//   current yes       "no" if it was a replica, was fenced, or ran without the AOF
//   replicas 2        how many replicas it had, each of which may since have been promoted
//   lineage 815...    Stores::lineage. Version 0.6.0 removes this line, and so ends the lineage
//
// Only a server with a mirror or a map that writes, and with an AOF in its directory, has the file.
// A start that finds no file trusts its AOF. Any thread that holds no shard may use this class.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/mutex.h"
#include "server_state/server.h"

namespace cobnut::store {

class Tenure {
 public:
  // Reads the file. REQUIRES: `dir` is the current directory.
  Tenure(Server& server, const Options& options);

  // -- These three do not change after construction.
  const std::string& owner() const { return owner_; }
  bool has_moved() const { return has_moved_; }      // whether the last run had another owner
  bool was_current() const { return was_current_; }  // whether the last run's AOF can be trusted

  // Returns how many replicas this master expects to be connected. A replica that has disconnected
  // still counts until the stores have been up for another minute. If that replica had been
  // promoted, it would have locked this server out of the stores by then.
  size_t expected_replicas() const;
  // Returns how many connected replicas were heard since this monotonic time.
  size_t replicas_heard_since(int64_t since_ms) const;

  // -- These three write the file if its content has changed.
  void follow();          // Records the current role and replicas. The server calls it regularly.
  void expect_replica();  // Records that there is a replica, before that replica gets any data.
  // Records that the store was taken over, before its map serves the first request in that role.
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
  // For the name of each store, the role epoch of its last takeover.
  std::map<std::string, uint64_t> taken_over_ GUARDED_BY(mutex_);
  std::string saved_ GUARDED_BY(mutex_);      // the content of the file
  int64_t failed_ms_ GUARDED_BY(mutex_) = 0;  // when save() last failed, or 0 if it has worked
};

}  // namespace cobnut::store
