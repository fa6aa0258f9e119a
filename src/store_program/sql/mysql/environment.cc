#ifdef COBNUT_HAS_MYSQL

#include "store_program/sql/mysql/environment.h"

#include <mysqld_error.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <vector>

#include "base/calendar.h"
#include "base/clock.h"
#include "base/format.h"
#include "base/numbers.h"
#include "store_program/sql/mysql/calendar.h"
#include "store_program/sql/mysql/connection.h"

namespace cobnut::store_program {
namespace {

constexpr char kUtcZoneSql[] = "'+00:00'";
constexpr char kAddedModes[] = "STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO";
// These change what a statement means. The other modes say which values a table takes.
constexpr Bytes kSyntaxModes =
    ",ANSI,ANSI_QUOTES,DB2,EMPTY_STRING_IS_NULL,HIGH_NOT_PRECEDENCE,IGNORE_SPACE,MAXDB,MSSQL,"
    "MYSQL323,MYSQL40,NO_BACKSLASH_ESCAPES,NO_UNSIGNED_SUBTRACTION,ORACLE,"
    "PIPES_AS_CONCAT,POSTGRESQL,REAL_AS_FLOAT,SIMULTANEOUS_ASSIGNMENT,";

constexpr int64_t kSteadyOffsetS = 1 << 19;  // six days, in which no clock goes there and back
constexpr int64_t kClockChangeSMax = 3 * int64_t{3600};

}  // namespace

MaybeFailure MysqlEnvironment::set_up(MysqlConnection& connection) {
  *this = {};
  if (auto failure = connection.query("SELECT @@sql_mode, @@time_zone, @@system_time_zone"))
    return failure;
  const std::string modes = connection.cell(0);
  const std::string zone = connection.cell(connection.cell(1) == "SYSTEM" ? 2 : 1);
  zone_ = server_zone_ = zone == "UTC" || zone == "+00:00" ? kUtcZoneSql : "@cobnut_time_zone";
  server_mode_ = own_mode_ = kAddedModes;
  for (size_t at = 0; at < modes.size();) {
    const std::string mode = "," + modes.substr(at, modes.find(',', at) - at);
    at += mode.size();
    // With it, a key would not equal its own CHAR column in a NO PAD collation.
    if (mode == ",PAD_CHAR_TO_FULL_LENGTH") continue;
    server_mode_ += mode;
    takes_empty_for_null_ |= mode == ",EMPTY_STRING_IS_NULL";
    if (kSyntaxModes.find(mode + ",") != Bytes::npos) {
      has_other_syntax_ = true;
    } else if (mode != ",ONLY_FULL_GROUP_BY") {
      own_mode_ += mode;
    }
  }
  return connection.query("SET @cobnut_time_zone = @@time_zone, sql_mode = '" + server_mode_ + "'");
}

MaybeFailure MysqlEnvironment::switch_for(MysqlConnection& connection, const Settings& settings,
                                          bool is_own) {
  return change_to(connection, zone_for(settings, is_own), is_own);
}

MaybeFailure MysqlEnvironment::switch_for(MysqlConnection& connection, const Settings& settings,
                                          const Sql& sql, bool needs_fixed_offset,
                                          Parameters& parameters, ParameterTexts& texts) {
  struct Instant {
    std::string* text;
    int64_t unix_s, offset_s;
  };
  std::vector<Instant> instants;
  std::string zone = zone_for(settings, sql.is_own);
  if (zone == kUtcZoneSql) return change_to(connection, zone, sql.is_own);
  for (size_t i = 0; i < parameters.size(); i++) {
    if (!parameters[i] || sql.parameters[i % sql.parameters.size()] != Column::kInstant) continue;
    std::string& text = texts.emplace_back(*parameters[i]);
    if (auto failure = calendar_seconds(text) ? MaybeFailure() : respell(connection, text))
      return failure;
    const std::optional<int64_t> unix_s = calendar_seconds(text);
    if (!unix_s) continue;  // the server refuses it, or it is the zero time
    int64_t before_s = 0, after_s = 0;
    if (auto failure = find_offset(connection, *unix_s - kClockChangeSMax, before_s))
      return failure;
    if (auto failure = find_offset(connection, *unix_s + kClockChangeSMax, after_s)) return failure;
    needs_fixed_offset |= before_s != after_s;
    instants.push_back({&text, *unix_s, before_s});
    parameters[i] = &text;
  }
  if (needs_fixed_offset) {
    int64_t present_s = 0;
    if (auto failure = find_offset(connection, wall_clock_ms() / 1000, present_s)) return failure;
    zone = format_utc(std::abs(present_s), present_s < 0 ? "'-%H:%M'" : "'+%H:%M'");
    for (Instant& instant : instants) instant.offset_s = present_s;
  }
  for (const auto& [text, unix_s, offset_s] : instants)
    text->replace(0, kWholeSecondsBytes, format_utc(unix_s + offset_s));
  return change_to(connection, zone, sql.is_own);
}

std::string MysqlEnvironment::zone_for(const Settings& settings, bool is_own) const {
  return is_own && settings.own_sql_has_utc ? kUtcZoneSql : server_zone_;
}

// ONLY_FULL_GROUP_BY changes no result, so no round trip is spent on putting it back.
MaybeFailure MysqlEnvironment::change_to(MysqlConnection& connection, const std::string& zone,
                                         bool is_own) {
  if (zone == zone_ && (is_own == has_own_mode_ || (!is_own && !has_other_syntax_))) return {};
  if (auto failure = connection.query("SET time_zone = " + zone + ", sql_mode = '" +
                                      (is_own ? own_mode_ : server_mode_) + "'"))
    return failure;
  zone_ = zone;
  has_own_mode_ = is_own;
  return {};
}

// The server knows many spellings of a time. The text stays if the server finds fault with it.
MaybeFailure MysqlEnvironment::respell(MysqlConnection& connection, std::string& time) {
  static const Sql sql{.text = "SELECT CAST($1 AS DATETIME(6))", .parameters = {Column::kText}};
  SqlCall call{&sql, {&time}};
  if (auto failure = change_to(connection, kUtcZoneSql, has_own_mode_)) return failure;
  if (auto failure = connection.execute(sql.text, call.parameters, call)) return failure;
  if (call.rows.empty() || !call.rows[0][0]) return {};
  if (connection.has_warnings()) {
    if (auto failure = connection.query("SHOW WARNINGS")) return failure;
    // A note, or a warning of a deprecated spelling, does not keep a column from taking the text.
    const auto is_fault = [](const Cells& row) {
      return row[0] != "Note" && row[1] == to_text(ER_TRUNCATED_WRONG_VALUE);
    };
    if (std::ranges::any_of(connection.rows(), is_fault)) return {};
  }
  time = *call.rows[0][0];
  return {};
}

// Halves the span around the time until both of its ends have the same offset.
MaybeFailure MysqlEnvironment::find_offset(MysqlConnection& connection, int64_t unix_s,
                                           int64_t& offset_s) {
  unix_s = std::clamp<int64_t>(unix_s, 0, UINT32_MAX);  // the widest range of TIMESTAMP
  for (int64_t span_s = kSteadyOffsetS;; span_s /= 2) {
    const int64_t start_s = unix_s - unix_s % span_s;
    if (auto failure = ask_offset(connection, start_s)) return failure;
    if (auto failure = ask_offset(connection, start_s + span_s)) return failure;
    offset_s = offsets_s_[start_s];
    if (span_s == 1 || offset_s == offsets_s_[start_s + span_s]) return {};
  }
}

// FROM_UNIXTIME() gives NULL beyond its range, which may end in 2038.
MaybeFailure MysqlEnvironment::ask_offset(MysqlConnection& connection, int64_t unix_s) {
  if (offsets_s_.contains(unix_s)) return {};
  const auto offset_at = [](int64_t at_s) {
    return formatted("TIMESTAMPDIFF(SECOND, '1970-01-01', FROM_UNIXTIME({})) - {}", at_s, at_s);
  };
  if (auto failure = change_to(connection, server_zone_, has_own_mode_)) return failure;
  if (auto failure = connection.query("SELECT COALESCE(" + offset_at(unix_s) + ", " +
                                      offset_at(INT32_MAX) + ")"))
    return failure;
  const std::optional<int64_t> offset_s = parse_int(connection.cell());
  if (!offset_s) return misconfigured("the database does not tell the offset of its time zone");
  offsets_s_[unix_s] = *offset_s;
  return {};
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_MYSQL
