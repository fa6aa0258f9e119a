#include "persist/log/replay/log_applier.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/prefetch.h"
#include "command/key_flags.h"
#include "command/value_record.h"
#include "executor/cold/loading.h"
#include "executor/cold/read_ahead.h"
#include "keyspace/scopes.h"
#include "keyspace/upkeep.h"
#include "persist/log/collector/unlogged_maps.h"
#include "persist/log/reader/marked_records.h"
#include "persist/log/replay/meetings.h"

namespace cobnut::data_log {
namespace {

// The generation of a kept file is not on disk. What survives either one goes to an old file.
LogPlace::Area area_of(const CheckedFile& file) {
  return file.kind == FileHeader::Kind::kLog ? LogPlace::Area::kStream : LogPlace::Area::kOld;
}

// Reads a record, and prefetches as many bytes further on in the file. Each record says where the
// next one begins, so their cache misses would not overlap otherwise.
bool read_ahead(const CheckedFile& file, Bytes* records, std::vector<Bytes>* words,
                Record* record) {
  constexpr size_t kAheadBytes = 4096, kFetchedBytesMax = 512, kCacheLineBytes = 64;
  const Bytes all = file.bytes->bytes(), before = *records;
  if (!read_record(records, words, record)) return false;
  const size_t begin = static_cast<size_t>(before.data() - all.data()) + kAheadBytes;
  const size_t end =
      std::min(begin + std::min(before.size() - records->size(), kFetchedBytesMax), all.size());
  for (size_t at = begin; at < end; at += kCacheLineBytes) prefetch(&all[at]);
  return true;
}

}  // namespace

LogApplier::LogApplier(Server& server, const LogReader& reader, bool skips, size_t first,
                       size_t count, Meetings* meetings)
    : server_(server),
      reader_(reader),
      skips_(skips),
      shards_(server.shards.all().subspan(first, count)),
      meetings_(meetings),
      replay_(server, first, count),
      options_(server.options.current()),
      is_first_(first == 0),
      gives_places_(options_.appendonly && !server.data_log.on.load()),
      whole_(reader.from() == 0) {}

void LogApplier::begin() {
  began_ms_ = moment_at(monotonic_clock_ms()).unix_ms;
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
    const NothingDue still(home);
    const Found found = db >= 0 && db < home.databases() ? home.peek(db, key) : Found();
    if (!found) continue;
    home.remove(db, key, found, Event::kNone);
    const Bytes words[] = {"DEL", name};
    append_record(removals_,
                  {.flags = Record::kGone, .db = static_cast<uint16_t>(db), .words = words});
  }
  if (!removals_.empty())
    log::warning("log",
                 "the data log holds only a part of some large values: their keys are left out");
}

void LogApplier::end() {
  drop_unfinished();
  for (Shard* shard : shards_) {
    shard->advance_clock(monotonic_clock_ms());
    shard->keyspace.upkeep().set_active_expire(expires_);
  }
}

Status LogApplier::apply(const CheckedFile& file) {
  Status applied = file.marks != nullptr ? apply_marked(file) : apply_stream(file);
  for (Shard* shard : shards_) {
    if (gives_places_) shard->keyspace.places().note_file(area_of(file), file.number);
  }
  return applied;
}

Status LogApplier::apply_stream(const CheckedFile& file) {
  for (const Frame& frame : file.frames) {
    if (Status taken = take(file, frame); !taken.ok()) return taken;
  }
  Status applied = apply_batch(file);
  free_removed();
  return applied;
}

Status LogApplier::take(const CheckedFile& file, const Frame& frame) {
  for (Bytes records = frame.records; !records.empty();) {
    Item& item = batch_[batch_size_];
    if (!read_ahead(file, &records, &item.words, &item.record)) {
      if (Status applied = apply_batch(file); !applied.ok()) return applied;
      return judge(file, frame, Error{"it is malformed"});
    }
    // Each frame of a replica ends with a bookmark, which may not end the batch.
    if (item.record.kind == Record::Kind::kBookmark || item.record.kind == Record::Kind::kMarks)
      continue;
    item.frame = &frame;
    item.home = nullptr;
    item.used_ms = 0;
    item.place = {};
    const bool has_key = item.record.has_key();
    if (has_key) {
      item.key = Key(item.record.key_name());
      item.home = replay_.home_of(item.key);
      if (item.home == nullptr) continue;  // another thread's
      if (item.record.is_whole()) count(file, item);
      if (item.record.db < item.home->databases())
        item.home->prefetch_root(item.record.db, item.key.position);
    }
    if (++batch_size_ < kBatch && has_key) continue;
    if (Status applied = apply_batch(file); !applied.ok()) return applied;
  }
  return Ok{};
}

