#ifdef COBNUT_HAS_MYSQL

#include "store_program/sql/mysql/connection.h"

#include <fcntl.h>
#include <mysqld_error.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>

#include "base/clock.h"
#include "base/format.h"
#include "base/numbers.h"
#include "store_program/serving.h"
#include "store_program/sql/mysql/values.h"

namespace cobnut::store_program {
namespace {

constexpr int kHostTimeoutMsMin = 2'000;        // for each of several hosts
constexpr size_t kParameterOverheadBytes = 32;  // covers its type, its length and the header

// These govern only our own statements. One second is MySQL's shortest wait for a row.
constexpr char kMysqlSessionSql[] =
    "SET NAMES utf8mb4, autocommit = 1, completion_type = 'NO_CHAIN', sql_auto_is_null = 0,"
    " sql_select_limit = 18446744073709551615, innodb_lock_wait_timeout = 1";
// These neither show the password to the network nor ask a terminal.
constexpr char kSafeLogins[] =
    "mysql_native_password,caching_sha2_password,sha256_password,client_ed25519,parsec";

// Keeps an idle connection in the table of a NAT.
void send_keepalives(int socket) {
  const int on = 1, idle_seconds = 15, interval_seconds = 5, count = 3;
  setsockopt(socket, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(int));
  setsockopt(socket, IPPROTO_TCP, TCP_KEEPIDLE, &idle_seconds, sizeof(int));
  setsockopt(socket, IPPROTO_TCP, TCP_KEEPINTVL, &interval_seconds, sizeof(int));
  setsockopt(socket, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof(int));
}

// Since 3.4, the library that was loaded may skip checks of a certificate.
bool has_lenient_tls() { return mysql_get_client_version() >= 30400; }

// A lenient library takes a certificate of an unknown authority, unless it is given authorities.
void name_system_authorities(MYSQL* connection) {
  const char* directory = getenv("SSL_CERT_DIR");
  mysql_options(connection, MYSQL_OPT_SSL_CAPATH,
                directory && *directory ? directory : "/etc/ssl/certs");
  const char* const files[] = {getenv("SSL_CERT_FILE"), "/etc/ssl/certs/ca-certificates.crt",
                               "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
                               "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"};
  const auto* file =
      std::ranges::find_if(files, [](const char* path) { return path && access(path, R_OK) == 0; });
  if (file != std::end(files)) mysql_options(connection, MYSQL_OPT_SSL_CA, *file);
}

// The library has no option against this.
void warn_of_unchecked_name(const std::string& host) {
  static std::atomic<bool> has_warned = false;
  if ((host != "127.0.0.1" && host != "::1") || !has_lenient_tls() || has_warned.exchange(true))
    return;
  warn_operator("at " + host +
                ", this libmariadb does not check the certificate's name; use localhost");
}

}  // namespace

// ---- Waiting

// Runs a function of the library's non-blocking interface to its end.
template <typename Value, typename Handle, typename Start, typename... Arguments>
Value MysqlConnection::await(Start start, int (*resume)(Value*, Handle*, int), Handle* handle,
                             Arguments... arguments) {
  error_ = {};
  Value value{};
  int wanted = start(&value, handle, arguments...);
  while (wanted != 0) wanted = resume(&value, handle, wait_for_socket(wanted));
  return value;
}

int MysqlConnection::wait_for_socket(int wanted) {
  const int events =
      (wanted & MYSQL_WAIT_READ ? POLLIN : 0) | (wanted & MYSQL_WAIT_WRITE ? POLLOUT : 0);
  pollfd socket{mysql_get_socket(get()), static_cast<short>(events), 0};
  for (int64_t left_ms = 0; (left_ms = deadline_ms_ - monotonic_clock_ms()) > 0;) {
    if (poll(&socket, 1, left_ms) > 0) return wanted & (MYSQL_WAIT_READ | MYSQL_WAIT_WRITE);
  }
  is_overdue_ = true;
  hosts_.note_silence(endpoint_);
  shutdown(socket.fd, SHUT_RDWR);  // a read of TLS does not heed MYSQL_WAIT_TIMEOUT
  return MYSQL_WAIT_TIMEOUT;
}

Failure MysqlConnection::note_error(MYSQL_STMT* statement) {
  error_ = statement && mysql_stmt_errno(statement) != 0
               ? MysqlError{mysql_stmt_errno(statement), mysql_stmt_sqlstate(statement),
                            mysql_stmt_error(statement)}
               : MysqlError{mysql_errno(get()), mysql_sqlstate(get()), mysql_error(get())};
  Failure failure = error_.failure();
  if (error_.number == ER_LOCK_WAIT_TIMEOUT && table_wait_ms_ > 0)
    failure.extent = Failure::kRequest;
  if (!is_overdue_) return failure;
  return unavailable(formatted("the database has not answered within {} ms", settings_.timeout_ms));
}

// ---- The session

MaybeFailure MysqlConnection::open() {
  static const bool has_library = mysql_library_init(0, nullptr, nullptr) == 0;
  if (!has_library) return unavailable("libmariadb cannot start");
  if (auto failure = read_address()) return failure;
  // A single host may have any role, so loads go on while it is read-only.
  if (address_.hosts.size() == 1) return connect(0, HostRole::kStandby);
  return hosts_.choose(
      settings_, address_.hosts.size(), endpoint_,
      [this](size_t first, HostRole least) { return connect(first, least); },
      [](const Settings& settings) { MysqlConnection(settings).open(); });
}

MaybeFailure MysqlConnection::connect(size_t first, HostRole least) {
  close();
  MaybeFailure failure;
  const int hosts = static_cast<int>(address_.hosts.size());
  const int share_ms =
      hosts == 1 ? settings_.timeout_ms : std::max(kHostTimeoutMsMin, settings_.timeout_ms / hosts);
  for (int i = 0; i < hosts; i++) {
    endpoint_ = {.host = (first + i) % hosts,
                 .opened_at_us = monotonic_clock_us(),
                 .stands_for_primary = hosts == 1 && !address_.may_be_replica};
    const MysqlAddress::Host& host = address_.hosts[endpoint_.host];
    MaybeFailure of_host = log_in(host, share_ms);
    if (!of_host) of_host = set_up_session();
    if (!of_host && endpoint_.role < least) of_host = unavailable("the database is read-only");
    if (!of_host) return {};
    close();
    if (!host.name.empty())
      of_host->text = formatted("{}, port {}: {}", host.name, host.port, of_host->text);
    if (!failure || failure->cause == Failure::kUnavailable) failure = of_host;
  }
  return failure;
}

MaybeFailure MysqlConnection::read_address() {
  Result<MysqlAddress> address = parse_mysql_address(settings_.address);
  if (!address) return misconfigured(address.error());
  if (!address->has_tls && !settings_.ca_file.empty())
    return misconfigured("ca-file has no use with tls=no or a socket");
  Result<std::string> password = read_password(settings_);
  if (!password) return misconfigured(password.error());
  address_ = std::move(*address);
  if (!password->empty()) address_.password = std::move(*password);
  return {};
}

MaybeFailure MysqlConnection::log_in(const MysqlAddress::Host& host, int timeout_ms) {
  deadline_ms_ = monotonic_clock_ms() + timeout_ms;
  connection_.reset(mysql_init(nullptr));
  if (!connection_ || mysql_options(get(), MYSQL_OPT_NONBLOCK, nullptr) != 0)
    return unavailable("there is no memory for a connection");
  set_options(timeout_ms);
  const bool is_tcp = address_.socket.empty();
  // With CLIENT_FOUND_ROWS, an UPDATE also counts a row that has the values already.
  if (!await(mysql_real_connect_start, mysql_real_connect_cont, get(),
             is_tcp ? host.name.c_str() : "localhost", address_.user.c_str(),
             address_.password.c_str(), address_.database.c_str(), host.port,
             is_tcp ? nullptr : address_.socket.c_str(),
             CLIENT_FOUND_ROWS | CLIENT_MULTI_RESULTS)) {
    is_overdue_ |= monotonic_clock_ms() >= deadline_ms_;
    const Failure failure = note_error();
    return is_overdue_ ? failure : error_.failure_of_login();
  }
  // The library leaves its socket blocking, so reads and writes of TLS would miss the deadline.
  fcntl(mysql_get_socket(get()), F_SETFL, O_NONBLOCK);
  if (is_tcp) send_keepalives(mysql_get_socket(get()));
  if (address_.has_tls) warn_of_unchecked_name(host.name);
  return {};
}

void MysqlConnection::set_options(int timeout_ms) {
  const bool is_tcp = address_.socket.empty();
  const unsigned protocol = is_tcp ? MYSQL_PROTOCOL_TCP : MYSQL_PROTOCOL_SOCKET;
  const unsigned sends_files = 0, seconds = (timeout_ms + 999) / 1000;
  const my_bool reconnects = false, has_tls = address_.has_tls;
  const std::string logins =
      kSafeLogins + std::string(has_tls || !is_tcp ? ",mysql_clear_password" : "");
  mysql_options(get(), MYSQL_OPT_PROTOCOL, &protocol);
  mysql_options(get(), MYSQL_OPT_CONNECT_TIMEOUT, &seconds);  // a login with TLS blocks
  mysql_options(get(), MYSQL_OPT_LOCAL_INFILE, &sends_files);
  mysql_options(get(), MYSQL_OPT_RECONNECT, &reconnects);
  mysql_options(get(), MYSQL_SET_CHARSET_NAME, "utf8mb4");
  mysql_options(get(), MARIADB_OPT_RESTRICTED_AUTH, logins.c_str());
  mysql_options(get(), MYSQL_OPT_SSL_ENFORCE, &has_tls);
  mysql_options(get(), MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &has_tls);
  if (!settings_.ca_file.empty()) mysql_options(get(), MYSQL_OPT_SSL_CA, settings_.ca_file.c_str());
  if (settings_.ca_file.empty() && has_tls && has_lenient_tls()) name_system_authorities(get());
  mysql_options4(get(), MYSQL_OPT_CONNECT_ATTR_ADD, "program_name", "cobnut-store");
}

// With READ COMMITTED each statement sees the newest rows, and a missing row locks no gap.
MaybeFailure MysqlConnection::set_up_session() {
  if (auto failure = environment_.set_up(*this)) return failure;
  for (const char* sql :
       {kMysqlSessionSql, "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED",
        "SELECT @@max_allowed_packet, @@read_only, @@hostname, @@port"}) {
    if (auto failure = query(sql)) return failure;
  }
  packet_bytes_max_ = parse_uint(cell(0)).value_or(0);
  endpoint_.role = is_on(1) ? HostRole::kReadOnly : HostRole::kWritable;
  endpoint_.server = cell(2) + ":" + cell(3);
  // Only this marks a reader of Aurora. It changes with a restart, and not every server has it.
  MaybeFailure failure = query("SELECT @@innodb_read_only");
  if (!failure && is_on(0)) endpoint_.role = HostRole::kStandby;
  return failure && failure->ends_session() ? failure : MaybeFailure();
}

MaybeFailure MysqlConnection::check_host(bool is_read_only) {
  MaybeFailure failure = hosts_.check(settings_, endpoint_, is_read_only);
  if (failure) shutdown(mysql_get_socket(get()), SHUT_RDWR);
  return failure;
}

void MysqlConnection::swap_session(std::unique_ptr<DatabaseSession>& other) {
  swap_sessions<MysqlSession>(*this, other);
}

// MySQL can limit only a SELECT, and the wait for a table.
MaybeFailure MysqlConnection::limit_statements(int table_wait_ms) {
  const int ms = settings_.timeout_ms;
  if (statement_limit_ms_ == ms && table_wait_ms_ == table_wait_ms) return {};
  const int wait_seconds = ((table_wait_ms > 0 ? table_wait_ms : ms) + 999) / 1000;
  const std::string limits =
      mariadb_connection(get())
          ? formatted("max_statement_time = {} / 1000, idle_transaction_timeout = {}", ms,
                      ms / 1000 + 2)
          : "max_execution_time = " + to_text(ms);
  if (auto failure = query(formatted("SET {}, lock_wait_timeout = {}", limits, wait_seconds)))
    return as_store_wide(*failure);
  statement_limit_ms_ = ms;
  table_wait_ms_ = table_wait_ms;
  return {};
}

bool MysqlConnection::is_open() const {
  pollfd socket{connection_ ? mysql_get_socket(get()) : -1, POLLRDHUP, 0};
  return socket.fd >= 0 && poll(&socket, 1, 0) <= 0;
}

bool MysqlConnection::is_in_transaction() const {
  return get()->server_status & SERVER_STATUS_IN_TRANS;
}

// In this order, the statements send nothing.
void MysqlConnection::close() {
  connection_.reset();
  statements_.clear();
  statement_limit_ms_ = table_wait_ms_ = 0;
  is_overdue_ = false;
}

// ---- Requests

MaybeFailure MysqlConnection::query(const std::string& sql) {
  columns_.clear();
  rows_.clear();
  if (await(mysql_real_query_start, mysql_real_query_cont, get(), sql.data(), sql.size()) != 0)
    return note_error();
  const size_t width = mysql_field_count(get());
  if (width == 0) return {};
  const std::unique_ptr<MYSQL_RES, decltype(&mysql_free_result)> result(
      await(mysql_store_result_start, mysql_store_result_cont, get()), mysql_free_result);
  if (!result) return note_error();
  for (const MYSQL_FIELD& field : std::span(mysql_fetch_fields(result.get()), width))
    columns_.push_back(column_of_field(field));
  while (char** texts = mysql_fetch_row(result.get())) {
    Cells& row = rows_.emplace_back(width);
    for (size_t i = 0; i < width; i++) {
      if (texts[i]) row[i] = texts[i];
    }
  }
  return {};
}

std::string MysqlConnection::cell(size_t column) const {
  return rows_.empty() ? "" : rows_[0][column].value_or("");
}

MaybeFailure MysqlConnection::check(const std::string& sql) {
  Statement statement;
  return prepare(sql, statement);
}

MaybeFailure MysqlConnection::prepare(const std::string& sql, Statement& statement) {
  statement.placeholders = replace_placeholders(sql, "?");
  statement.handle.reset(mysql_stmt_init(get()));
  MYSQL_STMT* handle = statement.handle.get();
  const std::string& text = statement.placeholders.sql;
  if (!handle || await(mysql_stmt_prepare_start, mysql_stmt_prepare_cont, handle, text.data(),
                       text.size()) != 0) {
    return note_error(handle);
  }
  if (mysql_stmt_param_count(handle) == statement.placeholders.numbers.size()) return {};
  return misconfigured("parameters must be called $1, $2 and so on");
}

MaybeFailure MysqlConnection::execute(const std::string& sql, const Parameters& parameters,
                                      SqlCall& call) {
  error_ = {};
  auto entry = statements_.find(sql);
  if (entry == statements_.end()) {
    Statement statement;
    if (auto failure = prepare(sql, statement)) return failure;
    if (statements_.size() == kPreparedStatementsMax) statements_.clear();
    entry = statements_.emplace(sql, std::move(statement)).first;
  }
  MYSQL_STMT* handle = entry->second.handle.get();
  const Placeholders& placeholders = entry->second.placeholders;
  const std::vector<Column::Type>& types = call.sql->parameters;
  std::vector<MYSQL_BIND> binds(placeholders.numbers.size());
  std::vector<uint64_t> integers(binds.size());
  size_t bytes = 0;
  for (size_t i = 0; i < binds.size(); i++) {
    const size_t index = placeholders.numbers[i] - 1;
    ASSERT(index < parameters.size());
    binds[i] = bind_parameter(parameters[index], types[index % types.size()], integers[i]);
    bytes += binds[i].buffer_length + kParameterOverheadBytes;
  }
  if (bytes > packet_bytes_max_) {  // the server would end the session
    return refused(formatted("the values exceed the database's max_allowed_packet of {} bytes",
                             packet_bytes_max_));
  }
  if (mysql_stmt_bind_param(handle, binds.data()) || !send_empty_texts(handle, binds) ||
      await(mysql_stmt_execute_start, mysql_stmt_execute_cont, handle) != 0) {
    return note_error(handle);
  }
  call.has_changed = placeholders.is_call;  // its count is that of its last statement
  return take_results(handle, call);
}

// EMPTY_STRING_IS_NULL spares a parameter that comes as long data. The server sends no reply.
bool MysqlConnection::send_empty_texts(MYSQL_STMT* statement, std::span<const MYSQL_BIND> binds) {
  for (unsigned i = 0; environment_.takes_empty_for_null() && i < binds.size(); i++) {
    const bool is_text =
        binds[i].buffer_type == MYSQL_TYPE_STRING || binds[i].buffer_type == MYSQL_TYPE_BLOB;
    if (is_text && binds[i].buffer_length == 0 &&
        await(mysql_stmt_send_long_data_start, mysql_stmt_send_long_data_cont, statement, i, "",
              0UL))
      return false;
  }
  return true;
}

// A procedure may have several results.
MaybeFailure MysqlConnection::take_results(MYSQL_STMT* statement, SqlCall& call) {
  do {
    if (mysql_stmt_field_count(statement) > 0 &&
        (await(mysql_stmt_store_result_start, mysql_stmt_store_result_cont, statement) != 0 ||
         !fetch_stored_rows(statement, call.rows))) {
      break;
    }
    call.has_changed |= mysql_stmt_affected_rows(statement) > 0;
    if (!mysql_more_results(get())) {
      await(mysql_stmt_free_result_start, mysql_stmt_free_result_cont, statement);
      return {};
    }
  } while (await(mysql_stmt_next_result_start, mysql_stmt_next_result_cont, statement) == 0);
  return note_error(statement);
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_MYSQL
