#ifdef COBNUT_HAS_POSTGRES

#include "store_program/follow/key_finder.h"

#include <algorithm>
#include <set>

#include "base/format.h"
#include "store_program/follow/catalog_sql.h"
#include "store_program/serving.h"
#include "store_program/sql/postgres_slots.h"

namespace cobnut::store_program {
namespace {

constexpr int64_t kLookupsPerTimeout = 4;  // a PONG may wait for several
constexpr int64_t kLookupLockMsMax = 1'000;
constexpr int64_t kLookupIdleMs = 10'000, kLookupWarningPauseMs = 60'000;

// Without row_security, a query fails if a policy could hide rows from it. A view may show them.
constexpr char kLookupSettingsSql[] =
    "SELECT set_config('statement_timeout', $1, true), set_config('lock_timeout', $2, true),"
    " set_config('row_security', 'off', true), set_config('jit', 'off', true),"
    " set_config('DateStyle', 'ISO', true), set_config('bytea_output', 'hex', true)";

Failure too_many_rows() { return refused(formatted("it has more than {} rows", kLookedUpKeysMax)); }

// An array for each column.
PostgresConnection::Texts as_arrays(const std::set<Bytes>& rows) {
  std::vector<std::vector<std::string>> columns;
  for (Bytes rest : rows) {
    for (size_t i = 0; !rest.empty(); i++) {
      if (i == columns.size()) columns.emplace_back();
      rest.remove_prefix(columns[i].emplace_back(rest.substr(0, rest.find(kValueEnd))).size() + 1);
    }
  }
  PostgresConnection::Texts arrays;
  for (const std::vector<std::string>& values : columns) arrays.push_back(text_array(values));
  return arrays;
}

}  // namespace

Changes KeyFinder::find(const Changes& changes) {
  Changes found;
  const MaybeFailure failure = look_up(changes, found);
  used_at_ms_ = monotonic_clock_ms();
  if (!failure) return found;
  connection_.close();
  if (used_at_ms_ >= next_warning_ms_) {
    next_warning_ms_ = used_at_ms_ + kLookupWarningPauseMs;
    const bool may_quote_row = failure->cause == Failure::kRefused || failure->may_be_content;
    tell_operator("a lookup for follow-tables " + in_quotes(settings_.follow_tables) +
                  " has failed, so all keys count as changed: " +
                  (may_quote_row ? "the database refuses the values of a row" : failure->text));
  }
  found.cover_all();
  return found;
}

void KeyFinder::close_if_idle() {
  if (monotonic_clock_ms() - used_at_ms_ > kLookupIdleMs) connection_.close();
}

MaybeFailure KeyFinder::look_up(const Changes& changes, Changes& found) {
  std::map<PathId, std::set<Bytes>> values;
  for (size_t i = 0; i < changes.count(); i++) {
    if (changes.path(i) == kNoPath) continue;
    std::set<Bytes>& rows = values[changes.path(i)];
    rows.insert(changes.key(i));
    if (rows.size() > kLookedUpKeysMax) return too_many_rows();
  }
  if (auto failure = connection_.is_open() ? MaybeFailure() : connection_.open()) return failure;
  const int64_t limit_ms = std::max<int64_t>(settings_.timeout_ms / kLookupsPerTimeout, 1);
  const int64_t deadline_ms = monotonic_clock_ms() + 2 * limit_ms;
  if (auto failure = check_slots(settings_, connection_, deadline_ms)) return failure;  // P5
  connection_.send_begin("BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY");
  connection_.send_once(kLookupSettingsSql,
                        {to_text(limit_ms), to_text(std::min(limit_ms, kLookupLockMsMax))});
  std::map<size_t, const PublishedKey*> replies;
  for (const auto& [path, rows] : values) {
    if (!plan_->queries.contains(path)) return refused("the tables have been altered");
    const PostgresConnection::Texts arrays = as_arrays(rows);
    for (const auto& [sql, key] : plan_->queries.at(path))
      replies[connection_.send_once(sql, arrays)] = &key;
  }
  connection_.send_commit();
  if (auto failure = connection_.finish(deadline_ms)) return failure;
  for (const auto& [reply, key] : replies) {
    if (auto failure = add_keys(reply, *key, found)) return failure;
  }
  return {};
}

MaybeFailure KeyFinder::add_keys(size_t reply, const PublishedKey& key, Changes& found) const {
  if (found.count() + connection_.rows(reply) > kLookedUpKeysMax) return too_many_rows();
  const PGresult* rows = connection_.reply(reply);
  for (int row = 0; row < connection_.rows(reply); row++) {
    std::string text;
    KeyPartOutcome outcome = KeyPartOutcome::kAdded;
    for (size_t i = 0; i < key.columns.size() && outcome == KeyPartOutcome::kAdded; i++) {
      outcome = PQgetisnull(rows, row, i)
                    ? KeyPartOutcome::kNoKey
                    : append_key_part(text, PQgetvalue(rows, row, i), key.columns[i].spelling,
                                      i + 1 == key.columns.size());
    }
    if (outcome == KeyPartOutcome::kNoKey) continue;
    if (outcome == KeyPartOutcome::kMalformed || text.size() > kPushedKeyBytesMax ||
        found.bytes() + text.size() > BufferedLimits().bytes_max)
      return refused("its keys are malformed or too long");
    found.add(text);
  }
  return {};
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
