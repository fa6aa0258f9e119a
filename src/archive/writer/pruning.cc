#include "archive/writer/pruning.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "archive/catalog.h"
#include "archive/format/manifest_text.h"
#include "archive/format/times.h"
#include "base/assert.h"
#include "base/log.h"
#include "config/durations.h"

namespace cobnut::archive {
namespace {

// One pass deletes bases first, and collects the pieces that the other bases need.
struct PruningPass {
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
    needed.add(base);
    needed.add_from({{history, Series::Kind::kStream}, base.next_stream_piece});
    needed.add_from({{history, Series::Kind::kBase}, base.next_base_piece});
  }

  bool was_taken_over(const ListedHistory& history) const {
    return std::ranges::any_of(catalog.histories, [&](const auto& entry) {
      return entry.second.is_takeover && entry.second.descends_from(history);
    });
  }

  // A history stays for the longest archive-keep of this server, its writer and its descendants'
  // writers (L11). Only an operator's order lets ours alone count for our ancestors, and not for
  // those before a takeover: their master may have lost only the bucket.
  int64_t keep_ms_of(const ListedHistory& history) const {
    if (history.name == own) return keep_ms;
    const bool is_ordered = retention.is_forced && catalog.successor_of(history) != nullptr &&
                            catalog.find(own)->descends_from(history) && !was_taken_over(history);
    int64_t longest_ms = std::max(keep_ms, is_ordered ? 0 : history.keep_ms);
    for (const auto& [name, other] : catalog.histories) {
      if (name != own && other.descends_from(history) && catalog.successor_of(other) == nullptr)
        longest_ms = std::max(longest_ms, other.keep_ms);
    }
    return longest_ms;
  }

  const BaseId& oldest_base_to_keep(const ListedHistory& history) const {
    const BaseId* const base = history.base_at(now_ms - keep_ms_of(history));
    return base != nullptr && history.is_readable ? *base : *history.bases.begin();
  }

  // Deletes the bases and manifests of this history that have expired, and notes which pieces it
  // still needs. A base that the bucket will not delete stays whole, with all that follows it.
  Status trim(const ListedHistory& history) {
    ASSERT(is_history_name(history.name));  // Foreign objects are never deleted (L7).
    const bool goes = history.name != own && has_expired(history);
    auto first_kept = history.bases.end();
    if (!goes && !history.bases.empty()) {
      first_kept = history.bases.find(oldest_base_to_keep(history));
      ASSERT(first_kept != history.bases.end());  // Only an expired history loses all bases (L6).
    }
    auto base = history.bases.begin();
    while (base != first_kept && remove(base->name())) deleted_bases.push_back(*base++);
    if (base != history.bases.begin()) log_loss(history, base);
    if (goes && base == history.bases.end()) {
      for (const uint64_t number : history.versions) remove(VersionId{history.name, number}.name());
      return Ok{};
    }
    drop_old_versions(history);
    return keep_pieces(history, base);
  }

  static void log_loss(const ListedHistory& history, std::set<BaseId>::const_iterator oldest) {
    const int64_t before_ms =
        oldest != history.bases.end() ? oldest->time_ms : history.until_ms + 1;
    log::info("archive", "the points of the history {} before {} have expired, and are deleted",
              history.name, utc_text(before_ms));
  }

  // All versions stay while the newest cannot be read. A bucket with a retention lock refuses to
  // delete young ones, and a later pass gets them.
  void drop_old_versions(const ListedHistory& history) {
    if (!history.problem.empty()) return;
    for (const uint64_t number : history.versions) {
      const bool is_old = *history.versions.rbegin() - number >= History::kVersionsKept;
      if (!is_old || !bucket.remove(VersionId{history.name, number}.name()).ok()) return;
    }
  }

