// The tables of one shard that no database has any more, since they were flushed or are empty. They
// are freed in steps. A snapshot may pin tables, and those are freed only after it has ended.
//
// Owner: the thread that holds the shard.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "keyspace/table/table.h"

namespace cobnut {

class RetiredTables {
 public:
  explicit RetiredTables(EntryStore& entries)
      : entries_(entries), values_(entries.heap().lazy_free_stats()) {}
  RetiredTables(const RetiredTables&) = delete;
  RetiredTables& operator=(const RetiredTables&) = delete;
  ~RetiredTables();

  // The caller may have to free as many bytes as the table has (lazy_free_debt.h).
  void add(std::unique_ptr<Table> table);
  bool free_step();  // about 40 us. False: there was nothing to free

  void pin(std::span<const std::unique_ptr<Table>> tables);  // in place of those before
  const std::vector<const Table*>& pinned() const { return pinned_; }

  // What they still take, besides EntryStore::retired_bytes().
  size_t metadata_bytes() const { return metadata_bytes_; }

 private:
  struct Retired {
    std::unique_ptr<Table> table;
    size_t entry_bytes = 0, metadata_bytes = 0;  // its share of the sums
    uint64_t cold_bytes = 0;                     // of its values in the tier, when it was flushed
  };
  void weigh(Retired& retired);
  void pay_debt(size_t bytes_max);

  EntryStore& entries_;
  LazyFreeStats& values_;
  size_t metadata_bytes_ = 0;
  std::vector<Retired> to_free_;
  std::vector<const Table*> pinned_;  // by the database that they were in then
  std::vector<Retired> kept_;         // those that are pinned
};

}  // namespace cobnut
