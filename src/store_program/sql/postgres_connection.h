// A connection to PostgreSQL that sends statements in pipelines, and never waits without a limit.
// Its errors contain no password. One thread.
//
// A pooler may give each transaction another session. So the connection sets nothing for the
// session, and names prepared statements only in a session that nobody else will get.
#pragma once

#include <libpq-fe.h>

#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "store_program/sql/database.h"
#include "store_program/sql/postgres_address.h"

namespace cobnut::store_program {

// What the types in a result mean for a column.
Column column_of_result(const PGresult* result, int index);

struct PostgresSession : DatabaseSession {
  std::unique_ptr<PGconn, decltype(&PQfinish)> connection_{nullptr, PQfinish};
  Endpoint endpoint_;
  int64_t slots_checked_at_us_ = 0;
  bool is_direct_ = false;  // no pooler is in between
  bool is_pinned_ = false;
  bool is_in_transaction_ = false;  // at the last finish()

  struct Plan {
    std::string name;
    size_t request;  // the number of the request that prepares it, counted since open()
  };
  std::unordered_map<std::string, Plan> plans_;                   // by SQL
  std::unordered_map<std::string, std::string> planned_columns_;  // by their source
  int64_t planned_since_us_ = 0;                                  // no plan of the session is older
  std::string name_prefix_;
  std::string unnamed_sql_;  // the unnamed statement of the current pipeline
  size_t requests_ = 0, finished_requests_ = 0;
};

class PostgresConnection : private PostgresSession {
 public:
  using Texts = std::vector<std::string>;

  explicit PostgresConnection(const Settings& settings) : settings_(settings) {}

  MaybeFailure open();
  bool is_open();
  void close();
  int socket() const { return PQsocket(get()); }
  int server_version() const { return PQserverVersion(get()); }
  const Endpoint& endpoint() const { return endpoint_; }
  MaybeFailure check_host(bool is_read_only);  // Q5. A failure closes the connection
  void swap_session(std::unique_ptr<DatabaseSession>& other);
  int64_t& slots_checked_at_us() { return slots_checked_at_us_; }  // for check_slots()
  // A wait for a reply fails as soon as the peer of this socket has left. -1 stands for none.
  void give_up_with(int client) { client_ = client; }

  // A pooler cannot take away a session that is in a transaction, and ends that session with the
  // connection. So behind a pooler, an empty transaction follows each one from now on.
  // REQUIRES: a transaction is open in the session `pid`.
  void keep_session(int pid);
  bool is_pinned() const { return is_pinned_; }
  void send_begin(const char* begin);
  size_t send_commit();  // returns the index of its reply
  void send_rollback();

  // Each of these returns the index of its reply. send() keeps the plan if it can.
  size_t send(const std::string& sql, const Texts& parameters = {});
  size_t send(const SqlCall& call);
  template <typename TextsOrCall = Texts>  // An SqlCall gives only its parameters.
  size_t send_once(const std::string& sql, const TextsOrCall& parameters = {}) {
    return execute(prepare(sql, false), parameters);
  }
  size_t send_description(const std::string& sql);  // the statement does not run
  size_t send_with_nulls(const std::string& sql, int parameters);
  void forget_plans();
  // Forgets them if the source, such as a table, had other columns when they were made.
  void keep_plans_for(const std::string& source, const std::string& columns);
  // A plan keeps the row-level policies that applied when it was made, even if a role's groups or
  // attributes change. So this renews the plans after a second, and after outdate_all_plans().
  void renew_old_plans();
  static void outdate_all_plans();  // reaches all sessions, from any thread

  // Waits for all that has been sent, and returns its first failure.
  MaybeFailure finish(int64_t deadline_ms);

  // These give the results of the last finish(). The replies before `failed_reply()` are good.
  PGresult* reply(size_t index) const { return replies_[index].get(); }
  std::optional<std::string> cell(size_t index, int row = 0, int column = 0) const;
  std::string text(size_t index, int row = 0, int column = 0) const {
    return cell(index, row, column).value_or("");
  }
  int rows(size_t index) const { return PQntuples(reply(index)); }
  size_t failed_reply() const { return failed_reply_; }
  const std::string& sqlstate() const { return sqlstate_; }

 protected:
  using Reply = std::unique_ptr<PGresult, decltype(&PQclear)>;

  // Opens a session for logical replication, which allows no pipelines.
  MaybeFailure connect(const std::string& replication_name);
  MaybeFailure await_reply(int64_t deadline_ms);
  Failure note_error(const PGresult* reply);
  Failure broken() const;
  PGconn* get() const { return connection_.get(); }

 private:
  MaybeFailure begin_pipelines();
  MaybeFailure ask_why_read_only();
  MaybeFailure log_in(const PostgresAddress& address, size_t first, HostRole least,
                      const std::string& replication_name);
  const char* prepare(const std::string& sql, bool keeps_plan);
  size_t execute(const char* name, const Texts& parameters);
  size_t execute(const char* name, const SqlCall& call);
  size_t count_request(int is_sent);

  const Settings& settings_;
  Hosts& hosts_ = Hosts::of(settings_);
  int client_ = -1;

  std::vector<Reply> replies_;
  size_t failed_reply_ = 0;
  std::string sqlstate_;
};

}  // namespace cobnut::store_program
