// Named texts that belong to the data of a master and its replicas, but are no keys: the roster of
// the replica set's copies, its slots, those that are moving, and the definitions of search
// indexes. FLUSHALL keeps all except these definitions.
//
// They are side data. A change is the record "GROUPRECORD name value", and dump.rdb has one
// auxiliary field for each name. Both formats say "group" for a replica set.
//
// Any thread may read them. They change while the first shard is held (I20).
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "base/bytes.h"
#include "base/mutex.h"
#include "server_state/side_data.h"

namespace cobnut {

class ReplicaSetRecords final : public SideData {
 public:
  static constexpr Bytes kCommand = "GROUPRECORD";
  static constexpr Bytes kIndexPrefix = "index:";  // the names of the records of search indexes
  static constexpr size_t kRecordsMax = 4096;
  using All = std::map<std::string, std::string, std::less<>>;

  ReplicaSetRecords()
      : SideData({.name = "group-record:", .command = kCommand, .belongs_to_replica_set = true}) {}

  std::string get(Bytes name) const;                    // empty: there is none
  All all(Bytes prefix = {}) const;                     // whose names begin with it
  uint64_t changes() const { return changes_.load(); }  // rises with each change
  uint64_t clears() const { return clears_.load(); }    // rises with each clear()

  // An empty value removes the record. `effects`: nullptr if nobody is to hear of it. False: there
  // are kRecordsMax others, and nothing has changed.
  bool set(Effects* effects, Bytes name, Bytes value);

  // -- SideData
  Next records(size_t shard, const std::string& from, std::string& to) const override;
  Status apply(std::span<const Bytes> argv, Effects* effects) override;
  void clear(Effects* effects) override;
  bool empty() const override;
  void save(Bytes records, rdb::FileWriter& file) const override;
  Status load(const rdb::FileInfo& file, bool replaces) override;

 private:
  mutable Mutex mutex_;
  All records_ GUARDED_BY(mutex_);
  std::atomic<uint64_t> changes_{0}, clears_{0};
};

}  // namespace cobnut