Status LogApplier::apply_marked(const CheckedFile& file) {
  MarkedRecords marked(*file.marks);
  const Error wrong{MarkedRecords::kMisfit};
  const Frame none;
  if (!marked.are_right()) return judge(file, file.frames.empty() ? none : file.frames[0], wrong);
  for (size_t i = 0; i < file.frames.size(); i++) {
    if (!file.gaps.empty() && i == file.gaps.front()) marked.stop();
    if (!file.gaps.empty() && i == file.gaps.back()) {
      count_rest(file, i, marked);
      if (!marked.are_right()) return judge(file, file.frames[i], wrong);
    }
    if (Status taken = take_marked(file, file.frames[i], marked); !taken.ok()) return taken;
  }
  Status applied = apply_batch(file);
  free_removed();
  if (applied.ok() && file.gaps.empty() && !marked.are_all_seen())
    return judge(file, file.frames.empty() ? none : file.frames.back(), wrong);
  return applied;
}

void LogApplier::count_rest(const CheckedFile& file, size_t first, MarkedRecords& marked) {
  std::vector<Bytes> words;
  Record record;
  for (size_t i = first; i < file.frames.size(); i++) {
    for (Bytes records = file.frames[i].records; !records.empty();) {
      if (!read_record(&records, &words, &record)) break;
      if (record.is_whole()) marked.count_rest(key_position(record.key_name()));
    }
  }
  marked.begin_rest();
}

Status LogApplier::take_marked(const CheckedFile& file, const Frame& frame, MarkedRecords& marked) {
  for (Bytes records = frame.records; !records.empty();) {
    Item& item = batch_[batch_size_];
    if (!read_ahead(file, &records, &item.words, &item.record)) {
      if (Status applied = apply_batch(file); !applied.ok()) return applied;
      return judge(file, frame, Error{"it is malformed"});
    }
    if (!item.record.is_whole()) continue;
    item.key = Key(item.record.key_name());
    bool used = false;
    const ShardMarks* const marks = marked.next(item.key.position, &used);
    item.home = replay_.home_of(item.key);
    if (item.home == nullptr) continue;
    count(file, item);
    if (marks == nullptr) continue;
    item.frame = &frame;
    item.record.db = marks->db;
    item.used_ms = item.record.kind == Record::Kind::kWords ? frame.header.now_ms : 0;
    if (used) item.used_ms = marks->used_ms;
    if (marks->db < item.home->databases()) item.home->prefetch_root(marks->db, item.key.position);
    if (++batch_size_ < kBatch) continue;
    if (Status applied = apply_batch(file); !applied.ok()) return applied;
  }
  return Ok{};
}

void LogApplier::count(const CheckedFile& file, Item& item) const {
  item.place = gives_places_ ? item.home->places().count(area_of(file)) : LogPlace();
}

void LogApplier::give_place(const Item& item) {
  if (const Found found = item.home->stored(item.record.db, item.key))
    found.entry->set_place(place_by(item.record, *found.entry, item.place));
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
    if (Status applied = apply(file, item); !applied.ok()) return applied;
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
    if (Status applied = apply(file, item); !applied.ok()) return applied;
    if (item.home != nullptr && item.record.db < item.home->databases())
      demote_if_forced(*item.home, item.record.db, item.key);
  }
  ahead.clear();  // frees the values before the demotion waits
  demote_loaded(server_, shards_);
  return Ok{};
}

// nullptr: the record needs no cold value.
const Entry* LogApplier::stub_needed_by(const Item& item) {
  const Record& record = item.record;
  if (item.home == nullptr || record.kind != Record::Kind::kWords || record.is_whole() ||
      (record.flags & Record::kGone) != 0 || record.db >= item.home->databases())
    return nullptr;
  const Found found = item.home->stored(record.db, item.key);
  if (!found || !found->is_cold()) return nullptr;
  const CommandSpec* const spec = replay_.row_of(record.words);
  return spec == nullptr || spec->key_flags.has(KeyFlags::kIgnoresValue) ? nullptr : found.entry;
}

