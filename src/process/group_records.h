// Named texts that belong to the data of a master and its replicas, but are no keys: the roster of
// the group's copies, its slots, and those that are moving. Clients see none of them, and FLUSHALL
// keeps them.
//
// They travel as libraries of functions do. A change is the record "GROUPRECORD name value" in the
// stream, which only Cobnut's replicas unwrap. Each cycle of the data log repeats them all.
// Snapshots and dump.rdb hold them in auxiliary fields, which other servers pass over.
//
// Any thread may read them. They change while the first shard is held, as libraries do (I20).
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "base/bytes.h"
#include "base/mutex.h"

namespace cobnut {

class Effects;

class GroupRecords {
 public:
  static constexpr Bytes kCommand = "GROUPRECORD";
  static constexpr size_t kRecordsMax = 4096;
  using All = std::map<std::string, std::string, std::less<>>;

  std::string get(Bytes name) const;                    // empty: there is none
  All all(Bytes prefix = {}) const;                     // whose names begin with it
  uint64_t changes() const { return changes_.load(); }  // rises with each change
  uint64_t clears() const { return clears_.load(); }    // rises when all keys are replaced

  // An empty value removes the record. `effects`: nullptr if nobody is to hear of it. False: there
  // are kRecordsMax others, and nothing has changed.
  bool set(Effects* effects, Bytes name, Bytes value);
  void clear();  // all keys are replaced; nobody hears of it

  static bool is_record(std::span<const Bytes> words) {
    return words.size() == 3 && words[0] == kCommand;
  }

 private:
  mutable Mutex mutex_;
  All records_ GUARDED_BY(mutex_);
  std::atomic<uint64_t> changes_{0}, clears_{0};
};

}  // namespace cobnut
