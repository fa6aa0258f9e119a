#ifdef COBNUT_HAS_POSTGRES

#include "store_program/follow/open_transactions.h"

#include "store_program/follow/catalog_sql.h"

namespace cobnut::store_program {
namespace {

// A transaction keeps its locks until it is visible, also while it is prepared or waits for a
// standby. VACUUM and ANALYZE take ShareUpdateExclusiveLock, and change no row.
constexpr char kWritersSql[] = R"(
WITH locks AS MATERIALIZED (SELECT * FROM pg_locks WHERE granted)
SELECT transactionid FROM locks WHERE locktype = 'transactionid' AND mode = 'ExclusiveLock'
  AND virtualtransaction IN (SELECT virtualtransaction FROM locks
    WHERE locktype = 'relation' AND relation = ANY($1::oid[])
      AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
      AND mode NOT IN ('AccessShareLock', 'RowShareLock', 'ShareUpdateExclusiveLock'))
UNION ALL SELECT backend_xid FROM pg_stat_activity
  WHERE $2 AND datname = current_database() AND backend_xid IS NOT NULL
UNION ALL SELECT transaction FROM pg_prepared_xacts WHERE $2 AND database = current_database())";

// A transaction gets an xid when it asks for such a lock.
constexpr char kLockersSql[] = R"(
WITH locks AS MATERIALIZED (TABLE pg_locks)
SELECT transactionid FROM locks WHERE locktype = 'transactionid' AND mode = 'ExclusiveLock'
  AND virtualtransaction IN (SELECT virtualtransaction FROM locks
    WHERE locktype = 'relation' AND mode = 'AccessExclusiveLock'
      AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
      AND ARRAY[relation, pg_partition_root(relation)::oid] && $1::oid[]))";

// Only members of pg_read_all_stats see when the transaction of another role has begun.
constexpr char kOldestWriterSql[] = R"(
SELECT format('%s, database %L, age %s', who, datname,
    coalesce(floor(extract(epoch FROM clock_timestamp() - since)) || ' s',
      'unknown without pg_read_all_stats'))
  FROM (SELECT backend_xid, format('pid %s, application %L', pid, application_name), datname,
      xact_start FROM pg_stat_activity WHERE backend_xid IS NOT NULL
    UNION ALL SELECT transaction, format('prepared as %L', gid), database, prepared
      FROM pg_prepared_xacts) writers(id, who, datname, since)
  WHERE $1::text[] = '{}' OR id::text = ANY($1) ORDER BY age(id) DESC LIMIT 1)";

void add_xids(const PostgresConnection& connection, size_t reply, std::set<uint32_t>& xids) {
  for (int row = 0; row < connection.rows(reply); row++)
    xids.insert(parse_uint(connection.text(reply, row)).value_or(0));
}

}  // namespace

MaybeFailure find_writers(PostgresConnection& connection, int64_t deadline_ms,
                          const std::set<uint32_t>& oids, bool takes_all,
                          std::set<uint32_t>& xids) {
  if (oids.empty() && !takes_all) return {};
  const size_t writers =
      connection.send_once(kWritersSql, {number_array(oids), takes_all ? "t" : "f"});
  if (auto failure = connection.finish(deadline_ms)) return failure;
  add_xids(connection, writers, xids);
  return {};
}

std::string describe_oldest_writer(PostgresConnection& connection, int64_t deadline_ms,
                                   const std::set<uint32_t>& xids) {
  const size_t oldest = connection.send_once(kOldestWriterSql, {number_array(xids)});
  return connection.finish(deadline_ms) || connection.rows(oldest) == 0 ? ""
                                                                        : connection.text(oldest);
}

std::string describe_oldest_locker(PostgresConnection& connection, int64_t deadline_ms,
                                   const std::set<uint32_t>& oids) {
  const size_t lockers = connection.send_once(kLockersSql, {number_array(oids)});
  std::set<uint32_t> xids;
  if (!connection.finish(deadline_ms)) add_xids(connection, lockers, xids);
  return xids.empty() ? "" : describe_oldest_writer(connection, deadline_ms, xids);
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
