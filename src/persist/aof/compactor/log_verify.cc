#include "persist/aof/compactor/log_verify.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/text.h"
#include "executor/replay.h"
#include "keyspace/cold/materialized_entry.h"
#include "keyspace/scopes.h"
#include "keyspace/values/collection.h"
#include "memory/large.h"
#include "persist/aof/reader/log_reader.h"
#include "rdb/digest.h"

namespace cobnut::aof {
namespace {

class LocationCheck {
 public:
  LocationCheck(Server& server, const Inventory& files) : server_(server), files_(files) {
    empty_->shards.build(1, {.databases = 1,
                             .pages = empty_->pages,
                             .large = large_allocator(AllocatorKind::kPooled),
                             .budget = empty_->budget,
                             .now_ms = 0});
    ASSERT(empty_->shards[0]->lock.try_lock());
  }
  // unlock_to() needs an event loop to run queued work. Nothing is queued, so any loop is fine.
  ~LocationCheck() { empty_->shards[0]->lock.unlock_to(*server_.loops[0]); }

  Status run() {
    for (Shard* shard : server_.shards) note_keys(*shard);
    for (const auto& [name, file] : files_.all()) {
      if (Status checked = check_file(name, file); !checked.ok())
        return Error{file_name(name.number, name.kind) + ": " + checked.error()};
    }
    for (const auto& [spot, entry] : entries_) {
      // A key may point to a .kept file of an unfinished compaction, which `files_` does not list.
      if (spot.file.kind == FileHeader::Kind::kLog || files_.all().contains(spot.file))
        return Error{"no file has the record of " + printable(entry->key())};
    }
    return Ok{};
  }

 private:
  struct RecordRef {
    FileName file;  // holds the serial (log_inventory.h) of a .log file, not its number on disk
    uint32_t shard = 0;
    uint64_t index = 0;
    auto operator<=>(const RecordRef&) const = default;
  };

  static FileName file_of(LogLocation::Area area, const LogLocations::Run& run) {
    const bool is_kept = area != LogLocation::Area::kStream;
    return {is_kept ? FileHeader::Kind::kKept : FileHeader::Kind::kLog, run.file};
  }

  void note_keys(Shard& shard) {
    using enum LogLocation::Area;
    Keyspace& keyspace = shard.keyspace;
    const LogLocations& locations = keyspace.locations();
    for (const LogLocation::Area area : {kStream, kYoung, kOld}) {
      for (const LogLocations::Run& run : locations.runs(area))
        counted_[file_of(area, run)][shard.lock.id()] = run.count;
    }
    const auto note = [&](Bytes, const Entry& entry) {
      if (!entry.location()) return;
      const uint64_t number = locations.number_of(entry.location());
      const std::span<const LogLocations::Run> runs = locations.runs(entry.location().area());
      const auto after = std::ranges::upper_bound(runs, number, {}, &LogLocations::Run::first);
      RecordRef spot;
      if (after != runs.begin())
        spot = {file_of(entry.location().area(), after[-1]), shard.lock.id(),
                number - after[-1].first};
      entries_.emplace(spot, &entry);
    };
    const IgnoreExpiry still(keyspace);
    for (int db = 0; db < keyspace.databases(); db++) keyspace.reader(db).for_each(note);
  }

  Status check_file(FileName name, const Inventory::File& file) {
    auto bytes = FileBytes::read(files_.directory + "/" + file_name(name.number, name.kind));
    RETURN_IF_ERROR(bytes);
    auto header = decode_file_header((*bytes)->bytes().substr(0, FileHeader::kBytes));
    RETURN_IF_ERROR(header);
    if (name.kind == FileHeader::Kind::kLog) name.number = file.serial;
    std::map<uint32_t, uint64_t> found;  // the number of full-value records, by shard
    FrameReader reader(*header, (*bytes)->bytes());
    std::vector<Bytes> argv;
    Record record;
    for (FileFrame frame; reader.next(&frame);) {
      for (Bytes rest = frame.records; !rest.empty();) {
        if (!read_record(&rest, &argv, &record)) return Error{"a record is malformed"};
        if (!record.is_whole()) continue;
        const auto shard =
            static_cast<uint32_t>(server_.shards.index_of(key_position(record.key_name())));
        const auto node = entries_.extract({name, shard, found[shard]++});
        RETURN_IF_ERROR(node ? compare(record, frame, *node.mapped()) : Ok{});
      }
    }
    if (!reader.problem().empty()) return Error{std::string(reader.problem())};
    if (found != counted_[name]) return Error{"it has other records than were counted"};
    return Ok{};
  }

  Status compare(Record record, const FileFrame& frame, const Entry& entry) {
    if (record.key_name() != entry.key())
      return Error{"the place of " + printable(entry.key()) + " has another key"};
    if (entry.location().is_changed() || record.is_fragment()) return Ok{};
    const Key key(entry.key());
    const MaterializedEntry whole(server_.shards.of(key.position).keyspace, entry);
    if (!whole) return Error{"the cold value of " + printable(entry.key()) + " cannot be read"};
    Keyspace& scratch = empty_->shards[0]->keyspace;
    Replay replay(*empty_);
    replay.set_ignores_expiry((frame.header.flags & FrameHeader::kBeforeAllExpiry) != 0);
    record.db = 0;
    RETURN_IF_ERROR(replay.apply(record, frame.header.now_ms));
    const IgnoreExpiry still(scratch);
    const Found made = scratch.peek(0, key);
    const bool is_same =
        made && made->expiry_ms() == entry.expiry_ms() &&
        made->has_map_ttl() == entry.has_map_ttl() &&
        entry.is_sticky() == ((record.flags & Record::kStays) != 0) &&
        rdb::value_digest(*made.entry, 0).hex() == rdb::value_digest(*whole, 0).hex();
    if (made) scratch.remove(0, key, made, Event::kNone);
    while (scratch.heap().free_step()) {
    }
    return is_same ? Status(Ok{})
                   : Error{"the record of " + printable(entry.key()) + " gives another value"};
  }

  Server& server_;
  const Inventory& files_;
  const std::unique_ptr<Server> empty_ = std::make_unique<Server>(Options{}, 1);
  std::multimap<RecordRef, const Entry*> entries_;  // keys whose AOF record has not been found yet
  std::map<FileName, std::map<uint32_t, uint64_t>> counted_;
};

}  // namespace

Status verify_locations(Server& server, const Inventory& files) {
  return LocationCheck(server, files).run();
}

}  // namespace cobnut::aof
