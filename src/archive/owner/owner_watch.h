// Only one server may write to an archive (L10). OwnerWatch polls the archive to learn whether
// another server still does. A master that uploads its AOF stream regularly writes a new manifest
// as a heartbeat. The code calls the stream a "history", and the heartbeat a "sign". The watch only
// reads, and never compares the clocks of two machines. One thread uses it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "archive/catalog.h"
#include "archive/owner/standing.h"

namespace cobnut::archive {

// Returns the time between two heartbeats of a master in the archive: 30 times archive-interval,
// but at most 30 s.
int64_t sign_period_ms(int64_t interval_ms);

// Returns an archived AOF stream whose master has written recently, or nullptr. The check compares
// the clocks of two machines, so the result is only a hint.
const ListedHistory* recent_owner(const Catalog& catalog, int64_t now_ms);
// Returns the id of a cluster shard that has recently archived some of the hash slots in `slots`.
// If several shards have done so, `shard` is preferred. If there is none, the result is `shard`.
std::string shard_of_original(const Catalogs& catalogs, const std::string& shard,
                              const std::string& slots, int64_t now_ms);

class OwnerWatch {
 public:
  enum class Verdict : uint8_t { kUnknown, kAlive, kGone };

  // `role` says what claim this server has to the archive (standing.h). It must be kOwner,
  // kPromoted or kGuest. `lineage` names the archived AOF streams that this server's data descend
  // from.
  OwnerWatch(Bucket& whole, std::string shard, Role role, std::vector<std::string> lineage)
      : whole_(whole), shard_(std::move(shard)), role_(role), lineage_(std::move(lineage)) {}

  // Makes the watch detect another cluster that archives to the same bucket. If this server's shard
  // has no archive yet, the watch polls a foreign shard (not in `own_shards`) that serves some of
  // the hash slots in `slots`.
  void heed_other_clusters(std::set<std::string> own_shards, const std::string& slots);

  // Reads the bucket, and says whether the archive's owner is alive. `now_ms` is a monotonic time.
  // `own` names this server's own AOF streams in the archive, whose heartbeats are ignored.
  Result<Verdict> look(int64_t now_ms, const std::vector<std::string>& own = {});
  int64_t pause_ms() const;  // Returns how long to wait before the next look().

  // -- Call role() and owner() only after a look() has succeeded.
  // Returns this server's role. look() changes it to kGuest if the archive holds unrelated data.
  Role role() const { return role_; }
  const std::string& owner() const { return owner_; }  // the watched master's host and port

 private:
  using Versions = std::map<std::string, uint64_t>;  // newest manifest version by AOF stream

  Result<Verdict> first_look(int64_t now_ms);
  Result<Verdict> later_look(int64_t now_ms);
  Result<Catalog> turn_to_other_cluster();
  Result<Versions> list_versions();
  Result<Catalog> read_catalog();
  bool is_kin(const ListedHistory& history) const;
  bool is_watched(const ListedHistory& history) const;
  bool has_rival(const Catalog& catalog);

  Bucket& whole_;
  std::string shard_;
  std::set<std::string> own_shards_;
  SlotSet slots_;
  Role role_;
  const std::vector<std::string> lineage_;
  std::vector<std::string> own_;
  std::optional<Versions> first_versions_;
  Versions versions_;
  std::string owner_;
  int64_t sign_ms_ = 0;                   // the longest heartbeat period among the watched masters
  int64_t began_ms_ = 0, looked_ms_ = 0;  // when look() first and last succeeded
  int64_t silent_ms_ = 0;  // how long the bucket has been readable without a new heartbeat
  int looks_ = 0;
};

}  // namespace cobnut::archive
