// What PostgreSQL's catalog says of the tables and views of one map. It tells DDL that may change
// rows or silence the stream from DDL that cannot (P4). One thread.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>

#include "store_program/sql/postgres_connection.h"

namespace cobnut::store_program {

inline Failure altered_table() {
  return unavailable("a followed table or the publication has been altered");
}

class Fingerprint {
 public:
  explicit Fingerprint(PostgresConnection& connection) : connection_(connection) {}

  // Call it once, before all else. `names` are as SQL spells them.
  MaybeFailure take(std::span<const std::string> names, bool has_own_sql, int64_t deadline_ms);
  // Lets renew() pass over the columns that loads do not read. `used` has the columns that the map
  // itself names, and an empty name stands for all. REQUIRES: the map has no SQL of its own.
  using UsedColumns = std::set<std::pair<uint32_t, std::string>>;  // with the OID of their table
  MaybeFailure find_read_columns(const UsedColumns& used, int64_t deadline_ms);

  // It differs if the tables may have been out of the publication for a while.
  std::string publication() const;
  // Whether a transaction that is not visible, or was rolled back, has altered the publication.
  bool is_publication_in_doubt() const;
  // Fails if Citus keeps the rows of a table in shards.
  MaybeFailure check_distribution() const;

  // A check compares only a hash of the properties. prepare_checks() comes first in its
  // transaction.
  static void prepare_checks(PostgresConnection& connection);
  size_t send_check();
  bool has_changed(size_t reply) const { return connection_.text(reply) != hash_; }

  // Reads the properties again, and fails unless each change is harmless. The caller must judge the
  // partitions and child tables that are new.
  MaybeFailure renew(int64_t deadline_ms, std::set<uint32_t>& new_tables);

 private:
  // A catalog row gets a new xmin with each change. So a new version may hide a change of the
  // meaning that was undone. It passes only if a harmless property has changed with it.
  struct Property {
    std::string meaning, version, harmless;
  };
  struct Subject {
    std::string kind;
    uint32_t oid;
    std::string part;
    auto operator<=>(const Subject&) const = default;
  };
  using Properties = std::map<Subject, Property>;

  MaybeFailure read_properties(int64_t deadline_ms);
  bool is_unread_column(const Subject& subject) const;
  bool keeps(const Properties& old) const;

  PostgresConnection& connection_;
  std::string with_properties_sql_;
  PostgresConnection::Texts parameters_;
  Properties properties_;
  std::string hash_;
  // The numbers of the columns that loads read, by OID. In other tables they may read any column.
  std::map<uint32_t, std::set<std::string>> read_columns_;
};

}  // namespace cobnut::store_program
