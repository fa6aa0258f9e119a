// The limits, texts and types that the server and cobnut-store must agree on.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut {

// The database sessions for the loads of all maps with one address, and for those of one map.
constexpr size_t kLoadSessionsMax = 9, kLoadSessionsOfMapMax = 4;
// If slow loads hold all of them, each further map may open one. Two maps can have 4 + 2.
constexpr size_t load_sessions_of(size_t maps) {
  return std::min(maps * kLoadSessionsOfMapMax, std::max(kLoadSessionsMax, maps + 4));
}

// How cobnut-store refuses an update of a row that does not exist. The quoted key stands between
// these two texts. The server recognizes them, also in its log.
constexpr char kMissingRowHead[] = "the row of the key ", kMissingRowTail[] = " no longer exists";

constexpr char kAnyTable[] = "*";

// A writer has a second session while a write is slow. This table has a row for each of the two.
constexpr size_t kWriterSessions = 2;
constexpr char kWritersTable[] = "cobnut_writers";

// A batch puts its id into a row of that table, if the row has this owner and the predecessor's id.
struct AttemptMark {
  std::string name, session, owner, predecessor, id;
};

// Why that table cannot be used, and the statements that mend it.
struct WritersFlaw {
  std::string cause;  // It follows the table's name in a sentence. It is empty if all is well.
  std::vector<std::string> statements;

  std::string text() const {
    std::string all = std::string("the table ") + kWritersTable + " " + cause +
                      ", so a crash or a lost connection can make Cobnut store a write twice. Run:";
    for (const std::string& statement : statements) all += " " + statement;
    return all;
  }
};

// What the catalog says about a column that holds a field of a hash, or the value of a string.
struct CatalogColumn {
  enum class Default : uint8_t { kNull, kConstant, kComputed };

  std::string name;
  bool is_linked = false;  // a foreign or unique key depends on its value
  Default default_kind = Default::kNull;
  std::string constant;     // spelled as a load would return it
  bool is_decimal = false;  // `numeric` or `decimal`
  int scale = -1;           // its digits after the point; -1: any number of them
};

// What the catalog of a database says about the table of a map. cobnut-store answers CATALOG with
// it. The defaults stand for a table of which nothing is known.
struct TableCatalog {
  std::string database;    // the same for all addresses of one database; empty: unknown
  bool has_checks = true;  // a constraint, a trigger or own SQL sees each write
  // These two lists are sorted. Their names serve only for comparisons.
  std::vector<std::string> tables = {kAnyTable};   // where the map's rows are
  std::vector<std::string> reached = {kAnyTable};  // where a delete may change further rows
  // A time has two colons, so its column stands here three times.
  std::vector<std::string> key_parts;  // the names of the key columns
  bool has_code = true;                // a write may run a trigger, a rule, a view or own SQL
  // The tables that chains of foreign keys join to this one, sorted. It is among them itself only
  // if it is part of such a key, or has a further unique key.
  std::vector<std::string> related = {kAnyTable};
  std::vector<CatalogColumn> columns;
};

// With --many-maps, a line of stderr has the name of a map, a tab, and a text without tabs. The
// server logs it as a warning, unless this tag stands before the text.
constexpr Bytes kNoticeTag = "notice\t";

// What `cobnut-store --report` tells `cobnut --check-config` about one map. Each line of its stderr
// begins with one of these tags, or else says why the store cannot work.
namespace report_tag {

constexpr Bytes kWarning = "-- warning: ";  // a comment, since a script may follow
constexpr Bytes kSql = "sql: ";             // a statement that the database lacks
constexpr Bytes kPlace = "place: ";         // where those must run, in words
constexpr Bytes kServer = "server: ";       // the same for all addresses of one database server
// RESOURCE MOST OTHERS OURS NAME. RESOURCE is `connections`, `senders` or `slots`. OTHERS and OURS
// are in use now, by other programs and by all servers of Cobnut.
constexpr Bytes kLimit = "limit: ";
// The parts of a TableCatalog.
constexpr Bytes kDatabase = "catalog: ", kTable = "stored in: ", kReached = "reaches: ";
constexpr Bytes kCode = "runs: ";  // only with `has_code`
// The parts of a WritersFlaw. If the map does not work, there are only statements.
constexpr Bytes kWritersFlaw = "writers: ", kWritersSql = "writers sql: ";

}  // namespace report_tag
}  // namespace cobnut
