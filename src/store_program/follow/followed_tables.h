// Finds the tables that a map follows in PostgreSQL's catalog, and notices when they change (P4).
// It reads no row of these tables. One thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "store_program/follow/fingerprint.h"
#include "store_program/follow/lookup_plan.h"
#include "store_program/follow/pgoutput.h"
#include "store_program/follow/table_list.h"
#include "store_program/sql/postgres_connection.h"

namespace cobnut::store_program {

// These check the setting synchronous_standby_names (P6).
constexpr char kStandbyNamesSql[] = "SELECT current_setting('synchronous_standby_names')";
MaybeFailure check_standby_names(Bytes names);

// A failure may leave a transaction open.
class FollowedTables {
 public:
  FollowedTables(const Settings& settings, PostgresConnection& connection)
      : settings_(settings), connection_(connection), fingerprint_(connection) {}

  // Call it once, before all else. It appends the statements that a stream still needs.
  MaybeFailure inspect(int64_t deadline_ms, std::vector<std::string>& missing_sql);
  const FollowedRelations& relations() const { return relations_; }
  // The OIDs that the settings name, also after inspect() has failed for a lock.
  std::set<uint32_t> named_oids() const;
  const LookupPlan& lookup_plan() const { return lookup_plan_; }

  Fingerprint& fingerprint() { return fingerprint_; }
  // Call it when the fingerprint has changed. It fails unless the map may keep its keys. The reader
  // must then get the new relations() before it reads on.
  MaybeFailure review(int64_t deadline_ms, const PgoutputReader& reader);

 private:
  void begin();
  MaybeFailure add_empty_tables(const std::set<uint32_t>& oids);
  MaybeFailure add_table_of_map();
  MaybeFailure add_listed_table(const TableListItem& item);
  MaybeFailure add_path(const TableListItem& item);
  MaybeFailure check_needs(std::vector<std::string>& missing_sql);
  MaybeFailure with_advice(Failure mistake);
  MaybeFailure warn();
  MaybeFailure find_read_tables();
  MaybeFailure take_fingerprint();
  MaybeFailure find_read_columns();
  MaybeFailure add_all_relations();
  MaybeFailure add_relations(const TableAndKey& followed, PathId path);
  MaybeFailure plan_paths(bool has_grants);
  MaybeFailure finish() { return connection_.finish(call_deadline_ms_); }

  const Settings& settings_;
  PostgresConnection& connection_;
  int64_t call_deadline_ms_ = 0;

  std::vector<std::string> key_columns_;
  uint32_t oid_of_map_ = 0;  // the OID of the setting `table`
  TableList list_;
  MaybeFailure wrong_path_;             // the first one that names what does not exist
  std::set<uint32_t> wrong_path_oids_;  // the tables of such paths
  std::vector<PublishedKey> keys_;      // for each table of the list
  LookupPlan lookup_plan_;
  FollowedRelations relations_;
  std::map<uint32_t, std::string> unfollowed_;  // the names of other tables that loads read, by OID

  std::vector<std::string> watched_;  // the tables and views, as SQL names them
  Fingerprint fingerprint_;
};

}  // namespace cobnut::store_program
