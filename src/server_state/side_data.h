// Side data are persisted and replicated with the keys, but are no keys: the libraries of
// functions, the replica set records and the outbox. Each kind implements SideData and is added to
// Server::side_data. The log, dump.rdb, replication and the cluster know only that list.
//
//   D1  Each change of a kind is a command record (command_api/changes/record.h) in the stream of
//       changes. A record with a key has it as argument 1, and is written while the shard of that
//       key is held. A record without a key is written while the first shard is held (I20).
//   D2  Applied to an empty kind, the records of records() make it as it is now. Each compaction
//       and each dump has them all, because no mark keeps them in an older file.
//   D3  A compaction copies while clients go on. So a replay may meet a change before the copy of
//       what it changes, or a copy of what it has already. apply() accepts both.
//   D4  Side data count as data: a server is empty only if each kind is. FLUSHALL keeps them, and
//       no slot migration carries their records. Whatever replaces all keys replaces them too.
//   D5  A kind that belongs to the group goes with the keys when the node leaves its group
//       (cluster/ownership/README.md).
//
// All functions of a kind REQUIRE that all shards are held, unless they say otherwise.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut {

class Effects;
namespace rdb {
class FileWriter;
struct FileInfo;
}  // namespace rdb

class SideData {
 public:
  struct Traits {
    Bytes name;  // dump.rdb has the kind in fields whose names begin with "cobnut-" and this
    // The first argument of its records, which only Cobnut's replicas see. Empty: its records are
    // commands of Redis, which a replay runs as such.
    Bytes command = {};
    bool has_keys = false;  // Its records have keys, so each shard has a part of it.
    bool belongs_to_replica_set = false;
  };
  static constexpr size_t kSliceBytes = 32 << 10;

  explicit SideData(const Traits& its_traits) : traits(its_traits) {}
  virtual ~SideData() = default;
  SideData(const SideData&) = delete;
  SideData& operator=(const SideData&) = delete;

  const Traits traits;

  // Appends the records of one shard, from the name `from` on. It may stop after kSliceBytes, and
  // then returns the name with which the next call goes on. A kind without keys is asked only for
  // the first shard. REQUIRES: that shard is held.
  using Next = std::optional<std::string>;
  virtual Next records(size_t shard, const std::string& from, std::string& to) const = 0;
  // Replays a record, whose arguments are untrusted. It records the change again in `effects`,
  // unless that is nullptr. REQUIRES: only the shard of D1 is held.
  virtual Status apply(std::span<const Bytes> argv, Effects* effects) = 0;
  // Removes everything. `effects` gets records that do the same.
  virtual void clear(Effects* effects) = 0;
  virtual bool empty() const = 0;

  // These write and read the kind in dump.rdb. By default one auxiliary field has the records, and
  // other servers skip it. save() gets a snapshot of all records, and needs no shard. With
  // `replaces`, the file overwrites existing data that the kind would otherwise keep.
  virtual void save(Bytes records, rdb::FileWriter& file) const;
  virtual Status load(const rdb::FileInfo& file, bool replaces);

 protected:
  // Records a change of a kind without keys (D1).
  void write(Effects* effects, std::span<const Bytes> argv) const;
  static void append(std::string& to, std::span<const Bytes> argv);
  // Calls take(std::span<const Bytes>) for each record, until it fails or one is malformed.
  static Status for_each_record(Bytes records,
                                const std::function<Status(std::span<const Bytes>)>& take);
};

// Fixed before the loops start. From then on any thread may read the list itself.
class SideDataList {
 public:
  // The list owns the kind.
  template <typename Kind>
  Kind& add(std::unique_ptr<Kind> kind) {
    Kind& added = *kind;
    kinds_.push_back(std::move(kind));
    return added;
  }
  auto begin() const { return kinds_.begin(); }
  auto end() const { return kinds_.end(); }

  // The kind whose records begin with this argument; nullptr: there is none.
  SideData* of_command(Bytes command) const {
    for (const std::unique_ptr<SideData>& kind : kinds_) {
      if (!command.empty() && kind->traits.command == command) return kind.get();
    }
    return nullptr;
  }
  bool empty() const;  // True if each kind is empty. REQUIRES: all shards are held

 private:
  std::vector<std::unique_ptr<SideData>> kinds_;
};

// A snapshot of all side data, for a file that is written later.
class SideDataCopy {
 public:
  SideDataCopy() = default;
  SideDataCopy(const SideDataList& list, size_t shards);  // REQUIRES: all shards are held

  void save(rdb::FileWriter& file) const;  // Call it before the first key.

 private:
  std::vector<std::pair<const SideData*, std::string>> records_;
};

}  // namespace cobnut
