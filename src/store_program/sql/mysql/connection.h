// A connection to MySQL or MariaDB that never waits beyond its deadline, and never reconnects by
// itself. Its errors contain no password. One thread.
#pragma once

#include <mysql.h>

#include <memory>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "store_program/sql/database.h"
#include "store_program/sql/mysql/address.h"
#include "store_program/sql/mysql/environment.h"
#include "store_program/sql/mysql/errors.h"
#include "store_program/sql/mysql/placeholders.h"

namespace cobnut::store_program {

struct MysqlSession : DatabaseSession {
  struct CloseStatement {
    void operator()(MYSQL_STMT* statement) const { mysql_stmt_close(statement); }
  };
  struct Statement {
    std::unique_ptr<MYSQL_STMT, CloseStatement> handle;
    Placeholders placeholders;
  };

  Endpoint endpoint_;
  MysqlAddress address_;
  std::unordered_map<std::string, Statement> statements_;  // by SQL
  size_t packet_bytes_max_ = 0;
  int statement_limit_ms_ = 0, table_wait_ms_ = 0;
  MysqlEnvironment environment_;
  // It is destroyed before the statements, which then send nothing.
  std::unique_ptr<MYSQL, decltype(&mysql_close)> connection_{nullptr, mysql_close};
};

class MysqlConnection : private MysqlSession {
 public:
  explicit MysqlConnection(const Settings& settings) : settings_(settings) {}

  MaybeFailure open();
  bool is_open() const;
  void close();
  const Endpoint& endpoint() const { return endpoint_; }
  MaybeFailure check_host(bool is_read_only);  // Q5. A failure breaks the connection
  void swap_session(std::unique_ptr<DatabaseSession>& other);

  // When a wait reaches this time of the monotonic clock, the connection breaks.
  void set_deadline(int64_t deadline_ms) { deadline_ms_ = deadline_ms; }
  // Tells the server the timeout of the settings, and SharedSession::table_wait_ms.
  MaybeFailure limit_statements(int table_wait_ms = 0);
  MysqlEnvironment& environment() { return environment_; }

  // Runs SQL that contains no data of a client.
  MaybeFailure query(const std::string& sql);
  // These three give the result of the last query().
  const std::vector<Column>& columns() const { return columns_; }
  const std::vector<Cells>& rows() const { return rows_; }
  std::string cell(size_t column = 0) const;  // reads the first row; NULL is empty
  bool is_on(size_t column) const { return cell(column) != "0" && cell(column) != "OFF"; }

  // Lets the server check the statement anew.
  MaybeFailure check(const std::string& sql);
  // Runs `sql` in place of the call's own text. The types of the call's parameters repeat.
  MaybeFailure execute(const std::string& sql, const Parameters& parameters, SqlCall& call);
  void forget_statements() { statements_.clear(); }

  const MysqlError& error() const { return error_; }  // why the last request has failed
  bool is_mariadb() const { return mariadb_connection(get()); }
  bool has_warnings() const { return mysql_warning_count(get()) > 0; }
  bool is_in_transaction() const;
  const std::string& database() const { return address_.database; }

 private:
  MaybeFailure read_address();
  MaybeFailure connect(size_t first, HostRole least);
  MaybeFailure log_in(const MysqlAddress::Host& host, int timeout_ms);
  void set_options(int timeout_ms);
  MaybeFailure set_up_session();
  MaybeFailure prepare(const std::string& sql, Statement& statement);
  bool send_empty_texts(MYSQL_STMT* statement, std::span<const MYSQL_BIND> binds);
  MaybeFailure take_results(MYSQL_STMT* statement, SqlCall& call);
  template <typename Value, typename Handle, typename Start, typename... Arguments>
  Value await(Start start, int (*resume)(Value*, Handle*, int), Handle* handle,
              Arguments... arguments);
  int wait_for_socket(int wanted);
  Failure note_error(MYSQL_STMT* statement = nullptr);
  MYSQL* get() const { return connection_.get(); }

  const Settings& settings_;
  Hosts& hosts_ = Hosts::of(settings_);
  int64_t deadline_ms_ = 0;
  bool is_overdue_ = false;

  std::vector<Column> columns_;
  std::vector<Cells> rows_;
  MysqlError error_;
};

}  // namespace cobnut::store_program
