// OwnerWatch finds out whether another server still writes to an archive (L10). A master's signs of
// life are new versions of its manifest. The watch only reads the bucket, and compares no clocks of
// two machines. Owner: one thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "archive/catalog.h"
#include "archive/owner/standing.h"
#include "archive/slot_set.h"

namespace cobnut::archive {

// Returns the time between two signs of a master. That is 30 s, unless archive-interval is below
// a second.
int64_t sign_period_ms(int64_t interval_ms);

// Returns a history whose master seems to be alive by this machine's clock, or nullptr. That is
// good enough for a warning.
const ListedHistory* recent_owner(const Catalog& catalog, int64_t now_ms);
// Returns the shard whose recent owner has some of these slots, or else `shard`. That one comes
// first.
std::string shard_of_original(const Catalogs& catalogs, const std::string& shard,
                              const std::string& slots, int64_t now_ms);

class OwnerWatch {
 public:
  enum class Verdict : uint8_t { kUnknown, kAlive, kGone };

  // `role` is kOwner, kPromoted or kGuest. `lineage` names the histories of the observer's data.
  OwnerWatch(Bucket& whole, std::string shard, Role role, std::vector<std::string> lineage)
      : whole_(whole), shard_(std::move(shard)), role_(role), lineage_(std::move(lineage)) {}

  // A second cluster has other shard ids. So if the observer's shard has no archive yet, the watch
  // turns to a shard outside of `own_shards` that has some of its `slots`.
  void heed_other_clusters(std::set<std::string> own_shards, const std::string& slots);

  // `now_ms` is monotonic. `own` names histories that the observer itself has begun.
  Result<Verdict> look(int64_t now_ms, const std::vector<std::string>& own = {});
  int64_t pause_ms() const;  // The next look is due after this time.

  // -- REQUIRES: a look has succeeded
  Role role() const { return role_; }                  // Data from elsewhere make a guest.
  const std::string& owner() const { return owner_; }  // its host and port

 private:
  using Versions = std::map<std::string, uint64_t>;  // the newest one of each history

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
  int64_t sign_ms_ = 0;                   // The slowest rival has this period.
  int64_t began_ms_ = 0, looked_ms_ = 0;  // the first and the last successful look
  int64_t silent_ms_ = 0;                 // The bucket has answered for so long, without a sign.
  int looks_ = 0;
};

}  // namespace cobnut::archive
