#include "persist/aof/replay/log_applier.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/format.h"
#include "base/log.h"
#include "base/prefetch.h"
#include "command_api/changes/value_record.h"
#include "command_api/key_flags.h"
#include "executor/tier/loading.h"
#include "executor/tier/read_ahead.h"
#include "keyspace/scopes.h"
#include "keyspace/upkeep.h"
#include "persist/aof/compactor/unlogged_maps.h"
#include "persist/aof/replay/rendezvous.h"

namespace cobnut::aof {
namespace {

// The generation of a kept file is not on disk. What survives either one goes to an old file.
LogLocation::Area area_of(const CheckedFile& file) {
  return file.kind == FileHeader::Kind::kLog ? LogLocation::Area::kStream : LogLocation::Area::kOld;
}

// False: the marks of its older file leave the record out.
bool is_to_apply(const CheckedFile& file, const SortedFile::Keyed& record) {
  return file.marks == nullptr || record.marks != nullptr;
}

// The records of a shard lie all over the file.
void prefetch_keyed(const CheckedFile& file, const SortedFile::Keyed& record) {
  constexpr size_t kFetchedBytesMax = 512, kCacheLineBytes = 64;
  if (!is_to_apply(file, record)) return;
  const size_t bytes = std::min<size_t>(record.bytes, kFetchedBytesMax);
  for (size_t at = 0; at < bytes; at += kCacheLineBytes) prefetch(record.begin + at);
  prefetch(record.begin + bytes - 1);
  prefetch(&file.frames[record.frame].records);
}

}  // namespace

LogApplier::LogApplier(Server& server, const LogReader& reader, bool skips, size_t first,
                       size_t count, Rendezvous* rendezvous)
    : server_(server),
      reader_(reader),
      skips_(skips),
      shards_(server.shards.all().subspan(first, count)),
      rendezvous_(rendezvous),
      replay_(server, first, count),
      options_(server.options.current()),
      first_(first),
      gives_locations_(options_.appendonly && !server.aof.on.load()),
      whole_(reader.from() == 0) {}

void LogApplier::begin() {
  began_ms_ = wall_clock_ms();
  expires_ = shards_[0]->keyspace.upkeep().active_expire();
  for (Shard* shard : shards_) {
    shard->advance_clock(monotonic_clock_ms());
    shard->keyspace.upkeep().set_active_expire(false);
  }
}

void LogApplier::drop_unfinished() {
  for (const auto& [db, name] : parts_.unfinished()) {
    const Key key(name);
    Keyspace& home = *replay_.home_of(key);
    const IgnoreExpiry still(home);
    const Found found = db >= 0 && db < home.databases() ? home.peek(db, key) : Found();
    if (!found) continue;
    home.remove(db, key, found, Event::kNone);
    const Bytes argv[] = {"DEL", name};
    append_record(removals_,
                  {.flags = Record::kGone, .db = static_cast<uint16_t>(db), .argv = argv});
  }
  if (!removals_.empty())
    log::warning("aof", "the AOF holds only a part of some large values: their keys are skipped");
}

void LogApplier::end() {
  drop_unfinished();
  for (Shard* shard : shards_) {
    shard->advance_clock(monotonic_clock_ms());
    shard->keyspace.upkeep().set_active_expire(expires_);
  }
}

Status LogApplier::apply(const SortedFile& sorted) {
  const CheckedFile& file = sorted.file();
  for (const SortedFile::Section& section : sorted.sections()) {
    RETURN_IF_ERROR(apply_keyed(file, sorted.records(section, first_, shards_.size())));
    RETURN_IF_ERROR(end_section(file, section));
  }
  end_file(file);
  return Ok{};
}

Status LogApplier::apply_keyed(const CheckedFile& file,
                               std::span<const SortedFile::Keyed> records) {
  const Shard* fetched = nullptr;
  for (size_t i = 0; i < records.size(); i++) {
    if (i + kBatch < records.size()) {
      const SortedFile::Keyed& later = records[i + kBatch];
      const Shard* const shard = &server_.shards.of(later.position);
      if (std::exchange(fetched, shard) != shard) shard->prefetch_fields(LockMode::kExclusive);
      prefetch_keyed(file, later);
    }
    take(file, records[i]);
    if (batch_size_ < kBatch) continue;
    RETURN_IF_ERROR(apply_batch(file));
  }
  return Ok{};
}

void LogApplier::take(const CheckedFile& file, const SortedFile::Keyed& keyed) {
  Keyspace& home = server_.shards.of(keyed.position).keyspace;
  if (!is_to_apply(file, keyed)) {
    count(file, home);
    return;
  }
  Item& item = add_to_batch(file.frames[keyed.frame], keyed.begin);
  item.key = Key(item.record.key_name(), keyed.position);
  item.home = &home;
  if (item.record.is_whole()) item.location = count(file, home);
  if (keyed.marks != nullptr) {
    item.record.db = keyed.marks->db;
    if (item.record.kind == Record::Kind::kCommand) item.used_ms = item.frame->header.now_ms;
    if (keyed.is_used) item.used_ms = keyed.marks->used_ms;
  }
  if (item.record.db < home.databases()) home.prefetch_root(item.record.db, keyed.position);
}

// REQUIRES: the record is well formed, and the batch has room.
LogApplier::Item& LogApplier::add_to_batch(const FileFrame& frame, const char* record) {
  Item& item = batch_[batch_size_++];
  Bytes rest = frame.records.substr(static_cast<size_t>(record - frame.records.data()));
  ASSERT(read_record(&rest, &item.argv, &item.record));
  item.frame = &frame;
  item.home = nullptr;
  item.used_ms = 0;
  item.location = {};
  return item;
}

Status LogApplier::end_section(const CheckedFile& file, const SortedFile::Section& section) {
  if (section.record != nullptr) add_to_batch(*section.frame, section.record);
  RETURN_IF_ERROR(apply_batch(file));
  if (section.problem == nullptr) return Ok{};
  return judge(file, *section.frame, section.problem);
}

LogLocation LogApplier::count(const CheckedFile& file, Keyspace& home) const {
  return gives_locations_ ? home.locations().count(area_of(file)) : LogLocation();
}

void LogApplier::give_location(const Item& item) {
  const Record& record = item.record;
  const Found found = item.home->stored(record.db, item.key);
  if (record.kind == Record::Kind::kPart) {
    // The last part stands for a record of the whole value.
    const Record whole{.kind = Record::Kind::kValue, .flags = record.flags};
    const LogLocation location = fragments_.add(record, item.location, *item.home);
    if (found) found.entry->set_location(location_by(whole, *found.entry, location));
  } else if (found) {
    found.entry->set_location(location_by(record, *found.entry, item.location));
  }
}

Status LogApplier::apply_batch(const CheckedFile& file) {
  const std::span<Item> batch(batch_, std::exchange(batch_size_, 0));
  const auto for_keys = [&](const auto& f) {
    for (const Item& item : batch) {
      if (item.home != nullptr && item.record.db < item.home->databases())
        f(*item.home, item.record.db, item.key.position);
    }
  };
  for_keys([](const Keyspace& home, int db, Position at) { home.prefetch_line(db, at); });
  for_keys([](const Keyspace& home, int db, Position at) {
    if (const Handle entry = home.likely_entry(db, at); entry != kNoHandle)
      home.prefetch_entry(entry, true);
  });
  if (server_.tier != nullptr) return apply_with_tier(file, batch);
  for (const Item& item : batch) {
    RETURN_IF_ERROR(apply(file, item));
  }
  return Ok{};
}

// No client is served, so the thread waits for the disk with its shards held.
Status LogApplier::apply_with_tier(const CheckedFile& file, std::span<const Item> batch) {
  ReadAhead ahead;
  for (const Item& item : batch) {
    const Entry* const stub = ahead.is_full() ? nullptr : stub_needed_by(item);
    if (stub != nullptr) ahead.add(*item.home, *stub);
  }
  ahead.load();
  for (const Item& item : batch) {
    RETURN_IF_ERROR(apply(file, item));
    if (item.home == nullptr || item.record.db >= item.home->databases()) continue;
    demote_if_forced(*item.home, item.record.db, item.key);
    server_.shards.of(item.key.position).publish_memory();
  }
  ahead.clear();  // frees the values before the demotion waits
  const bool has_keyless = !batch.empty() && batch.back().home == nullptr;
  has_keyless ? demote_loaded(server_, shards_) : demote_published(server_, shards_);
  return Ok{};
}

// nullptr: the record needs no cold value.
const Entry* LogApplier::stub_needed_by(const Item& item) {
  const Record& record = item.record;
  if (item.home == nullptr || record.kind != Record::Kind::kCommand || record.is_whole() ||
      (record.flags & Record::kGone) != 0 || record.db >= item.home->databases())
    return nullptr;
  const Found found = item.home->stored(record.db, item.key);
  if (!found || !found->is_cold()) return nullptr;
  const CommandSpec* const spec = replayed_row(record.argv);
  return spec == nullptr || spec->key_flags.has(KeyFlags::kIgnoresValue) ? nullptr : found.entry;
}

Status LogApplier::apply(const CheckedFile& file, const Item& item) {
  const Record& record = item.record;
  if (record.kind == Record::Kind::kCompaction) {
    whole_ = whole_ || CompactionEnd{record.from, record.marks} == reader_.newest_compaction();
    return Ok{};
  }
  if (record.kind == Record::Kind::kPiece) return apply_piece(file, item);
  if (record.kind != Record::Kind::kPart) parts_.note(record);
  if (fragments_.has_open_copies() && item.home != nullptr && !record.is_fragment())
    fragments_.follow(record, *item.home);
  if (pieces_.has_open_copies()) note_for_pieces(file, item);
  const int64_t now_ms = item.frame->header.now_ms;
  replay_.set_ignores_expiry((item.frame->header.flags & FrameHeader::kBeforeAllExpiry) != 0);
  // Before the value is there. The first walk of a shard would add it to the sample once more.
  if (item.home != nullptr) server_.shards.of(item.key.position).repacker.compress_loaded();
  const bool is_usual =
      record.kind == Record::Kind::kCommand || record.kind == Record::Kind::kValue;
  const Status applied = !is_usual ? apply_other(item, file.hash_seed)
                         : item.home == nullptr
                             ? replay_.apply(record, now_ms)
                             : replay_.apply(record, item.key, *item.home, now_ms);
  const bool says_more = item.used_ms != 0 || record.kind == Record::Kind::kPart ||
                         (record.kind == Record::Kind::kValue && (record.flags & Record::kStays));
  if (says_more && applied.ok()) note_use(item);
  if (item.location && applied.ok()) give_location(item);
  if (item.home == nullptr && applied.ok()) note_swap(file, record);
  if (applied.ok()) return Ok{};
  if (replay_.has_met_tier_fault())
    return Error{file.path + ": " + applied.error() +
                 ". The log is sound: check the disk of tier-dir"};
  // A command may fail while the value that it has changed is still to come.
  const bool may_fail =
      record.kind == Record::Kind::kCommand && file.marks == nullptr && (!whole_ || file.after_gap);
  if (may_fail) return Ok{};
  // The log is sound, so `log-corrupt` does not apply here: leaving the record out would lose its
  // key.
  const int db = std::max(record.db, rename_in(record).value_or(RenameContent{}).to_db);
  const Status has_database = check_database(db, shards_[0]->keyspace.databases());
  if (!has_database.ok()) return Error{file.path + ": " + has_database.error()};
  return judge(file, *item.frame, applied.error());
}

void LogApplier::note_swap(const CheckedFile& file, const Record& record) {
  if (const std::optional<SwapContent> swap = swap_in(record))
    swaps_.note(file.number, swap->db, swap->other_db);
}

// What the record and its marks say of the key beside its value.
void LogApplier::note_use(const Item& item) const {
  Keyspace& home = *item.home;
  Found found = home.stored(item.record.db, item.key);
  if (!found) return;
  const Record& record = item.record;
  int64_t used_ms = item.used_ms;
  if (used_ms == 0 && record.kind == Record::Kind::kPart) {
    if (record.last_use_s == Record::kNoLastUse)
      home.set_access_history(found, {.frequency = record.frequency});
    else
      used_ms = int64_t{record.last_use_s} * 1000;
  }
  if (record.kind == Record::Kind::kPart) home.set_map_ttl(record.db, item.key, record.has_map_ttl);
  if (used_ms != 0) {
    home.set_access_history(found,
                            {.idle_seconds = std::max<int64_t>(began_ms_ - used_ms, 0) / 1000});
  }
  if ((record.flags & Record::kStays) != 0) home.set_sticky(record.db, item.key, found, true);
}

// The kinds of records that the log alone has.
Status LogApplier::apply_other(const Item& item, uint64_t hash_seed) {
  const Record& record = item.record;
  if (record.kind == Record::Kind::kPart) {
    const ModeScope as_recorded(Keyspace::kWithoutMapTtl, *item.home);
    Status ready = check_database(record.db, item.home->databases());
    if (ready.ok()) ready = replay_.promote(*item.home, record.db, item.key);
    return ready.ok() ? parts_.apply(record, item.key, *item.home, hash_seed, options_) : ready;
  }
  if (record.kind == Record::Kind::kRename) return apply_rename(record);
  if (record.kind == Record::Kind::kClear) apply_clear(shards_, record.db, *clear_in(record));
  if (record.kind == Record::Kind::kStore && first_ == 0 && !std::exchange(has_store_, true)) {
    log::warning("aof",
                 "the AOF has store records that this version does not know: they are skipped");
  }
  return Ok{};
}

// ---- values in pieces

// Until the end of its compaction, a start has a key only through the copies.
bool LogApplier::needs_copies(const CheckedFile& file) const {
  return !whole_ || file.marks != nullptr;
}

// The records of side data name a key, but do not change it.
void LogApplier::note_for_pieces(const CheckedFile& file, const Item& item) {
  const Record& record = item.record;
  const bool is_command = record.kind == Record::Kind::kCommand;
  if (item.home == nullptr || (is_command && server_.side_data.of_command(record.argv[0]))) return;
  pieces_.follow(record, item.frame->header, *item.home, needs_copies(file));
}

// The old value and the serialized one are freed early, so at most two of the three are in memory.
Status LogApplier::apply_piece(const CheckedFile& file, const Item& item) {
  Keyspace& home = *item.home;
  const int db = item.record.db;
  if (Status known = check_database(db, home.databases()); !known.ok())
    return Error{file.path + ": " + known.error()};
  const bool may_lack_opening = file.marks == nullptr;  // a step may put `from` within a copy
  auto added = pieces_.add(item.record, home, needs_copies(file), may_lack_opening);
  if (!added.ok()) return judge(file, *item.frame, added.error());
  const LogLocation location = fragments_.add(item.record, item.location, home);
  if (*added == nullptr) return Ok{};
  PiecedValue& value = **added;
  {
    const IgnoreExpiry still(home);
    if (const Found old = home.peek(db, item.key)) home.remove(db, item.key, old, Event::kNone);
    while (home.heap().free_step()) {
    }
  }
  Item step = item;
  step.location = location;
  step.record.kind = Record::Kind::kValue;
  step.record.value = value.body();
  replay_.set_lazy_value(value.compressed_body());
  const Status stored = apply(file, step);
  replay_.set_lazy_value(nullptr);
  RETURN_IF_ERROR(stored);
  value.free_body();

  FileFrame frame = *item.frame;
  step.frame = &frame;
  step.used_ms = 0;
  step.location = {};
  return value.take_changes([&](const Record& change, const FrameHeader& header) {
    step.record = change;
    frame.header = header;
    return apply(file, step);
  });
}

// ---- other records

Status LogApplier::apply_rename(const Record& record) {
  const RenameContent rename = *rename_in(record);
  const bool has_source = replay_.home_of(Key(rename.from)) != nullptr;
  const bool has_target = replay_.home_of(Key(rename.to)) != nullptr;
  if (has_source == has_target) return has_source ? replay_.rename(record) : Ok{};
  return rendezvous_->meet(
      record.value.data(), [&] { return replay_.rename(record); },
      [this] { help_collector(server_, shards_); });
}

// What it means that a record of this frame could not be applied.
Status LogApplier::judge(const CheckedFile& file, const FileFrame& frame, Bytes why) {
  if (skips_ || reader_.skips_damage_in(file.number)) {
    failures_++;
    return Ok{};
  }
  return Error{
      formatted("{}: a record of the frame at byte {} cannot be applied: {}. log-corrupt = "
                "\"skip\" leaves out such records",
                file.path, frame.offset, why)};
}

// Frees what was removed before more is read. So a start takes no more memory than the server had.
void LogApplier::end_file(const CheckedFile& file) {
  constexpr int64_t kSliceUs = 1000;
  for (Shard* shard : shards_) {
    if (gives_locations_) shard->keyspace.locations().note_file(area_of(file), file.number);
    while (shard->keyspace.upkeep().run(kSliceUs)) {
    }
    shard->publish_all_memory();
  }
}

}  // namespace cobnut::aof
