#include "archive/reader/choice.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>

#include "archive/format/times.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::archive {
namespace {

using Candidates = std::vector<const ListedHistory*>;

// ---- histories

// Keeps the candidates that fit, unless none does.
template <typename Fits>
void prefer(Candidates& candidates, Fits fits) {
  Candidates fitting;
  std::ranges::copy_if(candidates, std::back_inserter(fitting),
                       [&](auto* each) { return fits(*each); });
  if (!fitting.empty()) candidates = fitting;
}

// Returns whether an operator has chosen `later` over `earlier`, either by restoring older data or
// by running `later` for all of archive-keep. A server that has just come back empty shows no such
// choice.
bool outdates(const ListedHistory& later, const ListedHistory& earlier) {
  const bool has_older_data = !later.ancestors.empty() && later.ancestors.back() <= earlier.name;
  return (has_older_data && later.since_ms > earlier.until_ms) ||
         later.until_ms - earlier.until_ms > std::max(later.keep_ms, earlier.keep_ms);
}

// Returns whether the server of `own`, or one whose data it has continued, was a master beside that
// of `other`. The two are then different deployments, or a fork. A master that has stepped down has
// given way.
bool ran_beside(const Catalog& catalog, const ListedHistory& own, const ListedHistory& other) {
  if (own.end_reason == EndReason::kDemoted || other.end_reason == EndReason::kDemoted)
    return false;
  return std::ranges::any_of(catalog.histories, [&](const auto& entry) {
    const ListedHistory& each = entry.second;
    const bool is_own = &each == &own || (own.descends_from(each) && !other.descends_from(each));
    return is_own && &each != &other && each.is_readable && each.since_ms <= other.until_ms &&
           other.since_ms <= each.until_ms;
  });
}

// Times never decide between such histories, until one has outlasted the other by archive-keep.
bool are_rivals(const Catalog& catalog, const ListedHistory& a, const ListedHistory& b,
                int64_t time_ms) {
  const auto has_outlasted = [&](const ListedHistory& later, const ListedHistory& earlier) {
    return std::min(time_ms, later.until_ms) - earlier.until_ms >
           std::max(later.keep_ms, earlier.keep_ms);
  };
  return &a != &b && !has_outlasted(a, b) && !has_outlasted(b, a) &&
         (ran_beside(catalog, a, b) || ran_beside(catalog, b, a));
}

Error ask_for_history(const Candidates& candidates) {
  std::string text = "several histories fit, and --list-archive shows their sizes. Choose one:";
  for (const ListedHistory* history : candidates) {
    text += "\n  --history " + history->name + "  until " + utc_text(history->until_ms) + " on " +
            printable(history->server);
    if (history->ancestors.empty() && history != candidates[0])
      text += ", which began empty or with other data";
  }
  return Error{text};
}

Error name_nearest_points(const Catalog& catalog, int64_t time_ms) {
  int64_t before_ms = 0, after_ms = kNewestMs;
  for (const auto& [name, history] : catalog.histories) {
    if (!history.is_restorable()) continue;
    if (const int64_t end_ms = catalog.end_ms_of(history); end_ms < time_ms)
      before_ms = std::max(before_ms, end_ms);
    if (history.oldest_ms() > time_ms) after_ms = std::min(after_ms, history.oldest_ms());
  }
  if (before_ms == 0 && after_ms == kNewestMs) return Error{"the archive has no complete base"};
  if (before_ms == 0)
    return Error{utc_text(time_ms) + " is before the oldest point, " + utc_text(after_ms)};
  return Error{utc_text(time_ms) + " is in a gap of the archive, after " + utc_text(before_ms) +
               (after_ms == kNewestMs ? "" : " and before " + utc_text(after_ms))};
}

// An idle master sends nothing. So the last span has no end, unless something is known to follow.
bool is_in_gap(const Catalog& catalog, const ListedHistory& history, int64_t time_ms) {
  if (time_ms == kNewestMs || time_ms <= catalog.end_ms_of(history)) return false;
  if (history.end_reason == EndReason::kBroken) return true;
  return std::ranges::any_of(catalog.histories, [&](const auto& entry) {
    const ListedHistory& other = entry.second;
    if (other.is_restorable()) return other.since_ms > time_ms;
    return other.parent == history.name && other.leaves_ms <= time_ms;
  });
}

// Returns the histories whose first base is older than they are, and covers this time (L12).
Candidates fillers_of_gap(const Catalog& catalog, int64_t time_ms) {
  Candidates fillers;
  for (const auto& [name, history] : catalog.histories) {
    if (history.is_restorable() && history.oldest_ms() <= time_ms && time_ms < history.since_ms)
      fillers.push_back(&history);
  }
  prefer(fillers, [&](const ListedHistory& each) {
    return std::ranges::none_of(fillers, [&](auto* other) { return other->descends_from(each); });
  });
  return fillers;
}

// Returns whether the owner had fallen silent by that time, a guest had taken over, and `later` is
// the owner's return. The owner may then have been alive all along, without the bucket.
bool is_absent_owner(const Catalog& catalog, const ListedHistory& later, int64_t time_ms) {
  const ListedHistory* const parent = catalog.find(later.parent);
  if (parent == nullptr || !later.is_restorable() || later.is_takeover) return false;
  if (time_ms <= parent->until_ms || later.since_ms <= time_ms) return false;
  const auto is_guest = [&](const auto& entry) {
    const ListedHistory& each = entry.second;
    return each.is_takeover && each.since_ms <= time_ms && parent->until_ms < each.until_ms &&
           !later.descends_from(each);
  };
  return !catalog.has_given_way(later) && std::ranges::any_of(catalog.histories, is_guest);
}

// Adds the returns of absent owners, each in the place of its ancestors.
Candidates with_absent_owners(const Catalog& catalog, Candidates candidates, int64_t time_ms) {
  for (const auto& [name, history] : catalog.histories) {
    const ListedHistory* const later = &history;
    if (!is_absent_owner(catalog, *later, time_ms)) continue;
    std::erase_if(candidates,
                  [&](auto* each) { return each == later || later->descends_from(*each); });
    candidates.insert(candidates.begin(), later);
  }
  return candidates;
}

// ---- the flags of --restore

// The slots of a shard at some time, and what its archive says about its life up to then.
struct ShardClaim {
  ShardSlots shard;
  SlotSet slots = {};
  int64_t since_ms = kNewestMs;
  int64_t heard_ms = 0;
  int64_t gone_ms = 0;          // By this time it had stopped, or missed three signs.
  bool loses_keys = false;      // Keys were leaving it for another shard.
  SlotSet given_slots = {};     // It had owned them before.
  SlotSet archived_slots = {};  // `slots`, without those that came after its archive's last point
};

ShardClaim claim_at(const std::string& id, const Catalog& catalog, int64_t time_ms) {
  constexpr int64_t kMigrationMs = 60'000;
  ShardClaim claim{.shard = {.id = id}};
  const ListedHistory* master = nullptr;
  for (const auto& [name, history] : catalog.histories) {
    if (!history.is_readable || history.since_ms > time_ms) continue;
    master = &history;
    claim.since_ms = std::min(claim.since_ms, history.since_ms);
    claim.heard_ms = std::max(claim.heard_ms, history.until_ms);
  }
  if (auto chosen = history_at(catalog, time_ms); chosen.ok()) master = *chosen;
  if (master == nullptr) return claim;
  const bool has_stopped = master->end_reason == EndReason::kStopped;
  claim.gone_ms = claim.heard_ms + (has_stopped ? 0 : History::kSignsMissed * master->sign_ms);
  claim.shard.slots = master->slots_at(time_ms);
  claim.shard.server = master->server;
  claim.slots = slots_in(claim.shard.slots);
  const int64_t at_ms = std::min(time_ms, master->until_ms);
  claim.archived_slots = claim.slots & slots_in(master->slots_at(at_ms));
  claim.loses_keys = std::ranges::any_of(master->moving_spans, [&](const MovingSpan& span) {
    return span.after_ms < time_ms && at_ms <= span.until_ms;
  });
  for (const SlotChange& change : master->slot_changes) {
    if (change.time_ms <= time_ms) claim.given_slots |= slots_in(change.slots) & ~claim.slots;
  }
  for (size_t i = 1; i < master->slot_changes.size(); i++)
    claim.shard.is_migrating |= std::abs(master->slot_changes[i].time_ms - at_ms) <= kMigrationMs;
  return claim;
}

// Returns whether a shard was gone by then, and its slots had passed to others. Its cluster has
// then ended, or has lost the shard, without a last word about its slots.
bool is_replaced(const ShardClaim& own, const std::vector<ShardClaim>& all, int64_t time_ms) {
  SlotSet left = own.slots;
  for (const ShardClaim& other : all) {
    if (own.gone_ms >= std::min(other.heard_ms, time_ms)) continue;
    const bool is_successor = other.since_ms > own.heard_ms;
    if (is_successor && (left & other.slots).any()) return true;
    if (other.since_ms <= own.since_ms) left &= ~other.slots;
  }
  return left.none();
}

std::vector<ShardClaim> claims_at(const Catalogs& catalogs, int64_t time_ms) {
  std::vector<ShardClaim> claims;
  for (const auto& [id, catalog] : catalogs) {
    if (!id.empty()) claims.push_back(claim_at(id, catalog, time_ms));
  }
  return claims;
}

Status read_until(const Catalogs& catalogs, Bytes until, int64_t now_ms, Choice& choice) {
  if (until.empty()) return Ok{};
  if (!until.starts_with(kBeforeFlush)) {
    if (const std::optional<int64_t> time_ms = parse_until(until, now_ms)) {
      choice.time_ms = *time_ms;
      return Ok{};
    }
    return wrong_until(until);
  }
  for (const auto& [shard, catalog] : catalogs) {
    for (const auto& [name, history] : catalog.histories) {
      for (const Flush& flush : history.flushes) {
        if (history.point_before(flush) != until) continue;
        choice = {shard, &history, history.base_before(flush), flush.time_ms, flush.record};
        return Ok{};
      }
    }
  }
  return Error{"--until " + printable(until) + ": the archive lists no such flush"};
}

// During a migration two shards may both list some slots, since each goes by its own clock.
// Otherwise such shards belong to two clusters.
Status check_one_cluster(const std::vector<ShardSlots>& shards) {
  SlotSet once, twice, settled;
  bool overlaps = false;
  for (const ShardSlots& shard : shards) {
    const SlotSet slots = slots_in(shard.slots);
    twice |= once & slots;
    once |= slots;
    if (shard.is_migrating) continue;
    overlaps |= (settled & slots).any();
    settled |= slots;
  }
  if (!overlaps && twice.count() <= kSlots / 2) return Ok{};
  std::string text = "several clusters have written to this archive. Choose a shard by its id:";
  for (const ShardSlots& shard : shards) {
    if (shard.slots.empty()) continue;
    text += "\n  --shard " + shard.id + "  slots " + shard.slots + " on " + printable(shard.server);
  }
  return Error{text};
}

Result<std::string> choose_shard(const Catalogs& catalogs, const Wish& wish, int64_t time_ms) {
  for (const auto& [shard, catalog] : catalogs) {
    if (wish.shard.empty() && catalog.find(wish.history) != nullptr) return shard;
  }
  if (catalogs.contains(wish.shard)) return wish.shard;
  if (const Status whole = check_all_slots(catalogs); !whole.ok())
    return Error{whole.error() + ". So --shard needs an id"};
  if (wish.shard.empty() && catalogs.size() == 1) return catalogs.begin()->first;
  const std::vector<ShardSlots> shards = shards_at(catalogs, time_ms);
  if (shards.empty()) return Error{"--shard: this is not the archive of a cluster"};
  RETURN_IF_ERROR(check_one_cluster(shards));
  std::string text = wish.shard.empty() ? "this is the archive of a cluster. Choose a shard:"
                                        : "there was no such shard at that time. Choose one:";
  for (size_t i = 0; i < shards.size(); i++) {
    const ShardSlots& shard = shards[i];
    if (shard.slots.empty()) {
      text += "\n  --shard " + shard.id + "  no slots";
      continue;
    }
    if (parse_uint(wish.shard) == i) return shard.id;
    text += formatted("\n  --shard {}  slots {}", i, shard.slots);
  }
  return Error{text};
}

// A client flushes the shards of a cluster one after another. Returns this shard's part of the
// flush that another shard saw at `time_ms`, or nullptr if this shard was not flushed by then.
const Flush* same_flush_in(const History& history, int64_t time_ms) {
  constexpr int64_t kApartMostMs = 60'000;
  const auto distance = [&](const Flush& flush) { return std::abs(flush.time_ms - time_ms); };
  const auto nearest = std::ranges::min_element(history.flushes, {}, distance);
  const bool is_same = nearest != history.flushes.end() && distance(*nearest) <= kApartMostMs;
  return is_same && nearest->time_ms <= time_ms ? &*nearest : nullptr;
}

// For a time before the history's oldest point, it returns the ancestor that held its data then.
Result<const ListedHistory*> history_named(const Catalog& catalog, const std::string& name,
                                           int64_t time_ms) {
  const ListedHistory* history = catalog.find(name);
  if (history == nullptr)
    return Error{"the archive has no history " + printable(name) + ": see --list-archive"};
  if (!history->is_readable) return Error{history->problem};
  while (time_ms < history->since_ms && history->base_at(time_ms) == nullptr) {
    const ListedHistory* const parent = catalog.find(history->parent);
    if (parent == nullptr || !parent->is_restorable() || parent->since_ms >= history->since_ms)
      break;
    if (time_ms > parent->until_ms && time_ms >= history->leaves_ms) break;
    history = parent;
  }
  return history;
}

}  // namespace

