// A connection to PostgreSQL that sends statements in pipelines, and never waits without a limit.
// Its errors contain no password. One thread.
#pragma once

#include <postgresql/libpq-fe.h>

#include <memory>
#include <string>
#include <vector>

#include "store_program/driver.h"

namespace cobnut::store_program {

class PostgresConnection {
 public:
  using Reply = std::unique_ptr<PGresult, decltype(&PQclear)>;

  explicit PostgresConnection(const Settings& settings) : settings_(settings) {}

  MaybeFailure open();
  bool is_open();
  void close() { connection_.reset(); }
  PGconn* get() const { return connection_.get(); }  // for the PQsend functions

  void send(const std::string& sql, const std::vector<std::string>& parameters = {});
  // Waits for all that has been sent, and returns its first failure.
  MaybeFailure finish();
  MaybeFailure run(const std::string& sql, const std::vector<std::string>& parameters = {}) {
    send(sql, parameters);
    return finish();
  }

  // These tell of the last finish().
  const std::vector<Reply>& replies() const { return replies_; }
  const std::string& sqlstate() const { return sqlstate_; }

 private:
  MaybeFailure await_reply();

  const Settings& settings_;
  std::unique_ptr<PGconn, decltype(&PQfinish)> connection_{nullptr, PQfinish};
  std::vector<Reply> replies_;
  std::string sqlstate_;
};

}  // namespace cobnut::store_program
