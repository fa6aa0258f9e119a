#include "store/attempts/attempt_keeper.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "base/sha1.h"
#include "base/text.h"

namespace cobnut::store {
namespace {

using AttemptOutcome = MapAttempts::Outcome;

constexpr int64_t kLookAtTableMs = 5000;  // between two looks at a table that cannot be used
constexpr size_t kOwnerDigits = 16;

// The name of the map's rows. It is printable, and has at most 255 bytes.
std::string name_of_rows(const MapWriter& map) {
  constexpr size_t kShownBytesMax = 200;
  const std::string& name = map.session.fence_name();
  const std::string shown = printable(name).substr(0, kShownBytesMax);
  return shown == name ? shown : shown + " " + hex_digits(sha1(name));
}

void note_table_flaw(MapWriter& map, const std::string& flaw) {
  map.table.state = flaw.empty() ? WritersTableState::kUsable : WritersTableState::kUnusable;
  map.session.attempt_log.has_table = flaw.empty();
  map.table.looked_ms = monotonic_clock_ms();
  map.context.health.set_writers_flaw(flaw);
  if (!flaw.empty()) map.session.attempts.note_unusable_table();
}

// A failure that leaves the session open says that the table is locked.
void note_table_failure(MapWriter& map, const StoreFailure& failure) {
  if (failure.ends_session()) return map.session.fail(failure);
  map.context.health.note_error(failure.cause);
  map.paused_until_ms = monotonic_clock_ms() + kWriterSleepMs;
}

// Names each key, so that an operator can check its row.
void log_doubt(const MapWriter& map, std::span<const SentStep> steps) {
  constexpr size_t kKeysInLine = 20;
  std::vector<std::string> lines;
  size_t keys = 0;
  for (const SentStep& sent : steps) {
    if (sent.map != &map) continue;
    if (keys++ % kKeysInLine == 0) lines.emplace_back();
    lines.back() += " '" + log::user_data(sent.key, kKeyShownInLog) + "'";
  }
  for (const std::string& line : lines) {
    log::warning("store",
                 "map '%s' cannot learn from cobnut_writers whether these keys were stored, so it "
                 "sends them again:%s",
                 printable(map.store.name).c_str(), line.c_str());
  }
}

}  // namespace

// ---- The table

// A map adopts its rows only when it has something to send. So an idle server writes nothing, and
// can load from a database that is read-only.
void AttemptKeeper::advance(MapWriter& map, uint64_t role_epoch) {
  if (!map.store.source.is_sql()) return;
  MapAttempts& attempts = map.session.attempts;
  WritersTableState& table = map.table;
  if (std::exchange(table.session_number, map.session.number()) != map.session.number()) {
    attempts.disown_rows();
    table.state = WritersTableState::kUnknown;
  }
  const int64_t now_ms = monotonic_clock_ms();
  const bool has_work =
      map.usage().keys.load() > 0 || attempts.has_outcome(AttemptOutcome::kUnknown);
  const bool is_due =
      table.state == WritersTableState::kUnknown ||
      (table.state == WritersTableState::kUsable ? has_work
                                                 : now_ms - table.looked_ms >= kLookAtTableMs);
  if (is_due && !attempts.owns_rows() && now_ms >= map.paused_until_ms)
    has_work || table.has_refused_rows ? adopt_rows(map) : look_at_table(map);
  for (size_t session = 0; session < kWriterSessions; session++)
    settle_attempt(map, session, role_epoch);
  if (records_attempts(map.store)) map.session.attempt_log.write(role_epoch);
}

bool AttemptKeeper::may_send(const MapWriter& map, size_t session) {
  const MapAttempts& attempts = map.session.attempts;
  if (!map.store.source.is_sql()) return true;
  return (attempts.owns_rows() || map.table.state == WritersTableState::kUnusable) &&
         attempts.open(session) == nullptr && !attempts.has_outcome(AttemptOutcome::kUnknown);
}

void AttemptKeeper::look_at_table(MapWriter& map) {
  std::string flaw;
  const MaybeStoreFailure failed = map.session.link().inspect_writers(&flaw);
  failed ? note_table_failure(map, *failed) : note_table_flaw(map, flaw);
}

void AttemptKeeper::adopt_rows(MapWriter& map) {
  MapAttempts& attempts = map.session.attempts;
  const std::string own_name = name_of_rows(map), name = attempts.choose_rows(own_name);
  std::string owner = random_hex(kOwnerDigits), flaw;
  std::array<std::string, kWriterSessions> ids;
  if (const MaybeStoreFailure failed =
          map.session.link().adopt(name, owner, attempt_id(owner, 0), &ids, &flaw))
    return note_table_failure(map, *failed);
  // Only an adoption shows some flaws, such as a column of the wrong type. So it is repeated.
  map.table.has_refused_rows = !flaw.empty();
  note_table_flaw(map, flaw);
  if (flaw.empty()) judge_rows(map, attempts.note_adoption(std::move(owner), ids));
  if (name != own_name) attempts.disown_rows();
}

// O25. After lost commits, the changes of this role are the newest that there are, so they go on.
void AttemptKeeper::judge_rows(MapWriter& map, MapAttempts::Finding finding) {
  using enum MapAttempts::Finding;
  const std::optional<uint64_t> inherited = map.session.take_inherited_number();
  if (finding == kLostCommits) map.context.health.note_lost_commits();
  if (finding == kLostCommits && inherited) map.session.suspect_other_writer(*inherited);
  if (finding == kOtherWriter)
    map.session.suspect_other_writer(inherited.value_or(map.session.number_at_open()));
}

// The next adoption shows what has happened to the table. If the marks fail after that too, the
// writer does without it for a while.
void AttemptKeeper::note_unmarked(const StepBatch& batch, const std::string& cause) {
  for (MapWriter* map : batch.attempting) {
    map->session.attempts.disown_rows();
    if (!std::exchange(map->table.has_failed_mark, true)) continue;
    note_table_flaw(*map, WritersFlaw{"refuses the ids of batches (" + cause + ")",
                                      {"DROP TABLE cobnut_writers;"}}
                              .text());
  }
}

// ---- Attempts whose batches are over

StepBatch AttemptKeeper::steps_of(MapWriter& map, const Attempt& attempt, uint64_t role_epoch) {
  StepBatch batch{.role_epoch = role_epoch};
  server_.stores.filled_outboxes().each([&](size_t index) {
    map.context.with_own_shard(index, [&](Shard& shard, MapNumber number, Effects*) {
      for (const uint64_t order : attempt.orders) {
        const Outbox::Placed* const placed = shard.outbox.find_step(order);
        if (placed == nullptr || placed->named->second.map != number) continue;
        batch.steps.push_back({ChangeQueue::item_of(*placed, shard.lock.id(), true), &map,
                               placed->named->first, placed->step->number, placed->step->change});
      }
    });
  });
  return batch;
}

void AttemptKeeper::settle_attempt(MapWriter& map, size_t session, uint64_t role_epoch) {
  MapAttempts& attempts = map.session.attempts;
  const AttemptOutcome outcome = attempts.outcome(session);
  if (attempts.open(session) == nullptr || outcome == AttemptOutcome::kUnderWay ||
      outcome == AttemptOutcome::kUnknown || server_.hands_over())
    return;
  StepBatch batch = steps_of(map, *attempts.open(session), role_epoch);
  if (outcome == AttemptOutcome::kStored) {
    // The lost answer would have said which rows have got further values, so all are loaded again.
    for (SentStep& sent : batch.steps) sent.is_judged = sent.result.has_defaults = true;
    writer_.settlement.settle(batch, false);
    map.context.health.rows_written.fetch_add(batch.steps.size());
  } else {
    writer_.settlement.release(batch, outcome == AttemptOutcome::kInDoubt);
  }
  if (std::ranges::any_of(batch.steps, &SentStep::is_kept_under_way)) return;
  if (outcome == AttemptOutcome::kInDoubt) log_doubt(map, batch.steps);
  attempts.end(session);
}

// ---- For each batch

// Write-throughs need no record, so they go on during a handover, and their clients get an answer.
bool AttemptKeeper::begin_attempts(StepBatch& batch) {
  batch.ticket = server_.stores.batches.begin_batch();
  if (server_.hands_over()) batch.ticket.reset();
  if (server_.stores.batches.is_stopping.load()) return false;
  batch.session = writer_.connections.has_second ? 1 : 0;
  std::map<MapWriter*, std::vector<uint64_t>> orders_by_map;
  for (const SentStep& sent : batch.steps) {
    if (batch.ticket == nullptr && records_attempts(sent.map->store)) return false;
    if (sent.map->store.source.is_sql()) orders_by_map[sent.map].push_back(sent.item.order);
  }
  for (auto& [map, orders] : orders_by_map) {
    MapAttempts& attempts = map->session.attempts;
    attempts.begin(batch.session, std::move(orders));
    batch.attempting.push_back(map);
    if (attempts.owns_rows()) batch.transaction.marks.push_back(attempts.mark_of(batch.session));
    if (!records_attempts(map->store)) continue;
    if (!map->session.attempt_log.write(batch.role_epoch, true)) return false;
    batch.record_position = server_.aof.log != nullptr ? server_.aof.log->appended() : 0;
    batch.needs.raise(AwaitedPositions::both(batch.record_position),
                      (*server_.maps.table())[map->number].awaits);
  }
  return true;
}

// An attempt stays open while the outbox does not show its outcome. advance() then ends it.
void AttemptKeeper::end_attempts(StepBatch& batch) {
  for (MapWriter* map : batch.attempting) {
    MapAttempts& attempts = map->session.attempts;
    if (!map->session.is_in_role(batch.role_epoch)) continue;
    attempts.set_outcome(batch.session, batch.outcome);
    if (batch.outcome == AttemptOutcome::kStored) map->table.has_failed_mark = false;
    const bool is_left = std::ranges::any_of(batch.steps, [&](const SentStep& sent) {
      return sent.map == map && sent.is_kept_under_way;
    });
    if (attempts.outcome(batch.session) == AttemptOutcome::kInDoubt) log_doubt(*map, batch.steps);
    if (!is_left && attempts.outcome(batch.session) != AttemptOutcome::kUnknown)
      attempts.end(batch.session);
    if (records_attempts(map->store))
      map->session.attempt_log.write(batch.role_epoch, batch.ticket != nullptr);
  }
}

}  // namespace cobnut::store
