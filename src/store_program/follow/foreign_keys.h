// What the foreign keys between the tables of a map suggest for follow-tables. One thread.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "store_program/follow/table_list.h"
#include "store_program/sql/postgres_connection.h"

namespace cobnut::store_program {

class ForeignKeys {
 public:
  // Call it once, before all else. `others` are the OIDs of tables that the list may lack.
  MaybeFailure read(PostgresConnection& connection, int64_t deadline_ms, const TableList& list,
                    const std::set<uint32_t>& others);

  // The end of a sentence, with items for the tables that lead to no key. It may be empty.
  std::string advice() const;
  // Warns of each table that has no column though a path is known, or has the wrong column.
  void warn() const;

 private:
  using Names = std::vector<std::string>;
  // Each foreign key gives a link in both directions.
  struct Link {
    TableAndKey from, to;
    // The columns of `from` that equal these columns of `to`.
    std::optional<Names> counterpart_of(const Names& columns) const;
  };
  using Keys = std::multimap<uint32_t, Names>;                 // the columns of keys, by OID
  using Items = std::map<uint32_t, std::vector<std::string>>;  // proposed items, by OID

  Keys listed_keys(const std::set<uint32_t>& ignored) const;
  std::set<uint32_t> tables_with_known_key() const;
  std::set<uint32_t> tables_with_wrong_key() const;
  Items propose(const std::set<uint32_t>& ignored) const;
  void propose_for(uint32_t oid, const std::set<uint32_t>& reached, Keys& keys, Items& items) const;

  TableList list_;
  std::map<uint32_t, Names> names_;  // each table's name, by OID
  std::vector<Link> links_;
};

}  // namespace cobnut::store_program
