#ifdef COBNUT_HAS_POSTGRES

#include "store_program/sql/postgres_connection.h"

#include <poll.h>

#include <algorithm>
#include <atomic>

#include "base/clock.h"
#include "base/format.h"
#include "base/numbers.h"
#include "store_program/hex.h"

namespace cobnut::store_program {
namespace {

constexpr int kConnectSecondsMin = 2;      // libpq knows no shorter time
constexpr size_t kPlannedSourcesMax = 64;  // since maps come and go
constexpr int64_t kPlanAgeUsMax = 1'000'000;

// From the catalog pg_type, where they never change.
constexpr Oid kByteaOid = 17, kBigintOid = 20, kSmallintOid = 21, kIntegerOid = 23, kTextOid = 25,
              kCharOid = 1042, kVarcharOid = 1043, kTimestampOid = 1114, kTimestamptzOid = 1184,
              kUuidOid = 2950;

std::atomic<int64_t> plans_outdated_at_us = 0;

constexpr char kHasReadOnlyUserSql[] =
    "SELECT FROM pg_settings WHERE name = 'default_transaction_read_only'"
    " AND source IN ('user', 'database user', 'client')";

// Another client of a pooler may have changed these in the session. The session's own path stays
// after the default, because the pooler itself may have set it.
constexpr char kUndoStrangersSql[] =
    "SELECT set_config('search_path', concat_ws(',', nullif(CASE WHEN $1 THEN"
    " set_config('search_path', NULL, true) END, ''), nullif(path, ''), 'pg_temp'), true),"
    " CASE WHEN current_setting('synchronous_commit') IN ('off', 'local')"
    " THEN set_config('synchronous_commit', NULL, true) END"
    " FROM current_setting('search_path') path";

// A COMMIT succeeds with a mere warning if its wait for the standbys is cancelled. That warning has
// no SQLSTATE of its own, and its text is translated.
thread_local bool has_lost_standby_wait = false;

void note_postgres_notice(void*, const PGresult* notice) {
  const char* function = PQresultErrorField(notice, PG_DIAG_SOURCE_FUNCTION);
  has_lost_standby_wait |= function != nullptr && Bytes(function) == "SyncRepWaitForLSN";
}

// A failed login has no SQLSTATE in libpq. If the server accepts connections, it was our mistake.
bool is_login_wrong(const char* const* names, const char* const* values, Bytes error) {
  if (error.find("too many") != Bytes::npos || error.find("slots") != Bytes::npos) return false;
  const PGPing ping = PQpingParams(names, values, 1);
  return ping == PQPING_OK || ping == PQPING_NO_ATTEMPT;
}

Failure::Cause cause_of_sqlstate(Bytes sqlstate) {
  const Bytes family = sqlstate.substr(0, 2);
  if (family == "22" || family == "23") return Failure::kRefused;
  // Deadlocks and serialization, a full disk or memory, a locked row, and the statement timeout.
  if (family == "40" || family == "53" || sqlstate == "55P03" || sqlstate == "57014") {
    return Failure::kTryAgain;
  }
  return Failure::kFailed;
}

// The parts of all keys that belong to one key column.
std::string array_literal(const SqlCall& call, size_t column) {
  const bool are_bytes = call.sql->parameters[column] == Column::kBytes;
  std::string text = "{";
  for (size_t i = column; i < call.parameters.size(); i += call.sql->parameters.size()) {
    const std::string* key = call.parameters[i];
    if (!key) continue;
    text += text.size() == 1 ? "\"" : ",\"";
    for (const char c : are_bytes ? "\\x" + to_hex(*key) : *key) {
      if (c == '"' || c == '\\') text += '\\';
      text += c;
    }
    text += '"';
  }
  return text + "}";
}

constexpr int kLengthHeaderBytes = 4;  // which the modifier of char and varchar includes

Column column_without_form(const PGresult* result, int index) {
  const std::string name = PQfname(result, index);
  const int modifier = PQfmod(result, index);
  const Oid type = PQftype(result, index);
  switch (type) {
    case kSmallintOid:
      return {name, Column::kInteger, INT16_MAX};
    case kIntegerOid:
      return {name, Column::kInteger, INT32_MAX};
    case kBigintOid:
      return {name, Column::kInteger};
    case kTextOid:
    case kCharOid:
    case kVarcharOid:
      return {name, Column::kText, modifier < 0 ? INT64_MAX : modifier - kLengthHeaderBytes,
              type == kCharOid};
    case kByteaOid:
      return {name, Column::kBytes};
    case kUuidOid:
      return {name, Column::kUuid};
    case kTimestampOid:
    case kTimestamptzOid:
      return {name, Column::kTimestamp};
    default:
      return {name, Column::kOther};
  }
}

// The modifier of a time is its scale. That of numeric has the scale in 11 bits, with a sign.
KeyForm key_form_of_type(Oid type, int modifier) {
  constexpr Oid kDateOid = 1082, kTimeOid = 1083, kNumericOid = 1700;
  const size_t of_time = modifier < 0 ? 6 : modifier;
  if (type == kDateOid) return {KeyForm::kDate};
  if (type == kTimeOid) return {KeyForm::kTime, of_time};
  if (type == kTimestampOid) return {KeyForm::kDateTime, of_time};
  if (type == kTimestamptzOid) return {KeyForm::kZonedDateTime, of_time};
  if (type != kNumericOid) return {};
  if (modifier < 0) return {KeyForm::kDecimal};
  const size_t scale = (modifier - kLengthHeaderBytes) & 0x7ff;
  return scale < 0x400 ? KeyForm{KeyForm::kDecimal, scale} : KeyForm{};
}

}  // namespace

MaybeFailure PostgresConnection::open() {
  PostgresAddress address;
  if (auto failure = address.parse(settings_.address)) return failure;
  const auto connect_to = [&](size_t first, HostRole least) {
    MaybeFailure failure = log_in(address, first, least, "");
    return failure ? failure : begin_pipelines();
  };
  if (address.hosts() == 1 || address.has_own_role || address.is_balanced)
    return connect_to(0, least_role_for(settings_));
  const auto examine = [&](size_t first, HostRole least) {
    MaybeFailure failure = connect_to(first, least);
    return failure || endpoint_.role != HostRole::kReadOnly ? failure : ask_why_read_only();
  };
  return hosts_.choose(settings_, address.hosts(), endpoint_, examine,
                       [](const Settings& settings) { PostgresConnection(settings).open(); });
}

MaybeFailure PostgresConnection::begin_pipelines() {
  if (PQenterPipelineMode(get()) != 1) return broken();
  const size_t properties = send_once(
      "SELECT pg_backend_pid(), pg_is_in_recovery(), current_setting('transaction_read_only'),"
      " date_part('epoch', pg_postmaster_start_time())");
  if (auto failure = finish(monotonic_clock_ms() + settings_.timeout_ms)) return failure;
  is_direct_ = cell(properties) == to_text(PQbackendPID(get()));  // a pooler invents that number
  name_prefix_ = "cobnut_";
  if (text(properties, 0, 1) != "t")
    endpoint_.role = text(properties, 0, 2) == "on" ? HostRole::kReadOnly : HostRole::kWritable;
  endpoint_.server = text(properties, 0, 3);
  return {};
}

// Some databases hide pg_settings.
MaybeFailure PostgresConnection::ask_why_read_only() {
  const size_t found = send_once(kHasReadOnlyUserSql);
  const MaybeFailure failure = finish(monotonic_clock_ms() + settings_.timeout_ms);
  endpoint_.has_read_only_user = !failure && rows(found) > 0;
  return failure && failure->ends_session() ? failure : MaybeFailure();
}

MaybeFailure PostgresConnection::connect(const std::string& replication_name) {
  PostgresAddress address;
  if (auto failure = address.parse(settings_.address)) return failure;
  return log_in(address, hosts_.first(), least_role_for(settings_), replication_name);
}

// A single host may have any role, so loads go on while it is read-only.
MaybeFailure PostgresConnection::log_in(const PostgresAddress& address, size_t first,
                                        HostRole least, const std::string& replication_name) {
  close();
  endpoint_ = {.opened_at_us = monotonic_clock_us(),
               .has_chosen_role = address.hosts() > 1 && !address.has_own_role};
  const int hosts = static_cast<int>(address.hosts());
  const char* session_attributes = hosts == 1 || least == HostRole::kStandby ? ""
                                   : least == HostRole::kReadOnly            ? "primary"
                                                                             : "read-write";
  const std::string host_names = address.rotated(address.names, first),
                    numbers = address.rotated(address.numbers, first),
                    ports = address.rotated(address.ports, first);
  Result<std::string> password = read_password(settings_);
  if (!password) return misconfigured(password.error());
  const std::string seconds_per_host =
      to_text(std::max(kConnectSecondsMin, (settings_.timeout_ms + 999) / 1000 / hosts));
  // The address, as `dbname`, overrides what stands before it. libpq skips empty values.
  const std::pair<const char*, const char*> parameters[] = {
      {"connect_timeout", seconds_per_host.c_str()},
      {"target_session_attrs", session_attributes},
      {"keepalives_idle", "15"},  // seconds; keeps the connection in the table of a NAT
      {"keepalives_interval", "5"},
      {"keepalives_count", "3"},
      {"fallback_application_name", "cobnut-store"},
      {"dbname", settings_.address.c_str()},
      {"host", host_names.c_str()},
      {"hostaddr", numbers.c_str()},
      {"port", ports.c_str()},
      {"client_encoding", "UTF8"},
      {"replication", replication_name.empty() ? "" : "database"},
      {"application_name", replication_name.c_str()},
      {"password", password->c_str()},
      {nullptr, nullptr}};
  std::vector<const char*> names, values;
  for (const auto& [name, value] : parameters) {
    names.push_back(name);
    values.push_back(value);
  }
  connection_.reset(PQconnectdbParams(names.data(), values.data(), 1));
  if (PQstatus(get()) == CONNECTION_OK) {
    endpoint_.host = address.index_of(PQhost(get()), PQhostaddr(get()), PQport(get()));
    PQsetNoticeReceiver(get(), note_postgres_notice, nullptr);
    return PQsetnonblocking(get(), 1) == 0 ? MaybeFailure() : broken();
  }
  const std::string error = PQerrorMessage(get());
  const bool is_wrong = settings_.is_check && is_login_wrong(names.data(), values.data(), error);
  return is_wrong ? misconfigured(error) : unavailable(error);
}

// A server that has ended the session has sent an error, and then closed the socket.
bool PostgresConnection::is_open() {
  if (PQstatus(get()) != CONNECTION_OK) return false;
  pollfd watched{socket(), POLLRDHUP, 0};
  return poll(&watched, 1, 0) <= 0;
}

MaybeFailure PostgresConnection::check_host(bool is_read_only) {
  MaybeFailure failure = hosts_.check(settings_, endpoint_, is_read_only);
  if (failure) close();
  return failure;
}

void PostgresConnection::swap_session(std::unique_ptr<DatabaseSession>& other) {
  swap_sessions<PostgresSession>(*this, other);
}

void PostgresConnection::close() {
  connection_.reset();
  is_direct_ = is_pinned_ = is_in_transaction_ = false;
  plans_.clear();
  unnamed_sql_.clear();
  requests_ = finished_requests_ = 0;
}

// ---- Transactions

// If a failed COMMIT lets the session go, no name means anything in the next session.
void PostgresConnection::keep_session(int pid) {
  is_pinned_ = !is_direct_;
  name_prefix_ = formatted("cobnut_{}_", pid);
}

void PostgresConnection::send_begin(const char* begin) {
  if (is_in_transaction_) send_once("COMMIT");
  send_once(begin);
  if (is_direct_) return;
  const char* options = PQoptions(get());
  const bool names_path = options != nullptr && Bytes(options).find("search_path") != Bytes::npos;
  send(kUndoStrangersSql, {names_path ? "false" : "true"});
}

size_t PostgresConnection::send_commit() {
  const size_t reply = send_once("COMMIT");
  if (is_pinned_) send_once("BEGIN");
  return reply;
}

void PostgresConnection::send_rollback() {
  if (is_in_transaction_) send_once("ROLLBACK");
  if (is_pinned_) send_once("BEGIN");
}

// ---- Requests

size_t PostgresConnection::send(const std::string& sql, const Texts& parameters) {
  return execute(prepare(sql, true), parameters);
}

size_t PostgresConnection::send(const SqlCall& call) {
  return execute(prepare(call.sql->text, true), call);
}

size_t PostgresConnection::send_description(const std::string& sql) {
  const char* name = prepare(sql, false);
  return count_request(PQsendDescribePrepared(get(), name));
}

size_t PostgresConnection::send_with_nulls(const std::string& sql, int parameters) {
  const char* name = prepare(sql, false);
  return count_request(PQsendQueryPrepared(get(), name, parameters, nullptr, nullptr, nullptr, 0));
}

void PostgresConnection::forget_plans() {
  if (!plans_.empty()) send_once("DEALLOCATE ALL");
  plans_.clear();
  planned_columns_.clear();
}

void PostgresConnection::outdate_all_plans() { plans_outdated_at_us = monotonic_clock_us(); }

// Unlike DEALLOCATE, this also reaches the plans in functions.
void PostgresConnection::renew_old_plans() {
  const int64_t now_us = monotonic_clock_us();
  if (planned_since_us_ > std::max(now_us - kPlanAgeUsMax, plans_outdated_at_us.load())) return;
  if (is_direct_ || is_pinned_) send_once("DISCARD PLANS");
  planned_since_us_ = now_us;
}

// Another client may have used the session before the columns changed.
void PostgresConnection::keep_plans_for(const std::string& source, const std::string& columns) {
  const auto known = planned_columns_.try_emplace(source, columns).first;
  if (known->second == columns && planned_columns_.size() <= kPlannedSourcesMax) return;
  forget_plans();
  planned_columns_[source] = columns;
}

// Returns the statement's name. The unnamed statement keeps its plan until another one follows.
const char* PostgresConnection::prepare(const std::string& sql, bool keeps_plan) {
  const char* name = "";
  if (keeps_plan && (is_direct_ || is_pinned_)) {
    if (const auto plan = plans_.find(sql); plan != plans_.end()) return plan->second.name.c_str();
    if (plans_.size() < kPreparedStatementsMax) {
      name = (plans_[sql] = {name_prefix_ + to_text(requests_), requests_}).name.c_str();
    }
  }
  if (*name == '\0') {
    if (unnamed_sql_ == sql) return name;
    unnamed_sql_ = sql;
  }
  count_request(PQsendPrepare(get(), name, sql.c_str(), 0, nullptr));
  return name;
}

size_t PostgresConnection::execute(const char* name, const Texts& parameters) {
  std::vector<const char*> values(parameters.size());
  std::ranges::transform(parameters, values.begin(), &std::string::c_str);
  return count_request(
      PQsendQueryPrepared(get(), name, values.size(), values.data(), nullptr, nullptr, 0));
}

// Bytes are sent in the binary format. The server parses all else from text.
size_t PostgresConnection::execute(const char* name, const SqlCall& call) {
  const std::vector<Column::Type>& types = call.sql->parameters;
  if (call.sql->takes_keys) {
    Texts arrays(types.size());
    for (size_t i = 0; i < arrays.size(); i++) arrays[i] = array_literal(call, i);
    return execute(name, arrays);
  }
  const size_t count = call.parameters.size();
  std::vector<const char*> values(count);
  std::vector<int> lengths(count), formats(count);
  for (size_t i = 0; i < count; i++) {
    if (!call.parameters[i]) continue;
    values[i] = call.parameters[i]->c_str();
    lengths[i] = call.parameters[i]->size();
    formats[i] = types[i] == Column::kBytes;
  }
  return count_request(
      PQsendQueryPrepared(get(), name, count, values.data(), lengths.data(), formats.data(), 0));
}

size_t PostgresConnection::count_request(int is_sent) {
  if (!is_sent) connection_.reset();  // finish() reports it
  return requests_++ - finished_requests_;
}

// ---- Replies

MaybeFailure PostgresConnection::finish(int64_t deadline_ms) {
  replies_.clear();
  sqlstate_.clear();
  unnamed_sql_.clear();
  failed_reply_ = 0;
  has_lost_standby_wait = false;
  if (!PQpipelineSync(get())) {
    close();
    return unavailable("the connection to the database has broken");
  }
  MaybeFailure first;
  for (;;) {
    if (auto failure = await_reply(deadline_ms)) {
      close();
      return first && first->ends_session() ? first : failure;
    }
    Reply reply(PQgetResult(get()), PQclear);
    if (!reply) continue;  // stands between two statements
    if (PQresultStatus(reply.get()) == PGRES_PIPELINE_SYNC) break;
    if (PQresultStatus(reply.get()) == PGRES_FATAL_ERROR && !first) first = note_error(reply.get());
    if (!first) failed_reply_++;
    replies_.push_back(std::move(reply));
  }
  if (first) {  // the server has skipped all that follows the error
    std::erase_if(plans_, [&](const auto& plan) {
      return plan.second.request >= finished_requests_ + failed_reply_;
    });
  }
  finished_requests_ = requests_;
  is_in_transaction_ = PQtransactionStatus(get()) != PQTRANS_IDLE;
  if (has_lost_standby_wait)
    return unavailable(
        "the wait for the synchronous standby was cancelled, so it may lack the commit");
  return first;
}

Failure PostgresConnection::note_error(const PGresult* reply) {
  const char* sqlstate = PQresultErrorField(reply, PG_DIAG_SQLSTATE);
  const char* message = PQresultErrorField(reply, PG_DIAG_MESSAGE_PRIMARY);
  sqlstate_ = sqlstate ? sqlstate : "";
  const char* severity = PQresultErrorField(reply, PG_DIAG_SEVERITY_NONLOCALIZED);
  const bool ends_session = !severity || Bytes(severity) != "ERROR";  // a pooler's error has none
  return {.cause = ends_session ? Failure::kUnavailable : cause_of_sqlstate(sqlstate_),
          .text = sqlstate && message ? message + (" (SQLSTATE " + sqlstate_ + ")")
                                      : PQresultErrorMessage(reply),
          .is_violation = !ends_session && sqlstate_.starts_with("23"),
          // A subquery has several rows, a value is too large or too deep, or PL/pgSQL raises.
          .may_be_content =
              sqlstate_ == "21000" || sqlstate_.starts_with("54") || sqlstate_.starts_with("P0")};
}

MaybeFailure PostgresConnection::await_reply(int64_t deadline_ms) {
  while (PQstatus(get()) == CONNECTION_OK) {
    const int unsent = PQflush(get());
    if (unsent < 0) break;
    if (!PQisBusy(get())) return {};
    pollfd watched[] = {{socket(), static_cast<short>(unsent ? POLLIN | POLLOUT : POLLIN), 0},
                        {client_, POLLRDHUP, 0}};
    const int64_t left_ms = deadline_ms - monotonic_clock_ms();
    if (left_ms <= 0 || poll(watched, 2, left_ms) == 0) {
      hosts_.note_silence(endpoint_);
      return unavailable(
          formatted("the database has not answered within {} ms", settings_.timeout_ms));
    }
    if (watched[1].revents != 0) return unavailable("the client has left");
    if (!PQconsumeInput(get())) break;
  }
  return broken();
}

Failure PostgresConnection::broken() const {
  return unavailable(std::string("the connection to the database has broken: ") +
                     PQerrorMessage(get()));
}

std::optional<std::string> PostgresConnection::cell(size_t index, int row, int column) const {
  const PGresult* result = reply(index);
  if (PQgetisnull(result, row, column)) return std::nullopt;
  const Bytes text(PQgetvalue(result, row, column), PQgetlength(result, row, column));
  if (PQftype(result, column) != kByteaOid || !text.starts_with("\\x")) return std::string(text);
  return from_hex(text.substr(2));  // after \x
}

Column column_of_result(const PGresult* result, int index) {
  Column column = column_without_form(result, index);
  column.form = key_form_of_type(PQftype(result, index), PQfmod(result, index));
  return column;
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