Status LogApplier::apply(const CheckedFile& file, const Item& item) {
  const Record& record = item.record;
  if (record.kind == Record::Kind::kCycle) {
    whole_ = whole_ || record.from == reader_.from();
    return Ok{};
  }
  if (record.kind != Record::Kind::kPart) parts_.note(record);
  const int64_t now_ms = item.frame->header.now_ms;
  replay_.set_nothing_due((item.frame->header.flags & FrameHeader::kNothingDue) != 0);
  // Before the value is there. The first walk of a shard would add it to the sample once more.
  if (item.home != nullptr) server_.shards.of(item.key.position).repacker.compress_loaded();
  const bool is_usual = record.kind == Record::Kind::kWords || record.kind == Record::Kind::kValue;
  const Status applied = !is_usual ? apply_other(item, file.hash_seed)
                         : item.home == nullptr
                             ? replay_.apply(record, now_ms)
                             : replay_.apply(record, item.key, *item.home, now_ms);
  const bool says_more = item.used_ms != 0 || record.kind == Record::Kind::kPart ||
                         (record.kind == Record::Kind::kValue && (record.flags & Record::kStays));
  if (says_more && applied.ok()) note_use(item);
  if (item.place && applied.ok()) give_place(item);
  if (applied.ok()) return Ok{};
  if (replay_.has_met_tier_fault())
    return Error{file.path + ": " + applied.error() +
                 ". The log is sound: check the disk of tier-dir"};
  // A command may fail while the value that it has changed is still to come.
  const bool may_fail =
      record.kind == Record::Kind::kWords && file.marks == nullptr && (!whole_ || file.after_gap);
  if (may_fail) return Ok{};
  // The log is sound, so `log-corrupt` does not apply here: leaving the record out would lose its
  // key.
  const int db = std::max(record.db, rename_in(record).value_or(RenameContent{}).to_db);
  const Status has_database = check_database(db, shards_[0]->keyspace.databases());
  if (!has_database.ok()) return Error{file.path + ": " + has_database.error()};
  return judge(file, *item.frame, applied);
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
      home.set_past_use(found, {.frequency = record.frequency});
    else
      used_ms = int64_t{record.last_use_s} * 1000;
  }
  if (record.kind == Record::Kind::kPart) home.set_map_ttl(record.db, item.key, record.has_map_ttl);
  if (used_ms != 0) {
    home.set_past_use(found, {.idle_seconds = std::max<int64_t>(began_ms_ - used_ms, 0) / 1000});
  }
  if ((record.flags & Record::kStays) != 0) home.set_stays(record.db, item.key, found, true);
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
  if (record.kind == Record::Kind::kStore && is_first_ && !std::exchange(has_store_, true)) {
    log::warning("log",
                 "the data log has records of a store behind the server, which this version does "
                 "not know: they are passed over");
  }
  return Ok{};
}

Status LogApplier::apply_rename(const Record& record) {
  const RenameContent rename = *rename_in(record);
  const bool has_source = replay_.home_of(Key(rename.from)) != nullptr;
  const bool has_target = replay_.home_of(Key(rename.to)) != nullptr;
  if (has_source == has_target) return has_source ? replay_.rename(record) : Ok{};
  return meetings_->meet(
      record.value.data(), [&] { return replay_.rename(record); },
      [this] { help_collector(server_, shards_); });
}

// What it means that a record of this frame could not be applied.
Status LogApplier::judge(const CheckedFile& file, const Frame& frame, const Status& applied) {
  if (applied.ok()) return Ok{};
  if (skips_ || reader_.skips_damage_in(file.number)) {
    failures_++;
    return Ok{};
  }
  return Error{file.path + ": a record of the frame at byte " + std::to_string(frame.offset) +
               " cannot be applied: " + applied.error() +
               ". log-corrupt = \"skip\" leaves out such records"};
}

// Before more is read. So the start takes no more memory than the server had.
void LogApplier::free_removed() {
  constexpr int64_t kSliceUs = 1000;
  for (Shard* shard : shards_) {
    while (shard->keyspace.upkeep().run(kSliceUs)) {
    }
    shard->publish_all_memory();
  }
}

}  // namespace cobnut::data_log
