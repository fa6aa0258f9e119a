// What a server remembers of its time as the writer of its stores, so that a start can tell whether
// another server may have written since (rule O9). It is kept in the file stores.conf of `dir`:
//
//   format 1
//   owner 4711...     who this server was for the stores (CLAIM)
//   current yes       no: it was a replica, was fenced, or ran without the log
//   replicas 2        so many could have been promoted
//
// Only a server with a map that writes, and with a log in its directory, has the file. Without it,
// as after version 0.1.0, a start trusts its log. Any thread that holds no shard.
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

  // -- fixed
  const std::string& owner() const { return owner_; }
  bool has_moved() const { return has_moved_; }  // the last run had another owner
  bool was_current() const { return was_current_; }

  // The replicas that this master should have. One that has gone is expected for another minute in
  // which the stores work: had it been promoted, it would have fenced them by then.
  size_t expected_replicas() const;
  // Those that are linked, and were heard since this monotonic time.
  size_t replicas_heard_since(int64_t since_ms) const;

  // These write the file if something has changed.
  void follow();  // call it now and then
  void expect_replica();
  void note_takeover(const Store& store,
                     uint64_t role_epoch);  // before it serves its first request

 private:
  bool is_current() const NEEDS(mutex_);
  void save() NEEDS(mutex_);

  Server& server_;
  const std::string directory_;  // absolute
  const std::string owner_;
  bool has_moved_ = false, was_current_ = true;

  mutable Mutex mutex_;
  size_t replicas_ GUARDED_BY(mutex_) = 0;
  int64_t had_replicas_ms_ GUARDED_BY(mutex_);
  std::map<std::string, uint64_t> taken_over_ GUARDED_BY(mutex_);  // the last role of each store
  std::string saved_ GUARDED_BY(mutex_);
  int64_t failed_ms_ GUARDED_BY(mutex_) = 0;  // when save() last failed; 0: it has worked
};

}  // namespace cobnut::store
