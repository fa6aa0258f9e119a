#include "archive/writer/pruning.h"

#include <algorithm>
#include <set>
#include <vector>

#include "archive/catalog.h"
#include "archive/format/manifest_text.h"
#include "base/assert.h"
#include "config/durations.h"

namespace cobnut::archive {
namespace {

// Collects what one pass deletes and what it must keep, before anything is deleted.
struct PrunePlan {
  // Returns whether the whole history can go. If it has neither a base nor a successor, it stays
  // for at least a day, since its master may still be sending the first base.
  bool has_expired(const ListedHistory& history) const {
    if (!history.is_readable) return false;
    const ListedHistory* const successor = catalog.successor_of(history);
    if (!history.has_had_base()) {
      const int64_t patience_ms = std::max({keep_ms, history.keep_ms, kDayMs});
      return successor != nullptr || now_ms - history.until_ms > patience_ms;
    }
    if (successor == nullptr) return false;
    return now_ms - std::max(successor->since_ms, history.until_ms) > keep_ms_of(history);
  }

  // Keeps the pieces of this base, and all that the history has sent or will send after it (L6).
  void keep_from(const std::string& history, const Base& base) {
    needed.add(base.files);
    needed.add_from({{history, Series::Kind::kStream}, base.next_stream_piece});
    needed.add_from({{history, Series::Kind::kBase}, base.next_base_piece});
  }

  // Another master's history stays for the longer of its archive-keep and ours. Ours alone counts
  // for our own history, and for its ancestors that have ended and have a successor.
  int64_t keep_ms_of(const ListedHistory& history) const {
    const bool is_over = history.end_reason != EndReason::kOpen && catalog.successor_of(history) &&
                         catalog.find(own)->descends_from(history);
    return history.name == own || is_over ? keep_ms : std::max(keep_ms, history.keep_ms);
  }

  const BaseId& oldest_base_to_keep(const ListedHistory& history) const {
    const BaseId* const base = history.base_at(now_ms - keep_ms_of(history));
    return base != nullptr && history.is_readable ? *base : *history.bases.begin();
  }

  // Notes which manifests of this history go, and which pieces it still needs.
  Status add(const ListedHistory& history) {
    ASSERT(is_history_name(history.name));  // Foreign objects are never deleted (L7).
    if (history.name != own && has_expired(history)) {
      drop_history(history);
      return Ok{};
    }
    const auto first_kept = history.bases.empty()
                                ? history.bases.end()
                                : history.bases.find(oldest_base_to_keep(history));
    // Only a history that has expired loses its newest base (L6).
    ASSERT(history.bases.empty() || first_kept != history.bases.end());
    for (auto id = history.bases.begin(); id != first_kept; ++id) manifests.push_back(id->name());
    drop_old_versions(history);
    return keep_pieces(history, first_kept);
  }

  void drop_history(const ListedHistory& history) {
    for (const BaseId& id : history.bases) manifests.push_back(id.name());
    for (const uint64_t number : history.versions)
      manifests.push_back(VersionId{history.name, number}.name());
  }

  // All versions stay while the newest cannot be read.
  void drop_old_versions(const ListedHistory& history) {
    if (!history.problem.empty()) return;
    for (const uint64_t number : history.versions) {
      const bool is_old = *history.versions.rbegin() - number >= History::kVersionsKept;
      if (is_old) manifests.push_back(VersionId{history.name, number}.name());
    }
  }

  // A base that is missing or damaged needs no pieces, so the next base decides. Without any
  // readable base, all of the history's own pieces stay.
  Status keep_pieces(const ListedHistory& history, std::set<BaseId>::const_iterator first_kept) {
    for (auto id = first_kept; id != history.bases.end(); ++id) {
      auto object = bucket.get(id->name());
      RETURN_IF_ERROR(object);
      Result<Base> base = decode_base(id->name(), object->value_or(""));
      if (base.ok()) {
        keep_from(history.name, *base);
        return Ok{};
      }
      if (!history.is_readable) return Error{base.error()};  // It may have a newer format.
    }
    keep_from(history.name, {});
    return Ok{};
  }

  // A history may have begun after the catalog was read, and before the pieces were listed. Its
  // manifest precedes its pieces (L3), so a second listing of the manifests finds it.
  Status add_newcomers() {
    return bucket.list(kHistoriesPrefix, [&](Bytes name, uint64_t) {
      const std::optional<VersionId> id = VersionId::parse(name);
      if (id && catalog.find(id->history) == nullptr) keep_from(id->history, {});
    });
  }

  // Manifests go first, so that no listed span ever lacks a piece.
  Status remove_the_rest(const PieceSet& listed) {
    for (const std::string& name : manifests) {
      RETURN_IF_ERROR(bucket.remove(name));
    }
    for (const auto& [first, end] : listed.ranges()) {
      ASSERT(is_history_name(first.series.history));  // Foreign objects are never deleted (L7).
      for (PieceId id = first; id.number < end; id.number++) {
        if (needed.contains(id)) continue;
        RETURN_IF_ERROR(bucket.remove(id.name()));
      }
    }
    return Ok{};
  }

  Bucket& bucket;
  const Catalog& catalog;
  const std::string& own;
  int64_t now_ms, keep_ms;
  std::vector<std::string> manifests = {};  // These bases and manifests are deleted, in this order.
  PieceSet needed = {};
};

// Checks that the bucket has all objects of the history's newest point. A lifecycle rule or an
// operator may have deleted some.
Result<Pruned> check_newest_point(Bucket& bucket, const ListedHistory* history,
                                  const ListedPieces& pieces) {
  if (history == nullptr || history->versions.empty() || history->bases.empty())
    return Pruned{"the bucket has lost its manifests"};
  if (!history->is_readable) return Error{history->problem};
  const std::string name = history->bases.rbegin()->name();
  auto object = bucket.get(name);
  RETURN_IF_ERROR(object);
  Result<Base> base = *object ? decode_base(name, **object) : missing(name);
  if (!base.ok()) return Pruned{base.error()};
  const std::optional<PieceId> lost = pieces.first_missing(*base, *history);
  return Pruned{lost ? missing(lost->name()).message : ""};
}

// Returns the server of the newest history that began after the last change of `own`, and is none
// of its ancestors. The result is empty if there is no such history.
std::string find_other_master(const Catalog& catalog, const ListedHistory& own) {
  std::string server;
  for (const auto& [name, other] : catalog.histories) {
    if (name == own.name || !other.is_restorable() || own.descends_from(other)) continue;
    if (other.since_ms >= own.changed_ms) server = other.server;
  }
  return server;
}

}  // namespace

Result<Pruned> prune(Bucket& bucket, const std::string& own, int64_t now_ms, int64_t keep_ms) {
  Result<Catalog> catalog = Catalog::read(bucket);
  RETURN_IF_ERROR(catalog);
  Result<ListedPieces> pieces = ListedPieces::read(bucket);
  RETURN_IF_ERROR(pieces);
  Result<Pruned> checked = check_newest_point(bucket, catalog->find(own), *pieces);
  RETURN_IF_ERROR(checked);
  if (!checked->own_damage.empty()) return checked;

  PrunePlan plan{bucket, *catalog, own, now_ms, keep_ms};
  RETURN_IF_ERROR(plan.add_newcomers());
  for (const auto& [name, history] : catalog->histories) {
    RETURN_IF_ERROR(plan.add(history));
  }
  RETURN_IF_ERROR(plan.remove_the_rest(pieces->all));
  return Pruned{.other_master = find_other_master(*catalog, *catalog->find(own))};
}

}  // namespace cobnut::archive
