#include "store_program/mirror/method.h"

namespace cobnut::store_program {

MaybeFailure query_method(const Settings& settings, const SqlTable& table, Database& database,
                          MirrorMethod& method) {
  if (settings.kind == DriverKind::kMysql) {
    method = {MirrorMethod::kPoll, "MySQL and MariaDB report no changes"};
    return {};
  }
  CatalogReader reader{.database = database, .needs_table = false};
  method = settings.kind == DriverKind::kSqlite ? method_of_sqlite(settings, reader)
                                                : method_of_postgres(settings, table, reader);
  if (!reader.failure) return {};
  if (!lies_in_statement(*reader.failure) || database.is_outdated() || !database.is_open())
    return reader.failure;
  method = {MirrorMethod::kCompare, "the catalog cannot be read: " + reader.failure->text};
  return {};
}

}  // namespace cobnut::store_program
