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
#include "server_state/stores.h"

namespace cobnut::store {
namespace {

using AttemptOutcome = MapAttempts::Outcome;

// While the SQL table cobnut_writers is unusable, it is checked again at this interval.
constexpr int64_t kLookAtTableMs = 5000;
constexpr size_t kOwnerDigits = 16;

// Returns the name of the map's rows in cobnut_writers. It is printable, and has at most 255 bytes.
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

// Handles a failed query of the SQL table cobnut_writers. If the connection is still usable, the
// table was only locked, so the map tries again after a short pause.
void note_table_failure(MapWriter& map, const StoreFailure& failure) {
  if (failure.ends_session()) return map.session.fail(failure);
  map.context.health.note_error(failure.cause);
  map.paused_until_ms = monotonic_clock_ms() + kWriterSleepMs;
}

// Logs each key whose write may be stored twice, so that an operator can check its row.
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
                 "map '{}' cannot learn from cobnut_writers whether these keys were stored, so it "
                 "sends them again:{}",
                 printable(map.store.name), line);
  }
}

void look_at_table(MapWriter& map) {
  std::string flaw;
  const MaybeStoreFailure failed = map.session.link().inspect_writers(&flaw);
  failed ? note_table_failure(map, *failed) : note_table_flaw(map, flaw);
}

// Compares the batch ids found in the SQL table cobnut_writers with the expected ones (O25). If
// another server has written there, its rows may be newer, so pending writes are dead-lettered. If
// the database has lost commits (its id is older), only the writes inherited from the old master
// are dead-lettered. This master's own writes are still the newest.
void judge_rows(MapWriter& map, MapAttempts::Finding finding) {
  using enum MapAttempts::Finding;
  const std::optional<uint64_t> inherited = map.session.take_inherited_number();
  if (finding == kLostCommits) map.context.health.note_lost_commits();
  if (finding == kLostCommits && inherited) map.session.suspect_other_writer(*inherited);
  if (finding == kOtherWriter)
    map.session.suspect_other_writer(inherited.value_or(map.session.number_at_open()));
}

void adopt_rows(MapWriter& map) {
  MapAttempts& attempts = map.session.attempts;
  const std::string own_name = name_of_rows(map), name = attempts.choose_rows(own_name);
  std::string owner = random_hex(kOwnerDigits), flaw;
  std::array<std::string, kWriterSessions> ids;
  if (const MaybeStoreFailure failed =
          map.session.link().adopt(name, owner, attempt_id(owner, 0), &ids, &flaw))
    return note_table_failure(map, *failed);
  // adopt() writes to the table cobnut_writers, so it finds flaws that a SELECT misses, such as a
  // wrong column type. If it has found one, the next check must call adopt() again.
  map.table.has_refused_rows = !flaw.empty();
  note_table_flaw(map, flaw);
  if (flaw.empty()) judge_rows(map, attempts.note_adoption(std::move(owner), ids));
  if (name != own_name) attempts.disown_rows();
}

StepBatch steps_of_attempt(const WriterContext& writer, MapWriter& map, const Attempt& attempt,
                           uint64_t role_epoch) {
  StepBatch batch{.role_epoch = role_epoch};
  writer.server.stores.filled_outboxes().each([&](size_t index) {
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

void settle_attempt(WriterContext& writer, MapWriter& map, size_t session, uint64_t role_epoch) {
  MapAttempts& attempts = map.session.attempts;
  const AttemptOutcome outcome = attempts.outcome(session);
  if (attempts.open(session) == nullptr || outcome == AttemptOutcome::kUnderWay ||
      outcome == AttemptOutcome::kUnknown || writer.server.hands_over())
    return;
  StepBatch batch = steps_of_attempt(writer, map, *attempts.open(session), role_epoch);
  if (outcome == AttemptOutcome::kStored) {
    // The batch has committed, but its reply was lost. That reply lists the rows in which the
    // database filled in column defaults. Assume that it did so in all, so all keys get reloaded.
    for (SentStep& sent : batch.steps) sent.is_judged = sent.result.has_defaults = true;
    writer.settlement.settle(batch, false);
    map.context.health.rows_written.fetch_add(batch.steps.size());
  } else {
    writer.settlement.release(batch, outcome == AttemptOutcome::kInDoubt);
  }
  if (std::ranges::any_of(batch.steps, &SentStep::is_kept_under_way)) return;
  if (outcome == AttemptOutcome::kInDoubt) log_doubt(map, batch.steps);
  attempts.end(session);
}

}  // namespace

// ---- The SQL table cobnut_writers, which holds the id of each map's last committed batch

// The map writes to the SQL table cobnut_writers only when it has changes to send. So a server that
// only loads keys also works with a read-only database.
void advance_attempts(WriterContext& writer, MapWriter& map, uint64_t role_epoch) {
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
    settle_attempt(writer, map, session, role_epoch);
  if (records_attempts(map.store)) map.session.attempt_log.write(role_epoch);
}

bool may_begin_attempt(const MapWriter& map, size_t session) {
  const MapAttempts& attempts = map.session.attempts;
  if (!map.store.source.is_sql()) return true;
  return (attempts.owns_rows() || map.table.state == WritersTableState::kUnusable) &&
         attempts.open(session) == nullptr && !attempts.has_outcome(AttemptOutcome::kUnknown);
}

// Handles a batch that could not store its id in the SQL table cobnut_writers. After the first
// failure, disown_rows() makes the writer re-read and take over the map's rows in that table. After
// a second failure in a row, the table counts as unusable, and batches go without ids.
void note_unmarked(const StepBatch& batch, const std::string& cause) {
  for (MapWriter* map : batch.attempting) {
    map->session.attempts.disown_rows();
    if (!std::exchange(map->table.has_failed_mark, true)) continue;
    note_table_flaw(*map, WritersFlaw{"refuses the ids of batches (" + cause + ")",
                                      {"DROP TABLE cobnut_writers;"}}
                              .text());
  }
}

// ---- For each batch

// Before write-behind changes go to a SQL database, they must be listed in a replicated record
// (attempt_record.h). A planned failover forbids writing that record, so this function then returns
// false. Write-through changes need no such record, so a batch of only those may still be sent.
bool begin_attempts(WriterContext& writer, StepBatch& batch) {
  batch.ticket = writer.server.stores.batches.begin_batch();
  if (writer.server.hands_over()) batch.ticket.reset();
  if (writer.server.stores.batches.is_stopping.load()) return false;
  batch.session = writer.connections.has_second ? 1 : 0;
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
    batch.record_position =
        writer.server.aof.log != nullptr ? writer.server.aof.log->appended() : 0;
    batch.needs.raise(AwaitedPositions::both(batch.record_position),
                      (*writer.server.maps.table())[map->number].awaits);
  }
  return true;
}

// Tells each map of the batch whether the batch has committed. If the database's reply was lost, or
// its result could not be logged, advance_attempts() finishes the batch later.
void end_attempts(StepBatch& batch) {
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