  // A base that is missing or damaged needs no pieces, so the next base decides. Without any
  // readable base, all of the history's own pieces stay. The base after a borrowed one may use
  // other pieces of the parent, so both count.
  Status keep_pieces(const ListedHistory& history, std::set<BaseId>::const_iterator first_kept) {
    for (auto id = first_kept; id != history.bases.end(); ++id) {
      auto object = bucket.get(id->name());
      RETURN_IF_ERROR(object);
      Result<Base> base = decode_base(id->name(), object->value_or(""));
      if (base.ok()) {
        keep_from(history.name, *base);
        if (base->borrowed_stream.empty()) return Ok{};
      } else if (!history.is_readable) {
        return Error{base.error()};  // It may have a newer format.
      }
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

  // The bases have gone before, so no listed span ever lacks a piece. Returns the pieces that
  // stay, except for the unfinished ones.
  PieceSet remove_pieces(const PieceSet& listed, const PieceSet& unfinished) {
    PieceSet kept;
    for (const auto& [first, end] : listed.ranges()) {
      ASSERT(is_history_name(first.series.history));  // Foreign objects are never deleted (L7).
      for (PieceId id = first; id.number < end; id.number++) {
        if (!needed.contains(id)) {
          remove(id.name());
        } else if (!unfinished.contains(id)) {
          kept.add(PieceRun{id, 1});
        }
      }
    }
    return kept;
  }

  // One refusal stops no other deletion. Many in a row mean that the bucket is away.
  bool remove(const std::string& name) {
    constexpr int kRefusalsInARowMax = 10;
    if (refusals_in_a_row == kRefusalsInARowMax) return false;
    const Status removed = bucket.remove(name);
    refusals_in_a_row = removed.ok() ? 0 : refusals_in_a_row + 1;
    if (!removed.ok() && refusal.empty()) refusal = removed.error();
    return removed.ok();
  }

  Bucket& bucket;
  const Catalog& catalog;
  const std::string& own;
  const Retention& retention;
  int64_t now_ms = retention.now_ms, keep_ms = retention.keep_ms;
  PieceSet needed = {};
  std::vector<BaseId> deleted_bases = {};
  std::string refusal = {};  // This is the first error of a deletion.
  int refusals_in_a_row = 0;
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
  Pruned checked{.own_damage = lost ? missing(lost->name()).message : ""};
  checked.of_newest_point.add(*base);
  checked.of_newest_point.add_from(
      {{history->name, Series::Kind::kStream}, base->next_stream_piece});
  checked.unfinished.add_from({{history->name, Series::Kind::kStream}, history->stream_pieces + 1});
  checked.unfinished.add_from({{history->name, Series::Kind::kBase}, base->next_base_piece});
  return checked;
}

// Returns the server of the newest history that is no ancestor of `own`, and either began after its
// last change or has run beside it lately. The result is empty if there is no such history.
std::string find_other_master(const Catalog& catalog, const ListedHistory& own) {
  std::string server;
  for (const auto& [name, other] : catalog.histories) {
    if (name == own.name || !other.is_restorable() || own.descends_from(other)) continue;
    const int64_t lately_ms = own.until_ms - History::kSignsMissed * other.sign_ms;
    const bool runs_beside =
        other.end_reason == EndReason::kOpen && other.until_ms >= std::max(lately_ms, own.since_ms);
    if (other.since_ms >= own.changed_ms || runs_beside) server = other.server;
  }
  return server;
}

}  // namespace

Result<Pruned> prune(Bucket& bucket, const std::string& own, const Retention& retention) {
  Result<Catalog> catalog = Catalog::read(bucket);
  RETURN_IF_ERROR(catalog);
  Result<ListedPieces> pieces = ListedPieces::read(bucket);
  RETURN_IF_ERROR(pieces);
  Result<Pruned> pruned = check_newest_point(bucket, catalog->find(own), *pieces);
  if (!pruned.ok() || !pruned->own_damage.empty()) return pruned;

  PruningPass pass{bucket, *catalog, own, retention};
  RETURN_IF_ERROR(pass.add_newcomers());
  for (const auto& [name, history] : catalog->histories) {
    RETURN_IF_ERROR(pass.trim(history));
  }
  pruned->complete = pass.remove_pieces(pieces->all, pruned->unfinished);
  pruned->refusal = pass.refusal;
  pruned->other_master = find_other_master(*catalog, *catalog->find(own));
  for (const BaseId& id : pass.deleted_bases) catalog->histories[id.history].bases.erase(id);
  pruned->catalog = std::move(*catalog);
  return pruned;
}

}  // namespace cobnut::archive
