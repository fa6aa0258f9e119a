// Turns the writes of one map into statements, of which each changes only its own columns.
//
// A row that exists gets an UPDATE, and any other an INSERT. An upsert alone would fail on a NOT
// NULL column that the write does not name, and would run the INSERT triggers. For a remote
// database one query finds the rows first, so that all statements are known before the first is
// sent. PostgreSQL then gets them in one pipeline.
// Consecutive INSERTs share a statement there, if the dialect allows it for the table.
//
// A trigger, a rule or a policy may skip a row without an error. So a statement that counts no row
// is refused, unless the table then has what the write asked for.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "store_program/sql/database.h"
#include "store_program/sql/dialect.h"

namespace cobnut::store_program {

inline Failure failed_condition() { return refused("a condition has failed"); }

class WriteBatch {
 public:
  WriteBatch(const Settings& settings, const SqlTable& table, Database& database)
      : settings_(settings),
        dialect_(SqlDialect::of(settings)),
        table_(table),
        database_(database) {}

  enum class State : uint8_t { kAbsent, kLive, kExpired };
  struct Step {
    Write* write;
    State state = State::kLive;  // what is known about the write's row
    bool inserts = false;
    bool is_repeated = false;           // its first statement has missed the row
    const WriteShape* shape = nullptr;  // nullptr: it is a DELETE, or uses the user's `save`
  };
  using Steps = std::vector<Step>;  // each key occurs once
  using RowsByKey = std::unordered_map<Bytes, const Cells*>;

  Database& database() const { return database_; }
  const Settings& settings() const { return settings_; }

  // What is wrong with the write, whatever its row has.
  MaybeFailure check(const Write& write) const;
  // Runs the steps in the open transaction. REQUIRES: only the first has conditions.
  MaybeFailure apply(Steps& steps);
  // Keeps only the keys that have a row.
  MaybeFailure keep_existing(std::vector<const std::string*>& keys);

 private:
  friend class WritePipeline;
  using OwnSave = std::pair<const Write*, SqlCall*>;

  bool needs_state(const Write& write) const;
  std::vector<SqlCall> ask_states(const Steps& steps, SqlTable::Statement statement);
  void take_states(std::span<SqlCall> calls, Steps& steps);
  MaybeFailure lock_expired_rows(Steps& steps);
  void ask_cells(std::span<const Step> steps, std::vector<SqlCall>& calls);
  bool meets_conditions(Write& write, const RowsByKey& rows) const;
  MaybeFailure compare(Step& step);
  MaybeFailure refusal_of(const Step& step) const;
  std::vector<size_t> group(std::span<SqlCall> calls, const Steps& steps,
                            std::vector<SqlCall>& groups);
  MaybeFailure ask_defaults(std::map<std::string, std::string>& defaults);
  bool sets_value(const Write& write) const;
  MaybeFailure find_rows(Steps& steps, SqlTable::Statement statement);
  template <typename Items, typename WriteOf>
  MaybeFailure query_rows(SqlTable::Statement statement, const Items& items, WriteOf write_of,
                          RowsByKey& rows);
  MaybeFailure lock_rows(Steps& steps);
  static State state_of(const Write& write, const RowsByKey& rows);
  MaybeFailure send(Steps& steps, Steps& missed);
  MaybeFailure run_remotely(std::span<SqlCall> calls, Steps& steps);
  MaybeFailure judge_counts(std::span<SqlCall> calls, const Steps& steps, Steps& missed);
  MaybeFailure judge_skipped_saves(std::span<const std::pair<const Step*, SqlCall*>> saves);
  MaybeFailure judge_skipped_deletes(const Steps& deletes, Steps& missed);
  MaybeFailure run_at_once(Step& step, std::optional<SqlCall>& call);
  std::optional<SqlCall> call_of(Step& step);
  const std::pair<const WriteShape, Sql>& statement_of(const WriteShape& shape);
  std::optional<const std::string*> given_value(const Write& write, const Column& column) const;
  const std::string* given_expiry(const Write& write);
  MaybeFailure judge_uncounted(std::span<const OwnSave> saves);
  bool is_stored(const Write& write, const Cells& row) const;
  MaybeFailure read_back(Steps& steps);
  MaybeFailure find_changed_values(const Steps& steps);
  MaybeFailure find_defaults(Steps& steps);
  void add_key(const Write& write, SqlCall& call) {
    table_.key.bind(write.key, call.parameters, texts_);
  }
  RowsByKey by_key(std::vector<Cells>& rows) const;
  bool has_round_trips() const { return dialect_.traits.is_remote; }
  bool is_own_save(const Write& write) const;
  bool is_own(const Write& write) const;
  MaybeFailure refuse_skipped(const Step& step);
  MaybeFailure refuse(std::string cause);

  const Settings& settings_;
  const SqlDialect& dialect_;
  const SqlTable& table_;
  Database& database_;
  const std::string name_ = settings_.table.empty() ? "" : table_name(settings_);
  bool is_pipelined_ = false;  // a WritePipeline uses this object
  std::map<WriteShape, Sql> statements_;
  // No write changes another row of the table, so INSERTs may share statements.
  bool may_group_ = has_round_trips() && table_.statements[SqlTable::kMayGroup].text.empty();
  WriteShape shape_;                 // each write reuses it, which saves allocations
  ParameterTexts texts_;             // expiries, and parts of keys
  std::vector<Cells> queried_rows_;  // the result of query_rows() points into them
};

// Runs the statement for the keys of these items. `rows` is valid until the next call.
template <typename Items, typename WriteOf>
MaybeFailure WriteBatch::query_rows(SqlTable::Statement statement, const Items& items,
                                    WriteOf write_of, RowsByKey& rows) {
  SqlCall call{&table_.statements[statement]};
  for (const auto& item : items) add_key(*std::invoke(write_of, item), call);
  if (auto failure = database_.change({&call, 1})) return failure;
  queried_rows_ = std::move(call.rows);
  rows = by_key(queried_rows_);
  return {};
}

}  // namespace cobnut::store_program
