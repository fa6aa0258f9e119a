#include "store_drivers/sql/key_index.h"

#include <algorithm>

#include "store_drivers/serving.h"

namespace cobnut::store_drivers {
namespace {

// By DriverKind. A table gives at least one row, and the first column of each index over all rows.
constexpr const char* kLeadingColumnsSql[] = {
    "SELECT attname FROM pg_class c"
    " LEFT JOIN pg_index ON indrelid = c.oid AND indisvalid AND indpred IS NULL"
    " LEFT JOIN pg_attribute ON attrelid = c.oid AND attnum = indkey[0]"
    " WHERE c.oid = $1::regclass AND relkind IN ('r', 'p', 'm')",

    "SELECT NULL FROM sqlite_master WHERE type = 'table' AND name = $1 COLLATE NOCASE"
    " UNION ALL SELECT name FROM pragma_table_xinfo($1) WHERE pk = 1"
    " UNION ALL SELECT k.name FROM pragma_index_list($1) i, pragma_index_info(i.name) k"
    " WHERE k.seqno = 0 AND NOT i.partial",

    "SELECT column_name FROM information_schema.statistics"
    " WHERE table_name = $1 AND table_schema = coalesce($2, database()) AND seq_in_index = 1"
    " UNION ALL SELECT NULL FROM information_schema.tables"
    " WHERE table_name = $1 AND table_schema = coalesce($2, database()) AND table_type <> 'VIEW'"};

}  // namespace

void warn_of_unindexed_key(const Settings& settings, const KeyColumns& key, Database& database) {
  const std::vector<std::string>& names = settings.table;
  const std::string name =
      settings.kind == DriverKind::kPostgres ? table_name(settings) : names.back();
  Parameters parameters = {&name};
  if (settings.kind == DriverKind::kMysql)
    parameters.push_back(names.size() > 1 ? &names.front() : nullptr);
  const Sql sql{"check", kLeadingColumnsSql[static_cast<size_t>(settings.kind)],
                std::vector(parameters.size(), Column::kText)};
  SqlCall call{&sql, parameters};
  const auto serves = [&](const Cells& row) { return key.has(row[0].value_or("")); };
  if (database.read(call) || call.rows.empty() || std::ranges::any_of(call.rows, serves)) return;
  warn_operator("no index of the table begins with the key " + key.name() +
                ", so each load may read the whole table");
}

}  // namespace cobnut::store_drivers
