// The database sessions that the loaders of all maps share. A client borrows one for each request.
// What it knows of its table stays in its own Database, so a change of session costs no query.
// Any thread.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "store_program/sql/database.h"

namespace cobnut::store_program {

class SessionPool {
 public:
  // The program's one pool; nullptr: each client keeps a session of its own.
  static SessionPool* of(const Settings& settings);

  // Gives the database an idle session, or else the right to open one. Requests are served in their
  // order, except that the last few sessions go only to maps that have none. While slow loads
  // hold all sessions, such maps get further ones.
  // REQUIRES: the database has no session.
  MaybeFailure lend(const Settings& settings, Database& database);
  void take_back(const Settings& settings, Database& database);

 private:
  struct Idle {
    std::string last_map;
    std::unique_ptr<DatabaseSession> session;
  };
  struct Borrower {
    const Database* database;
    std::string map;
    int64_t since_ms = 0;
  };
  struct Waiter {
    const Borrower& borrower;
    bool is_served = false;
    std::condition_variable_any served;
  };

  size_t capacity() const NEEDS(mutex_);
  bool admit(Borrower borrower) NEEDS(mutex_);
  void serve_waiters() NEEDS(mutex_);
  bool await_turn(const Borrower& borrower, int64_t ms, MutexLock& lock) NEEDS(mutex_);

  Mutex mutex_;
  std::vector<Idle> idle_ GUARDED_BY(mutex_);           // the most recent one is first
  std::vector<Borrower> borrowers_ GUARDED_BY(mutex_);  // one for each lent session
  std::list<Waiter*> waiters_ GUARDED_BY(mutex_);       // at most one for each client
};

}  // namespace cobnut::store_program