Result<const ListedHistory*> history_at(const Catalog& catalog, int64_t time_ms) {
  Candidates candidates;
  for (const auto& [name, history] : catalog.histories) {
    const ListedHistory* const successor = catalog.successor_of(history);
    if (!history.has_had_base()) continue;
    if (successor != nullptr && successor->since_ms <= time_ms) continue;
    if (!history.is_readable && began_ms_of(name) <= time_ms) return Error{history.problem};
    if (history.is_readable && history.since_ms <= time_ms) candidates.push_back(&history);
  }
  const Candidates all = candidates;
  prefer(candidates, [&](const History& each) { return time_ms <= each.changed_ms; });
  prefer(candidates, [&](const History& each) {
    return !catalog.has_given_way(each) || time_ms <= each.until_ms;
  });
  prefer(candidates, [&](const ListedHistory& each) {
    return std::ranges::none_of(candidates, [&](auto* other) { return outdates(*other, each); });
  });
  for (const ListedHistory* other : all) {
    if (candidates.size() == 1 && are_rivals(catalog, *candidates[0], *other, time_ms))
      return ask_for_history(with_absent_owners(catalog, all, time_ms));
  }
  if (candidates.empty() || (candidates.size() == 1 && is_in_gap(catalog, *candidates[0], time_ms)))
    candidates = fillers_of_gap(catalog, time_ms);
  if (candidates.empty()) return name_nearest_points(catalog, time_ms);
  const Candidates lines = with_absent_owners(catalog, candidates, time_ms);
  if (candidates.size() > 1 || lines.size() > 1) return ask_for_history(lines);
  return candidates[0];
}

