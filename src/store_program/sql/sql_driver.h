// What the drivers of PostgreSQL and SQLite share: rows to and from statements, and the rules for
// connecting and fencing. Every failure except a refusal ends the database session.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "store_program/driver.h"
#include "store_program/sql/table.h"

namespace cobnut::store_program {

class SqlDriver : public Driver {
 public:
  explicit SqlDriver(const Settings& settings) : settings_(settings) {}

  MaybeFailure ping() final;
  MaybeFailure load(Rows& rows) final;
  MaybeFailure write(std::span<Write> writes) final;
  MaybeFailure fields(std::vector<std::string>& names) final;
  MaybeFailure fence(Bytes name, Bytes owner) final;
  MaybeFailure scan(const std::optional<std::string>& after, size_t count, Page& page) final;

 protected:
  using Cells = std::vector<std::optional<std::string>>;  // nullopt is NULL
  struct Change {
    Table::Statement statement;
    Cells parameters;
    bool* found;  // is set if the statement has changed a row
  };

  virtual MaybeFailure open() = 0;
  virtual bool is_open() = 0;  // as far as can be seen without waiting
  virtual void close() = 0;
  virtual MaybeFailure describe(const std::string& query, std::vector<Column>& columns) = 0;
  // Prepares and checks the statements of `table_`, in place of earlier ones.
  virtual MaybeFailure prepare() = 0;
  // The parameters of Table::kLoad are any number of keys.
  virtual MaybeFailure select(Table::Statement statement, const Cells& parameters,
                              std::vector<Cells>& result) = 0;
  virtual MaybeFailure commit(std::span<const Change> changes) = 0;
  // Makes this session the holder of `lock_`. The previous holder commits nothing afterwards.
  virtual MaybeFailure take_lock() = 0;
  // Whether another session has taken `lock_` since. REQUIRES: the own session has been closed.
  virtual bool is_lock_lost() = 0;

  // The error for SQL of the user's own that has `count` parameters, if that is wrong.
  static MaybeFailure check_parameters(const Table::Sql& sql, size_t count);

  const Settings& settings_;
  Table table_;
  std::optional<uint64_t> lock_;  // the hash of the last FENCE's name

 private:
  enum class Fence : uint8_t { kNone, kHeld, kFailed, kEnded, kLost };

  template <typename Work>
  MaybeFailure in_session(Work work);
  MaybeFailure connect();
  MaybeFailure inspect();
  MaybeFailure add_change(Write& write, std::vector<Change>& changes);

  Fence fence_ = Fence::kNone;
  std::string last_failure_;  // that has ended a session, or has kept one from beginning
};

}  // namespace cobnut::store_program
