#include "archive/catalog.h"

#include <algorithm>
#include <utility>

#include "archive/format/manifest_text.h"
#include "archive/shard_bucket.h"

namespace cobnut::archive {
namespace {

// A master may replace a manifest between the listing and the read.
constexpr int kCatalogAttempts = 3;

// If the newest manifest cannot be read, an earlier one serves. That one only fails to count the
// newest pieces, which a restore finds by their numbers. If the bucket refuses an object and still
// answers a listing, only that object is at fault.
Status read_newest_version(Bucket& bucket, ListedHistory& history) {
  if (history.versions.empty())
    history.problem = missing(kHistoriesPrefix + history.name + ".*").message;
  for (auto number = history.versions.rbegin(); number != history.versions.rend(); ++number) {
    const VersionId id{history.name, *number};
    auto object = bucket.get(id.name());
    if (!object.ok() && !bucket.list(kShardsPrefix, [](Bytes, uint64_t) {}).ok())
      return Error{object.error()};
    Result<History> read = object.ok() ? missing(id.name()) : Error{object.error()};
    if (object.ok() && *object) read = decode_history(id, **object);
    history.is_readable = read.ok();
    if (read.ok()) {
      static_cast<History&>(history) = std::move(*read);
      return Ok{};
    }
    if (history.problem.empty()) history.problem = read.error();
  }
  return Ok{};
}

// Bases are listed first, because the manifest of their history exists before them (L3).
Status list_histories(Bucket& bucket, Catalog& catalog) {
  const auto add_base = [&](Bytes name, uint64_t) {
    if (const auto id = BaseId::parse(name)) catalog.histories[id->history].bases.insert(*id);
  };
  const auto add_version = [&](Bytes name, uint64_t) {
    if (const auto id = VersionId::parse(name))
      catalog.histories[id->history].versions.insert(id->number);
  };
  RETURN_IF_ERROR(bucket.list(kBasesPrefix, add_base));
  RETURN_IF_ERROR(bucket.list(kHistoriesPrefix, add_version));
  // The newest histories are read first, since only their manifests are still being replaced.
  for (auto at = catalog.histories.rbegin(); at != catalog.histories.rend(); ++at) {
    at->second.name = at->first;
    RETURN_IF_ERROR(read_newest_version(bucket, at->second));
  }
  return Ok{};
}

}  // namespace

bool ListedHistory::descends_from(const History& other) const {
  return std::ranges::count(ancestors, other.name) > 0;
}

const BaseId* ListedHistory::base_at(int64_t time_ms) const {
  const auto found = std::find_if(bases.rbegin(), bases.rend(),
                                  [&](const BaseId& id) { return id.time_ms <= time_ms; });
  return found == bases.rend() ? nullptr : &*found;
}

const BaseId* ListedHistory::base_before(const Flush& flush) const {
  const auto found = std::find_if(bases.rbegin(), bases.rend(),
                                  [&](const BaseId& id) { return id.number <= flush.base; });
  return found == bases.rend() ? nullptr : &*found;
}

Result<Catalog> Catalog::read(Bucket& bucket) {
  Catalog catalog;
  const auto is_sound = [](const auto& entry) { return entry.second.problem.empty(); };
  for (int attempt = 0; attempt < kCatalogAttempts; attempt++) {
    catalog = {};
    RETURN_IF_ERROR(list_histories(bucket, catalog));
    if (std::ranges::all_of(catalog.histories, is_sound)) break;
  }
  // The newest base counts even if the listing lacks it, so that its loss is an error.
  for (auto& [name, history] : catalog.histories) {
    const bool is_being_pruned = history.bases.empty() && catalog.successor_of(history) != nullptr;
    if (history.newest_base.number != 0 && !is_being_pruned)
      history.bases.insert(history.newest_base);
  }
  return catalog;
}

const ListedHistory* Catalog::find(const std::string& name) const {
  const auto found = histories.find(name);
  return found == histories.end() ? nullptr : &found->second;
}

// If the descendant's clock is behind, its `inherited_ms` shows that it began after the last
// change.
const ListedHistory* Catalog::successor_of(const History& history) const {
  for (const auto& [name, other] : histories) {
    const bool was_over = history.changed_ms <= std::max(other.since_ms, other.inherited_ms) ||
                          history.end_reason == EndReason::kDemoted;
    if (was_over && other.is_restorable() && other.descends_from(history)) return &other;
  }
  return nullptr;
}

bool Catalog::has_given_way(const History& history) const {
  return history.end_reason == EndReason::kDemoted && successor_of(history) == nullptr;
}

// A guest that took over knows nothing of the changes that the owner could not send. So the owner's
// return decides, if there is one.
int64_t Catalog::end_ms_of(const History& history) const {
  const ListedHistory* const successor = successor_of(history);
  if (successor == nullptr || successor->parent != history.name) return history.until_ms;
  const ListedHistory* witness = successor;
  for (const auto& [name, other] : histories) {
    if (witness->is_takeover && !other.is_takeover && other.parent == history.name)
      witness = &other;
  }
  return std::max(history.until_ms, witness->leaves_ms - 1);
}

Result<Catalogs> read_catalogs(Bucket& bucket) {
  std::set<std::string> shards = {""};
  const Status listed = bucket.list(kShardsPrefix, [&](Bytes name, uint64_t) {
    if (const Bytes id = name.substr(name.find('/') + 1); is_shard_id(id)) shards.emplace(id);
  });
  RETURN_IF_ERROR(listed);
  Catalogs catalogs;
  for (const std::string& shard : shards) {
    ShardBucket its_bucket(bucket, shard);
    Result<Catalog> catalog = Catalog::read(its_bucket);
    RETURN_IF_ERROR(catalog);
    if (!catalog->histories.empty()) catalogs[shard] = std::move(*catalog);
  }
  return catalogs;
}

std::vector<PieceRun> stream_after(const Base& base, const History& history) {
  std::vector<PieceRun> runs = base.borrowed_stream;
  runs.push_back({.first = {{history.name, Series::Kind::kStream}, base.next_stream_piece},
                  .count = beyond(history.stream_pieces + 1, base.next_stream_piece)});
  return runs;
}

Result<Base> read_base(Bucket& bucket, const BaseId& id) {
  auto object = bucket.get(id.name());
  RETURN_IF_ERROR(object);
  return *object ? decode_base(id.name(), **object) : missing(id.name());
}

Result<ListedPieces> ListedPieces::read(Bucket& bucket) {
  ListedPieces pieces;
  RETURN_IF_ERROR(pieces.add(bucket, kDataPrefix));
  return pieces;
}

Status ListedPieces::add(Bucket& bucket, const std::string& directory) {
  constexpr uint64_t kLargeBytes = 1 << 20;
  return bucket.list(directory, [&](Bytes name, uint64_t size) {
    const std::optional<PieceId> id = PieceId::parse(name);
    if (!id || size == 0) return;
    all.add(PieceRun{*id, 1});
    if (size > kLargeBytes) large.add(PieceRun{*id, 1});
    bytes[id->series.history] += size;
  });
}

std::optional<PieceId> ListedPieces::first_missing(const Base& base, const History& history) const {
  for (const auto& [name, file] : base.files) {
    if (std::optional<PieceId> id = all.first_missing(file.runs)) return id;
  }
  return all.first_missing(stream_after(base, history));
}

}  // namespace cobnut::archive
