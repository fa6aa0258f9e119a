// What an archive holds: its histories, their bases, and which history succeeds which.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "archive/bucket.h"
#include "archive/format/objects.h"
#include "archive/piece_set.h"

namespace cobnut::archive {

struct ListedHistory : History {
  std::set<uint64_t> versions;
  std::set<BaseId> bases;
  bool is_readable = false;  // else only its name and these fields are known
  std::string problem;       // why its newest version is not the one that was read

  bool is_restorable() const { return is_readable && !bases.empty(); }
  bool has_had_base() const { return !bases.empty() || newest_base.number != 0; }
  int64_t oldest_ms() const { return bases.begin()->time_ms; }  // REQUIRES: is_restorable()
  bool descends_from(const History& other) const;
  // The newest base that is not later than this time, or before this flush. nullptr: there is none.
  const BaseId* base_at(int64_t time_ms) const;
  const BaseId* base_before(const Flush& flush) const;
};

struct Catalog {
  static Result<Catalog> read(Bucket& bucket);

  const ListedHistory* find(const std::string& name) const;
  // The first restorable descendant that has replaced it (L5). nullptr: there is none.
  const ListedHistory* successor_of(const History& history) const;
  // The end of its span. A successor may know that nothing has changed for longer.
  int64_t end_ms_of(const History& history) const;

  std::map<std::string, ListedHistory> histories;  // so the oldest is first
};

// The catalogs of all shards by their ids. That of a server outside a cluster has the empty id.
Result<std::map<std::string, Catalog>> read_catalogs(Bucket& bucket);

Result<Base> read_base(Bucket& bucket, const BaseId& id);

struct ListedPieces {
  static Result<ListedPieces> read(Bucket& bucket);

  // A piece that is missing for the span from `base` to the end of its history.
  std::optional<PieceId> first_missing(const Base& base, const History& history) const;

  PieceSet all;
  std::map<std::string, uint64_t> bytes;  // by history
};

}  // namespace cobnut::archive