// A shard keeps its number even if the time lies in a gap of its archive, so that no other shard is
// restored in its place.
std::vector<ShardSlots> shards_at(const Catalogs& catalogs, int64_t time_ms) {
  const std::vector<ShardClaim> claims = claims_at(catalogs, time_ms);
  std::vector<ShardSlots> shards;
  for (const ShardClaim& claim : claims) {
    shards.push_back(claim.shard);
    if (is_replaced(claim, claims, time_ms)) shards.back().slots.clear();
  }
  std::ranges::sort(shards, {}, [](const ShardSlots& shard) {
    return std::tuple(shard.slots.empty(), strtoul(shard.slots.c_str(), nullptr, 10), shard.id);
  });
  return shards;
}

Status check_all_slots(const Catalogs& catalogs) {
  SlotSet slots;
  for (const auto& [shard, catalog] : catalogs) {
    for (const auto& [name, history] : catalog.histories) {
      for (const SlotChange& change : history.slot_changes) slots |= slots_in(change.slots);
    }
  }
  if (slots.none() || slots.all()) return Ok{};
  return Error{
      std::to_string(kSlots - slots.count()) +
      " slots are in no shard: a master has not archived yet, or its object in shards/ is missing"};
}

Status check_no_moving_keys(const Catalogs& catalogs, int64_t time_ms) {
  const std::vector<ShardClaim> claims = claims_at(catalogs, time_ms);
  SlotSet given, owned;
  for (const ShardClaim& claim : claims) {
    given |= claim.given_slots;
    if (is_replaced(claim, claims, time_ms)) continue;
    owned |= claim.archived_slots;
    if (claim.loses_keys) {
      return Error{"keys were moving out of the shard " + claim.shard.id +
                   " at that time, so some may be in no shard"};
    }
  }
  const size_t lost = (given & ~owned).count();
  if (lost == 0) return Ok{};
  return Error{formatted(
      "{} slots had left their shard at that time, and no other has archived their keys", lost)};
}

