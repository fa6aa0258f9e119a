#include "store_program/sql/postgres_connection.h"

#include <poll.h>

#include <algorithm>

#include "base/numbers.h"

namespace cobnut::store_program {
namespace {

constexpr int kGraceMs = 500;  // lets the database's own statement_timeout come first

// libpq quotes the parts of an address that it cannot use, and these may belong to a password.
MaybeFailure check_conninfo(const std::string& address) {
  PQconninfoOption* options = PQconninfoParse(address.c_str(), nullptr);
  if (options == nullptr) {
    return misconfigured(
        "the address is neither like 'host=db dbname=app' nor a postgresql:// URL");
  }
  PQconninfoFree(options);
  const size_t last_at = address.rfind('@');
  if ((address.starts_with("postgresql://") || address.starts_with("postgres://")) &&
      last_at != Bytes::npos && address.find_first_of("@/", address.find("//") + 2) != last_at) {
    return misconfigured("in the address, a name or password must have %40 for @, and %2F for /");
  }
  return {};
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
  // Connections, read-only transactions, deadlocks, resources, locks, shutdowns and I/O errors.
  for (const Bytes passing : {"", "08", "25", "40", "53", "55", "57", "58"}) {
    if (family == passing) return Failure::kAway;
  }
  return Failure::kMisconfigured;
}

}  // namespace

MaybeFailure PostgresConnection::open() {
  if (auto failure = check_conninfo(settings_.address)) return failure;
  Result<std::string> password = read_password(settings_);
  if (!password) return misconfigured(password.error());
  const std::string seconds = to_text((settings_.timeout_ms + 999) / 1000);
  // The address, as `dbname`, overrides what stands before it. libpq skips empty values.
  const char* const names[] = {"connect_timeout", "fallback_application_name",
                               "dbname",          "client_encoding",
                               "password",        nullptr};
  const char* const values[] = {seconds.c_str(), "cobnut-store",    settings_.address.c_str(),
                                "UTF8",          password->c_str(), nullptr};
  connection_.reset(PQconnectdbParams(names, values, 1));
  if (PQstatus(get()) != CONNECTION_OK) {
    const std::string error = PQerrorMessage(get());
    return settings_.is_check && is_login_wrong(names, values, error) ? misconfigured(error)
                                                                      : away(error);
  }
  PQsetNoticeProcessor(
      get(), [](void*, const char*) {}, nullptr);
  if (PQsetnonblocking(get(), 1) != 0 || PQenterPipelineMode(get()) != 1) {
    return away(PQerrorMessage(get()));
  }
  return run(
      "SELECT set_config('statement_timeout', $1, false), set_config('bytea_output', 'hex', false),"
      " set_config('idle_in_transaction_session_timeout', $2, false)",
      {to_text(settings_.timeout_ms), to_text(settings_.timeout_ms + kGraceMs)});
}

// A server that has ended the session has sent an error, and then closed the socket.
bool PostgresConnection::is_open() {
  if (PQstatus(get()) != CONNECTION_OK) return false;
  pollfd socket{PQsocket(get()), POLLRDHUP, 0};
  return poll(&socket, 1, 0) <= 0;
}

void PostgresConnection::send(const std::string& sql, const std::vector<std::string>& parameters) {
  std::vector<const char*> values(parameters.size());
  std::ranges::transform(parameters, values.begin(), &std::string::c_str);
  if (!PQsendQueryParams(get(), sql.c_str(), values.size(), nullptr, values.data(), nullptr,
                         nullptr, 0)) {
    close();
  }
}

MaybeFailure PostgresConnection::finish() {
  replies_.clear();
  sqlstate_.clear();
  if (!PQpipelineSync(get())) return away("the connection to the database has broken");
  MaybeFailure first;
  for (;;) {
    if (auto failure = await_reply()) {
      close();
      return first && first->cause != Failure::kRefused ? first : failure;
    }
    Reply reply(PQgetResult(get()), PQclear);
    if (!reply) continue;  // stands between two statements
    if (PQresultStatus(reply.get()) == PGRES_PIPELINE_SYNC) return first;
    if (PQresultStatus(reply.get()) == PGRES_FATAL_ERROR && !first) {
      const char* sqlstate = PQresultErrorField(reply.get(), PG_DIAG_SQLSTATE);
      const char* message = PQresultErrorField(reply.get(), PG_DIAG_MESSAGE_PRIMARY);
      sqlstate_ = sqlstate ? sqlstate : "";
      first = Failure{cause_of_sqlstate(sqlstate_),
                      sqlstate && message ? message + (" (SQLSTATE " + sqlstate_ + ")")
                                          : PQresultErrorMessage(reply.get())};
    }
    replies_.push_back(std::move(reply));
  }
}

MaybeFailure PostgresConnection::await_reply() {
  while (PQstatus(get()) == CONNECTION_OK) {
    const int unsent = PQflush(get());
    if (unsent < 0) break;
    if (!PQisBusy(get())) return {};
    pollfd socket{PQsocket(get()), static_cast<short>(unsent ? POLLIN | POLLOUT : POLLIN), 0};
    if (poll(&socket, 1, settings_.timeout_ms + kGraceMs) == 0) {
      return away("the database has not answered for " + to_text(settings_.timeout_ms) + " ms");
    }
    if (!PQconsumeInput(get())) break;
  }
  return away(std::string("the connection to the database has broken: ") + PQerrorMessage(get()));
}

}  // namespace cobnut::store_program
