// Finds the tables that a map follows in PostgreSQL's catalog, and notices when they change (P4).
// It reads no row of these tables. One thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "store_program/follow/pgoutput.h"
#include "store_program/follow/table_list.h"
#include "store_program/sql/postgres_connection.h"

namespace cobnut::store_program {

class Catalog {
 public:
  Catalog(const Settings& settings, PostgresConnection& connection)
      : settings_(settings), connection_(connection) {}

  // Call it once, before all else. It appends the statements that a stream still needs.
  MaybeFailure inspect(int64_t deadline_ms, std::vector<std::string>& missing_sql);
  const FollowedRelations& relations() const { return relations_; }

  // P4 and P6. The caller finishes the pipeline between these two.
  size_t send_check();
  MaybeFailure judge_check(size_t reply) const;

 private:
  MaybeFailure add_table_of_map();
  MaybeFailure add_listed_table(const TableListItem& item);
  MaybeFailure find_read_tables();
  MaybeFailure take_fingerprint();
  MaybeFailure add_relations(const TableAndKey& followed);
  MaybeFailure finish() { return connection_.finish(deadline_ms_); }

  const Settings& settings_;
  PostgresConnection& connection_;
  int64_t deadline_ms_ = 0;  // of inspect()

  std::vector<TableAndKey> tables_;
  FollowedRelations relations_;
  std::map<uint32_t, std::string> unfollowed_;  // the names of other tables that loads read, by OID

  std::vector<std::string> watched_;  // the tables and views, as SQL names them
  std::string check_sql_;
  std::string fingerprint_;
};

}  // namespace cobnut::store_program
