#include "archive/owner/owner_watch.h"

#include <algorithm>
#include <utility>

#include "archive/shard_bucket.h"

namespace cobnut::archive {
namespace {

constexpr int64_t kUsualSignMs = 30'000;
constexpr int64_t kLooksPerSign = 10;

// Returns the heartbeat period of the master that uploads `history` (an AOF stream). A manifest
// written by release 0.6.0 states no period, so the default applies.
int64_t sign_ms_of(const History& history) {
  return history.sign_ms != 0 ? std::min(history.sign_ms, kUsualSignMs) : kUsualSignMs;
}

bool shares_slots(const History& history, const SlotSet& slots) {
  return (slots_in(history.slots_at(INT64_MAX)) & slots).any();
}

}  // namespace

int64_t sign_period_ms(int64_t interval_ms) { return std::min(30 * interval_ms, kUsualSignMs); }

const ListedHistory* recent_owner(const Catalog& catalog, int64_t now_ms) {
  for (const auto& [name, history] : catalog.histories) {
    const bool is_recent = now_ms - history.until_ms < History::kSignsMissed * sign_ms_of(history);
    if (is_recent && history.end_reason == EndReason::kOpen && !catalog.successor_of(history))
      return &history;
  }
  return nullptr;
}

std::string shard_of_original(const Catalogs& catalogs, const std::string& shard,
                              const std::string& slots, int64_t now_ms) {
  std::string found = shard;
  for (const auto& [id, catalog] : catalogs) {
    const ListedHistory* const owner = recent_owner(catalog, now_ms);
    if (owner == nullptr || !shares_slots(*owner, slots_in(slots))) continue;
    if (id == shard) return shard;
    found = id;
  }
  return found;
}

void OwnerWatch::heed_other_clusters(std::set<std::string> own_shards, const std::string& slots) {
  own_shards_ = std::move(own_shards);
  slots_ = slots_in(slots);
}

Result<OwnerWatch::Verdict> OwnerWatch::look(int64_t now_ms, const std::vector<std::string>& own) {
  own_ = own;
  looks_++;
  Result<Verdict> verdict = first_versions_ ? later_look(now_ms) : first_look(now_ms);
  // The bucket is failing, so the owner may be unable to write its heartbeats. Its silence so far
  // therefore does not count.
  if (!verdict.ok()) silent_ms_ = 0;
  if (verdict.ok()) looked_ms_ = now_ms;
  return verdict;
}

// Returns the pause before the next poll of the bucket. The first pauses are short, because after a
// failover the old master releases the archive within moments, and the new master waits for that.
int64_t OwnerWatch::pause_ms() const {
  constexpr int64_t kFirstPauseMs = 50;
  return std::min(kFirstPauseMs * looks_, std::max(sign_ms_, kUsualSignMs / 10) / kLooksPerSign);
}

Result<OwnerWatch::Verdict> OwnerWatch::first_look(int64_t now_ms) {
  Result<Catalog> catalog = read_catalog();
  if (catalog.ok() && catalog->histories.empty() && slots_.any()) catalog = turn_to_other_cluster();
  RETURN_IF_ERROR(catalog);
  const bool has_kin = std::ranges::any_of(
      catalog->histories, [this](const auto& entry) { return is_kin(entry.second); });
  if (!has_kin) role_ = Role::kGuest;
  if (role_ == Role::kOwner) return Verdict::kGone;
  for (const auto& [name, history] : catalog->histories)
    versions_[name] = history.versions.empty() ? 0 : *history.versions.rbegin();
  first_versions_ = versions_;
  began_ms_ = now_ms;
  return has_rival(*catalog) ? Verdict::kUnknown : Verdict::kGone;
}

// Checks whether the archive's owner has written a heartbeat (a new manifest) since the last poll.
// A heartbeat in the watch's first period does not prove the owner alive, as it may be the last one
// of a dying process. If the archive is another server's (kGuest), the watch waits for the timeout
// even after the owner shuts down, because the owner may be restarting.
Result<OwnerWatch::Verdict> OwnerWatch::later_look(int64_t now_ms) {
  Result<Versions> versions = list_versions();
  RETURN_IF_ERROR(versions);
  std::vector<std::string> advanced;
  for (const auto& [name, number] : *versions) {
    if (!versions_.contains(name) || number > versions_[name]) advanced.push_back(name);
  }
  // A read of the bucket that hung must not make the owner look dead. So each poll adds at most
  // half a heartbeat period to the time without a heartbeat.
  silent_ms_ += std::min(now_ms - looked_ms_, sign_ms_ / 2);
  if (!advanced.empty()) {
    Result<Catalog> catalog = read_catalog();
    RETURN_IF_ERROR(catalog);
    versions_ = std::move(*versions);
    if (!has_rival(*catalog) && role_ == Role::kPromoted) return Verdict::kGone;
    for (const std::string& name : advanced) {
      const ListedHistory* const history = catalog->find(name);
      if (history == nullptr || !is_watched(*history)) continue;
      silent_ms_ = 0;
      const bool is_open = history->is_readable && history->end_reason == EndReason::kOpen;
      if (is_open && role_ == Role::kGuest && looked_ms_ - began_ms_ >= sign_ms_)
        return Verdict::kAlive;
    }
  }
  return silent_ms_ >= History::kSignsMissed * sign_ms_ ? Verdict::kGone : Verdict::kUnknown;
}

// Finds the shard of another cluster that has most recently archived some of this server's hash
// slots, and watches it from now on. Returns its catalog, which is empty if there is no such shard.
Result<Catalog> OwnerWatch::turn_to_other_cluster() {
  Result<Catalogs> catalogs = read_catalogs(whole_);
  RETURN_IF_ERROR(catalogs);
  Catalog found;
  int64_t heard_ms = 0;
  for (const auto& [id, catalog] : *catalogs) {
    const History& newest = catalog.histories.rbegin()->second;
    if (own_shards_.contains(id) || newest.until_ms <= heard_ms || !shares_slots(newest, slots_))
      continue;
    heard_ms = newest.until_ms;
    shard_ = id;
    found = catalog;
  }
  return found;
}

Result<OwnerWatch::Versions> OwnerWatch::list_versions() {
  Versions versions;
  const Status listed =
      ShardBucket(whole_, shard_).list(kHistoriesPrefix, [&](Bytes name, uint64_t) {
        if (const std::optional<VersionId> id = VersionId::parse(name))
          versions[id->history] = std::max(versions[id->history], id->number);
      });
  RETURN_IF_ERROR(listed);
  return versions;
}

Result<Catalog> OwnerWatch::read_catalog() {
  ShardBucket bucket(whole_, shard_);
  Result<Catalog> catalog = Catalog::read(bucket);
  RETURN_IF_ERROR(catalog);
  for (const std::string& name : own_) catalog->histories.erase(name);
  return catalog;
}

bool OwnerWatch::is_kin(const ListedHistory& history) const {
  return std::ranges::any_of(lineage_, [&](const std::string& name) {
    return name == history.name || std::ranges::count(history.ancestors, name) > 0;
  });
}

// Returns true if this archived AOF stream may come from the owner that this server waits for. In
// another server's archive (kGuest), such a stream existed at the first poll, or continues one that
// did. Any other stream comes from a third server that also waited to take over the archive.
bool OwnerWatch::is_watched(const ListedHistory& history) const {
  if (role_ == Role::kPromoted) return is_kin(history);
  const auto was_there = [this](const std::string& name) {
    return first_versions_->contains(name);
  };
  return was_there(history.name) || std::ranges::any_of(history.ancestors, was_there);
}

// Returns true if another master may still write to the archive. If a master was demoted, its
// successor will go on writing. So its stream counts too, unless this server is that successor
// (kPromoted).
bool OwnerWatch::has_rival(const Catalog& catalog) {
  bool found = false;
  for (const auto& [name, history] : catalog.histories) {
    const bool has_left = history.end_reason == EndReason::kStopped ||
                          (history.end_reason == EndReason::kDemoted && role_ == Role::kPromoted);
    const auto continues_it = [&history = history](const auto& entry) {
      return entry.second.descends_from(history) && history.until_ms <= entry.second.since_ms;
    };
    if (has_left || !is_watched(history) || std::ranges::any_of(catalog.histories, continues_it))
      continue;
    found = true;
    if (history.is_readable) owner_ = history.server;
    sign_ms_ = std::max(sign_ms_, sign_ms_of(history));
  }
  return found;
}

}  // namespace cobnut::archive