Result<std::vector<std::string>> all_shards(const Catalogs& catalogs, const std::string& until,
                                            int64_t now_ms) {
  Choice choice;
  RETURN_IF_ERROR(read_until(catalogs, until, now_ms, choice));
  const std::vector<ShardSlots> shards = shards_at(catalogs, choice.time_ms);
  if (shards.empty() || catalogs.contains("")) return std::vector<std::string>(1);
  RETURN_IF_ERROR(check_all_slots(catalogs));
  RETURN_IF_ERROR(check_one_cluster(shards));
  std::vector<std::string> ids;
  SlotSet slots;
  for (const ShardSlots& shard : shards) {
    if (!shard.slots.empty()) ids.push_back(shard.id);
    slots |= slots_in(shard.slots);
  }
  if (slots.all()) return ids;
  return Error{std::to_string(kSlots - slots.count()) +
               " slots are in no shard at that time. Choose another time, or one --shard"};
}

// --until may name a flush of one shard while --shard names another. That other shard then stops
// before its own part of the flush, if that came earlier, and else a millisecond before the flush.
Result<Choice> choose(const Catalogs& catalogs, const Wish& wish, int64_t now_ms) {
  Choice choice;
  RETURN_IF_ERROR(read_until(catalogs, wish.until, now_ms, choice));
  if (catalogs.empty()) return Error{"the archive is empty"};
  Result<std::string> shard = choice.before && wish.shard.empty()
                                  ? choice.shard
                                  : choose_shard(catalogs, wish, choice.time_ms);
  RETURN_IF_ERROR(shard);
  if (choice.before && *shard == choice.shard) {
    if (wish.history.empty() || wish.history == choice.history->name) return choice;
    return Error{"that flush belongs to the history " + choice.history->name};
  }
  const int64_t time_ms = choice.time_ms - (choice.before ? 1 : 0);
  const Catalog& catalog = catalogs.at(*shard);
  auto history = wish.history.empty() ? history_at(catalog, time_ms)
                                      : history_named(catalog, wish.history, time_ms);
  RETURN_IF_ERROR(history);
  const Flush* const own = choice.before ? same_flush_in(**history, choice.time_ms) : nullptr;
  if (own != nullptr)
    return Choice{*shard, *history, (*history)->base_before(*own), own->time_ms, own->record};
  return Choice{*shard,  *history,     (*history)->base_at(time_ms),
                time_ms, std::nullopt, catalog.end_ms_of(**history)};
}

}  // namespace cobnut::archive
