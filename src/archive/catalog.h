// A Catalog tells what an archive holds: its histories, their bases, and which history succeeds
// which. The writer, the pruner and a restore all read the bucket through it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "archive/bucket.h"
#include "archive/format/objects.h"
#include "archive/piece_set.h"

namespace cobnut::archive {

// The newest readable manifest of a history, with the objects that a listing has found for it.
struct ListedHistory : History {
  std::set<uint64_t> versions;  // The bucket has manifests with these numbers.
  std::set<BaseId> bases;
  // If no manifest could be read, `name` is the only field of History that is set.
  bool is_readable = false;
  std::string problem;  // It says why the newest manifest could not be read, or it is empty.

  bool is_restorable() const { return is_readable && !bases.empty(); }
  bool has_had_base() const { return !bases.empty() || newest_base.number != 0; }
  // Returns the time of the oldest point that can be restored. REQUIRES: is_restorable()
  int64_t oldest_ms() const { return bases.begin()->time_ms; }
  bool descends_from(const History& other) const;
  // Returns the newest base that is not later than this time, or nullptr.
  const BaseId* base_at(int64_t time_ms) const;
  // Returns the newest base that precedes this flush, or nullptr.
  const BaseId* base_before(const Flush& flush) const;
};

struct Catalog {
  static Result<Catalog> read(Bucket& bucket);

  const ListedHistory* find(const std::string& name) const;
  // Returns the first restorable descendant that has replaced this history, or nullptr. A
  // descendant replaces it only if it has made no later change, or if its master has stepped down
  // (L5).
  const ListedHistory* successor_of(const History& history) const;
  // Returns whether its master has stepped down, and no history continues its data.
  bool has_given_way(const History& history) const;
  // Returns the last time that this history can restore. That may be later than its manifest says,
  // because the successor knows for how long nothing had changed.
  int64_t end_ms_of(const History& history) const;

  std::map<std::string, ListedHistory> histories;  // The names sort by time.
};

// The catalog of each shard, by its id. A server outside of a cluster has the empty id.
using Catalogs = std::map<std::string, Catalog>;
Result<Catalogs> read_catalogs(Bucket& bucket);

Result<Base> read_base(Bucket& bucket, const BaseId& id);
// Returns the pieces that follow the base's files, as far as the manifest counts them. The last run
// is the history's own, and may be empty.
std::vector<PieceRun> stream_after(const Base& base, const History& history);

// The pieces that a listing of the bucket has found. An empty object counts as a missing one.
struct ListedPieces {
  static Result<ListedPieces> read(Bucket& bucket);
  Status add(Bucket& bucket, const std::string& directory);  // Adds those in one directory.

  // Returns a piece that the bucket lacks, and that a restore from `base` to the end of the history
  // would need.
  std::optional<PieceId> first_missing(const Base& base, const History& history) const;

  PieceSet all;
  PieceSet large;                         // These have more than 1 MiB.
  std::map<std::string, uint64_t> bytes;  // It has the size of each history's pieces, by its name.
};

}  // namespace cobnut::archive
