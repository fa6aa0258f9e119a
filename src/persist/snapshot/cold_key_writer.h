// Writes cold keys to a dump, in batches of one ReadAhead. A second thread reads the next batch
// while the owner encodes, compresses and writes this one. Neither needs a shard for that.
//
// Memory: the values of two batches. The thread begins with the first batch.
// Owner: the thread that writes the file. It calls nothing between two slices of a large value.
#pragma once

#include <atomic>
#include <functional>
#include <list>
#include <utility>

#include "base/result.h"
#include "base/worker.h"
#include "executor/tier/read_ahead.h"
#include "keyspace/cold/materialized_entry.h"
#include "keyspace/keyspace.h"
#include "rdb/file_writer.h"
#include "rdb/key_records.h"

namespace cobnut {

// A key of a dump whose value is in the tier, with all that its record needs of the shard. The key
// itself may change or go afterwards, since the stub keeps the old value (T1, T2).
//
// Owner: one thread at a time. Only the constructor needs the shard.
struct ColdKey {
  ColdKey(const Keyspace& its_home, int its_db, const Entry& entry)
      : home(its_home), db(its_db), use(rdb::use_of(home, entry)), stub(home, entry) {}

  const Keyspace& home;
  int db;  // in the dump
  AccessHistory use;
  PinnedStub stub;
};

// A list, so that no large array is copied while a shard is held.
using ColdKeys = std::list<ColdKey>;

class ColdKeyWriter {
 public:
  // The writer calls it for a value that cannot be read. Ok: the key is left out.
  using OnFault = std::function<Status(const ColdKey&, tier::Fault)>;

  ColdKeyWriter(rdb::FileWriter& file, const rdb::FileForm& form, OnFault on_fault)
      : file_(file), records_(form), on_fault_(std::move(on_fault)) {}

  Status take_some(ColdKeys& keys);  // takes at most one batch from the front
  Status flush();                    // the file then has all keys that were taken

 private:
  struct Batch {
    ColdKeys keys;
    ReadAhead ahead;
  };

  Status advance();
  Batch exchange_loading(Batch next);
  void load_batches();
  Status write(const ColdKeys& keys);

  rdb::FileWriter& file_;
  rdb::KeyRecords records_;
  const OnFault on_fault_;
  Batch gathered_;
  Batch loading_;  // the second thread has it while `is_loading_`
  std::atomic<bool> is_loading_{false};
  WakeEvent loaded_;
  Worker worker_;
};

}  // namespace cobnut
