// Holds the hash tables of one shard that were detached from their databases, because they were
// flushed or became empty, and frees them in small steps. A snapshot may pin tables. A pinned table
// is freed only after the snapshot has ended.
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

  // Takes over a table, to free it later. If lazy freeing has fallen behind, this call itself frees
  // up to as many bytes as the table holds (lazy_free_debt.h).
  void add(std::unique_ptr<Table> table);
  // Frees part of a table, for about 40 us. Returns false if there was nothing to free.
  bool free_step();

  // Pins these tables, and unpins those that were pinned before.
  void pin(std::span<const std::unique_ptr<Table>> tables);
  const std::vector<const Table*>& pinned() const { return pinned_; }

  // Returns the bytes that the retired tables still use for themselves and their segments.
  // EntryStore::retired_bytes() counts their entries.
  size_t metadata_bytes() const { return metadata_bytes_; }

 private:
  struct Retired {
    std::unique_ptr<Table> table;
    size_t entry_bytes = 0, metadata_bytes = 0;  // what this table adds to the two totals
    uint64_t cold_bytes = 0;  // size of its values in the SSD tier at the time of the flush
  };
  void weigh(Retired& retired);
  void pay_debt(size_t bytes_max);

  EntryStore& entries_;
  LazyFreeStats& values_;
  size_t metadata_bytes_ = 0;
  std::vector<Retired> to_free_;
  std::vector<const Table*> pinned_;  // indexed by each table's database at the time of pin()
  std::vector<Retired> kept_;         // retired tables that are still pinned
};

}  // namespace cobnut
