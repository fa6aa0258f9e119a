#include "persist/aof/compactor/compaction_walk.h"

#include <algorithm>

#include "base/assert.h"
#include "base/clock.h"
#include "command_api/changes/value_record.h"
#include "keyspace/cold/materialized_entry.h"
#include "keyspace/compression/compressible.h"
#include "keyspace/scopes.h"
#include "keyspace/values/collection.h"
#include "persist/aof/compactor/frozen_copy.h"
#include "persist/cold_faults.h"
#include "persist/plain_bytes.h"
#include "types/json/document.h"
#include "types/json/print.h"

namespace cobnut::aof {
namespace {

constexpr int64_t kWalkSliceUs = 50;
constexpr size_t kWalkSliceBytes = 128 << 10;
// The average size of a SET record without its key and value, in bytes. A record that a compaction
// has written is larger by kMoreInCopy.
constexpr uint64_t kBesideKeyAndValue = 18, kMoreInCopy = 8;

int swapped(int db, int a, int b) { return db == a ? b : db == b ? a : db; }

void swap_names(std::set<std::pair<int, std::string>>& names, int a, int b) {
  std::set<std::pair<int, std::string>> after;
  for (const auto& [db, key] : names) after.emplace(swapped(db, a, b), key);
  names.swap(after);
}

}  // namespace

CompactionWalk::CompactionWalk(Server& server, LogStream& stream, DrainRoom& drain_room)
    : server_(server), stream_(stream), drain_room_(drain_room) {}
CompactionWalk::~CompactionWalk() = default;

// ---- while all shards are held

void CompactionWalk::resume_after(const SwapHistory& swaps,
                                  const std::vector<FragmentedValue>& fragmented) {
  swaps_ = swaps;
  shards_.resize(server_.shards.size());
  for (const FragmentedValue& value : fragmented) {
    ShardState& shard = shards_[server_.shards.index_of(value.position)];
    shard.parted[value.numbers.back()] = {.numbers = value.numbers, .bytes = value.bytes};
  }
}

void CompactionWalk::begin(Kind kind, uint32_t from) {
  ASSERT(server_.shards.are_all_held());  // no write may slip in while the AOF changes files (G1)
  kind_ = kind;
  follows_moves_ = kind != Kind::kSurvey;
  counts_ = {};
  cold_documents_.begin_walk(cold_value_bytes(server_));
  cold_batch_ = ColdBatch::kGathers;
  cold_.clear();
  shards_.resize(server_.shards.size());
  for (ShardState& shard : shards_) shard.moved.clear();
  at_from_ = swaps_.databases_before(from, server_.shards[0]->keyspace.databases());
}

// Copies the keys that were renamed or moved during the compaction. It copies each in one go, with
// all shards locked. A copy in parts might never finish, because each RENAME would restart it.
bool CompactionWalk::end() {
  ASSERT(server_.shards.are_all_held());  // so no client can rename another key (K4)
  ASSERT(cold_.empty());                  // no value still has to be read from the disk tier (K6)
  ASSERT(!frozen_copy_);                  // no large value is half copied (K7)
  obstacle_.clear();
  for (size_t i = 0; i < shards_.size(); i++) {
    begin_moved_keys(i);
    now_ms_ = home().now_ms();
    maps_ = &home().map_table();
    const IgnoreExpiry still(home());
    for (const auto& [db, key] : std::exchange(waiting_, {})) {
      const Found found = home().peek(db, Key(Bytes(key)));
      if (!found || judge(db, *found.entry) == Area::kNone) continue;
      if (obstacle_.empty()) copy(db, found, Area::kStream);
      if (!obstacle_.empty()) shards_[i].moved.emplace(db, key);
    }
    flush();
  }
  follows_moves_ = !obstacle_.empty();
  return obstacle_.empty();
}

void CompactionWalk::swap_databases(uint32_t serial, int a, int b) {
  swaps_.note(serial, a, b);
  const auto swap_entries = [a, b](auto& by_database) {
    if (by_database.empty()) return;
    std::swap(by_database[static_cast<size_t>(a)], by_database[static_cast<size_t>(b)]);
  };
  swap_entries(at_from_);
  swap_entries(cursors_);
  swap_names(waiting_, a, b);
  swap_names(cold_, a, b);
  for (ShardState& shard : shards_) swap_names(shard.moved, a, b);
  if (partial_copy_) partial_copy_->name.first = swapped(partial_copy_->name.first, a, b);
  frozen_name_.first = swapped(frozen_name_.first, a, b);
}

// ---- RENAME and MOVE (K4)

void CompactionWalk::note_moved_in(int db, const Key& key) {
  const size_t index = server_.shards.index_of(key.position);
  Keyspace& keyspace = server_.shards[index]->keyspace;
  const IgnoreExpiry still(keyspace);
  const Found found = keyspace.peek(db, key);
  if (!found) return;
  found.entry->set_location({});
  if (follows_moves_) shards_[index].moved.emplace(db, key.bytes);
}

void CompactionWalk::note_moved_out(int db, const Key& key) {
  if (!follows_moves_) return;
  const size_t index = server_.shards.index_of(key.position);
  Keyspace& keyspace = server_.shards[index]->keyspace;
  const IgnoreExpiry still(keyspace);
  if (!keyspace.peek(db, key)) shards_[index].moved.erase({db, std::string(key.bytes)});
}

// ---- slices

void CompactionWalk::begin_shard(size_t index, const Plan& plan) {
  // `live_records` tracks the live records of old files. A full compaction keeps no old file (G2).
  ASSERT((kind_ == Kind::kFull) == (plan.live_records == nullptr));
  shard_ = index;
  plan_ = plan;
  is_at_moved_keys_ = false;
  cursors_.assign(at_from_.size(), Position{home().first_slot()} << kHashBits);
  waiting_.clear();
  partial_copy_.reset();
  drain_room_.recount(index);
  for (auto& [number, parts] : shards_[index].parted) parts.is_seen = false;
  if (plan.live_records != nullptr)
    plan.live_records->begin_shard(static_cast<uint16_t>(index), home().locations());
}

bool CompactionWalk::begin_moved_keys(size_t index) {
  shard_ = index;
  is_at_moved_keys_ = true;
  cursors_.clear();
  waiting_ = std::exchange(shards_[index].moved, {});
  return !waiting_.empty();
}

bool CompactionWalk::slice() {
  deadline_us_ = monotonic_clock_us() + kWalkSliceUs;
  const LogLocations& locations = home().locations();
  now_ms_ = home().now_ms();
  maps_ = &home().map_table();
  kept_before_ = counts_.kept;
  obstacle_.clear();
  // A key stores only the low bits of its record's number. Trust them only if they cannot wrap.
  trusts_locations_ =
      kind_ != Kind::kFull &&
      std::max({locations.spread(Area::kStream), locations.spread(Area::kYoung),
                locations.spread(Area::kOld)}) < LogLocation::kNumbers - kWalkSliceBytes;
  const IgnoreExpiry still(home());  // expired keys are copied too (K3)
  bool more = step();
  while (more && has_room() && cold_batch_ != ColdBatch::kAwaitsRead && obstacle_.empty() &&
         !frozen_copy_ && monotonic_clock_us() < deadline_us_)
    more = step();
  flush();
  if (!more)
    std::erase_if(shards_[shard_].parted, [](const auto& each) { return !each.second.is_seen; });
  return more;
}

// Does the next small piece of work in this shard. Returns false if none was left.
bool CompactionWalk::step() {
  if (partial_copy_) {
    copy_part();
    return true;
  }
  if (frozen_copy_) {
    copy_frozen();
    return true;
  }
  if (cold_batch_ == ColdBatch::kIsRead) {
    visit_cold();
    return true;
  }
  if (!waiting_.empty()) {
    visit(waiting_.extract(waiting_.begin()).value());
    return true;
  }
  const auto next = std::ranges::find_if(cursors_, &std::optional<Position>::has_value);
  if (next != cursors_.end()) {
    visit_segment(static_cast<int>(next - cursors_.begin()));
    return true;
  }
  if (!cold_.empty()) cold_batch_ = ColdBatch::kAwaitsRead;
  return !cold_.empty();
}

bool CompactionWalk::has_room() const {
  return records_.size() + (counts_.kept - kept_before_) < kWalkSliceBytes;
}

void CompactionWalk::visit_segment(int db) {
  std::optional<Position>& cursor = cursors_[static_cast<size_t>(db)];
  to_copy_.clear();
  cursor = home().visit_segment(db, *cursor, [this, db](Found found) {
    if (const Area to = judge(db, *found.entry); to != Area::kNone)
      to_copy_.emplace_back(found, to);
  });
  if (cursor == 0u) cursor.reset();
  for (const auto& [found, to] : to_copy_) {
    if (has_room() && !found->is_cold() && !goes_in_parts(*found.entry) &&
        !FrozenCopy::suits(*found.entry)) {
      copy(db, found, to);
    } else {
      waiting_.emplace(db, found->key());
    }
  }
}

void CompactionWalk::visit(const Name& name, int spoiled_copies) {
  const Found found = home().peek(name.first, Key(Bytes(name.second)));
  const Area to = found ? judge(name.first, *found.entry) : Area::kNone;
  if (to == Area::kNone) return;
  if (found->is_cold() && cold_batch_ == ColdBatch::kGathers) {
    if (cold_.empty()) gathers_since_ms_ = monotonic_clock_ms();
    cold_.insert(name);
    gathered_.add(home(), *found.entry);
    if (gathered_.is_full()) cold_batch_ = ColdBatch::kAwaitsRead;
    return;
  }
  if (FrozenCopy::suits(*found.entry) && freeze(name, *found.entry, spoiled_copies)) return;
  if (!goes_in_parts(*found.entry)) return copy(name.first, found, to);
  // Keep the parts in one AOF file. Deleting any file with a part forces a copy of the whole value.
  stream_.end_file_unless_fits(records_.size() + estimate(*found.entry));
  partial_copy_ = PartialCopy{.name = name};
  copy_part();
}

// ---- values in the disk tier (K6)

// Reads the values of the keys in `cold_` from the disk tier, in one batch. A batch waits at most
// 100 ms to fill up. The longer it waits, the more values the tier may relocate. Each relocated
// value must be read again under the shard lock, which blocks clients.
void CompactionWalk::read_ahead() {
  constexpr int64_t kGatherMsMax = 100;
  if (cold_batch_ == ColdBatch::kIsRead) return;
  read_.clear();
  if (cold_.empty()) return;
  if (cold_batch_ == ColdBatch::kGathers && monotonic_clock_ms() < gathers_since_ms_ + kGatherMsMax)
    return;
  read_ = std::exchange(gathered_, {});
  read_.load();
  cold_batch_ = ColdBatch::kIsRead;
}

void CompactionWalk::drop_loads() {
  gathered_.clear();
  read_.clear();
}

void CompactionWalk::visit_cold() {
  visit(*cold_.begin());
  if (obstacle_.empty()) cold_.erase(cold_.begin());
  if (cold_.empty()) cold_batch_ = ColdBatch::kGathers;
}

void CompactionWalk::leave_out(int db, const Entry& stub, tier::Fault fault) {
  // Evicting logs a record. The buffered records have lower sequence numbers, so they go first.
  flush();
  if (const Status evicted = evict_unreadable(server_, db, stub, fault); !evicted.ok())
    obstacle_ = evicted.error();
}

// ---- what a key needs

bool CompactionWalk::is_logged(int db, const Entry& entry) const {
  return maps_->sets().unlogged == 0 || maps_->policy_of(db, entry.key()).is_logged;
}

// Decides whether the compaction must copy this value, and returns the kind of file to copy it to.
// If no copy is needed, it counts the key's existing record as live, and returns kNone.
CompactionWalk::Area CompactionWalk::judge(int db, Entry& entry) {
  if (!is_logged(db, entry)) {
    entry.set_location({});
    return Area::kNone;
  }
  drain_room_.add_if_large(shard_, db, entry);
  const LogLocation location = entry.location();
  if (is_at_moved_keys_) return location ? Area::kNone : Area::kStream;
  using enum LiveRecords::Fate;
  LiveRecords::RecordRef spot;  // The key's AOF record, or the first one if it has several.
  if (location && trusts_locations_) {
    const uint64_t number = home().locations().number_of(location);
    std::map<uint64_t, Parts>& parted = shards_[shard_].parted;
    const auto parts = location.area() == Area::kStream ? parted.find(number) : parted.end();
    const bool has_parts = parts != parted.end();
    spot = plan_.live_records->find(location.area(),
                                    has_parts ? parts->second.numbers.front() : number);
    if (has_parts) parts->second.is_seen = true;
    const bool is_fresh = spot.file != nullptr && spot.file->fate == kFresh;
    if (has_parts && (is_fresh || !location.is_changed()))
      return judge_parts(db, entry, parts->second);
  }
  const bool is_needless =
      spot.file == nullptr ||
      (location.is_changed() && spot.file->fate != kFresh && spot.file->fate != kInStream);
  if (kind_ != Kind::kSurvey && is_needless) return Area::kStream;
  if (!is_needless && spot.file->fate == kChosen) {
    if (plan_.kept == nullptr) return Area::kStream;
    return location.area() == Area::kStream ? Area::kYoung : Area::kOld;
  }
  uint64_t bytes = estimate(entry);
  counts_.living += bytes;
  if (is_needless) counts_.unplaced += bytes;
  if (is_needless && spot.file != nullptr) spot.file->changed += bytes;
  if (location.area() != Area::kStream) bytes += kMoreInCopy;
  // The record of a changed key counts as garbage, since the next compaction will replace it.
  if (!is_needless) keep(db, entry, spot, location.is_changed() ? 0 : bytes, bytes);
  return Area::kNone;
}

// Like judge(), for a value split over several records. The whole value must be copied if any of
// those records is missing, or lies in a file that will be deleted.
CompactionWalk::Area CompactionWalk::judge_parts(int db, const Entry& entry, const Parts& parts) {
  std::vector<LiveRecords::RecordRef> spots;
  for (const uint64_t number : parts.numbers) {
    const LiveRecords::RecordRef spot = plan_.live_records->find(Area::kStream, number);
    if (spot.file == nullptr || spot.file->fate == LiveRecords::Fate::kChosen)
      return kind_ == Kind::kSurvey ? Area::kNone : Area::kStream;
    spots.push_back(spot);
  }
  counts_.living += parts.bytes;
  const LiveRecords::File* before = nullptr;
  for (const LiveRecords::RecordRef& spot : spots) {
    const bool is_first_in_file = std::exchange(before, spot.file) != spot.file;
    keep(db, entry, spot, parts.bytes / spots.size(), is_first_in_file ? parts.bytes : 0);
  }
  return Area::kNone;
}

// Counts a record that stays in its file, and sets its bit in the bitmap of live records.
void CompactionWalk::keep(int db, const Entry& entry, const LiveRecords::RecordRef& spot,
                          uint64_t bytes, uint64_t cost) {
  spot.file->living += bytes;
  if (bytes != 0) spot.file->cost += cost;
  if (spot.marks == nullptr || kind_ == Kind::kSurvey) return;
  const int64_t clock_ms = home().clock_ms();
  const bool is_used = entry.idle_seconds(clock_ms) <= (clock_ms - plan_.used_since_ms) / 1000;
  spot.marks->set(spot.index, at_from_[static_cast<size_t>(db)], is_used);
}

// Estimates the size of the value's AOF record. That differs from its size in memory: a large
// collection is smaller in the AOF, and a JSON document is larger.
uint64_t CompactionWalk::estimate(const Entry& entry) {
  const uint64_t others = kBesideKeyAndValue + entry.key().size();
  if (entry.type() == Type::kJson && entry.is_cold())
    return others + cold_documents_.estimate(home(), entry);
  if (entry.type() == Type::kJson) return others + json::estimate_text_size(json::root_of(entry));
  const Collection* const collection = entry.collection();
  if (collection == nullptr) return others + entry.expanded_size();
  if (entry.type() == Type::kBloom) return others + collection->bytes();
  const double share =
      static_cast<double>(collection_record_bytes_) / static_cast<double>(collection_bytes_);
  return others + static_cast<uint64_t>(share * static_cast<double>(plain_collection_bytes(entry)));
}

// ---- copies

void CompactionWalk::count_copy(const Entry& entry, uint64_t record_bytes) {
  counts_.living += record_bytes;
  if (entry.collection() == nullptr || entry.type() == Type::kJson || entry.type() == Type::kBloom)
    return;
  collection_bytes_ += plain_collection_bytes(entry);
  collection_record_bytes_ += record_bytes;
}

void CompactionWalk::copy(int db, Found found, Area to) {
  // A restart loads the .kept files, and then replays the newer .log files. So a key with changes
  // in those .log files must not go to a .kept file, or the changes would be applied twice (K1).
  ASSERT(to == Area::kStream || !found->location().is_changed());
  const MaterializedEntry whole(home(), *found.entry);
  if (!whole) return leave_out(db, *found.entry, whole.fault());
  LogLocations& locations = home().locations();
  KeptFiles::Open* const kept = to == Area::kStream ? nullptr : &plan_.kept->open(to);
  std::string& records = kept == nullptr ? records_ : kept->records;
  const uint16_t named =
      kept == nullptr ? static_cast<uint16_t>(db) : at_from_[static_cast<size_t>(db)];
  const size_t before = records.size();
  append_value_record(records, record_of_key(home(), now_ms_, named, found->key(), *found.entry),
                      *whole);
  const uint64_t bytes = records.size() - before;
  count_copy(*found.entry, bytes);
  home().set_location(db, found, locations.count(to));
  if (kept == nullptr) return;
  locations.note_file(to, kept->number);
  counts_.kept += bytes;
  const LiveRecords::RecordRef spot = plan_.live_records->add_to_kept(kept->number);
  spot.file->living += bytes;
  spot.file->cost += bytes;
  // Do not mark the key as recently used, because the copy itself stores the key's access time.
  spot.marks->set(spot.index, named, false);
}

// Copies the next part of a large hash, set or sorted set (K5). Gives up if the key was deleted or
// replaced meanwhile. The key's location() then no longer points to the previous part's record.
void CompactionWalk::copy_part() {
  PartialCopy& cut = *partial_copy_;
  const auto& [db, key] = cut.name;
  Found found = home().peek(db, Key(Bytes(key)));
  if (found && !is_logged(db, *found.entry)) {
    found.entry->set_location({});
    return partial_copy_.reset();
  }
  const bool is_first = cut.parts.numbers.empty();
  if (!found || !(is_first || found->location().is_of_same_record(cut.location))) {
    if (found && !found->location()) shards_[shard_].moved.insert(cut.name);
    return partial_copy_.reset();
  }
  if (!goes_in_parts(*found.entry)) {
    copy(db, found, Area::kStream);
    if (obstacle_.empty()) partial_copy_.reset();
    return;
  }
  const bool is_changed = !is_first && found->location().is_changed();
  const size_t before = records_.size();
  const std::optional<uint64_t> next =
      append_next_part(records_, home(), now_ms_, db, key, *found.entry, cut.next_hash);
  cut.parts.bytes += records_.size() - before;
  cut.parts.numbers.push_back(home().locations().next(Area::kStream));
  cut.location = home().locations().count(Area::kStream);
  home().set_location(db, found, is_changed ? cut.location.changed() : cut.location);
  cut.next_hash = next.value_or(0);
  if (next) return;
  count_copy(*found.entry, cut.parts.bytes);
  const uint64_t last = cut.parts.numbers.back();
  shards_[shard_].parted[last] = std::move(cut.parts);
  partial_copy_.reset();
}

// Makes copy_part() give up its half-finished copy, by clearing the key's pointer into the AOF.
void CompactionWalk::spoil_partial_copy() {
  if (!partial_copy_) return;
  const auto& [db, key] = partial_copy_->name;
  const IgnoreExpiry still(home());
  if (const Found found = home().peek(db, Key(Bytes(key)))) found.entry->set_location({});
}

// Abandons the half-finished copy of a large value. The next compaction copies that key again (A3).
void CompactionWalk::drop_partial_copy() {
  spoil_partial_copy();
  partial_copy_.reset();
}

// ---- large values that are copied from a copy-on-write snapshot (K7)

// Takes a copy-on-write snapshot of a large value, to copy it in slices. A snapshot becomes useless
// if, for example, a client replaces the key. Returns false if that has happened too often
// (`spoiled_copies`). The caller then copies the value in one go.
bool CompactionWalk::freeze(const Name& name, const Entry& entry, int spoiled_copies) {
  constexpr int kAttemptsForPieces = 3;
  const FrozenCopy::Form form = FrozenCopy::form_for(entry, stream_.usual_file_bytes());
  const bool has_pieces = form == FrozenCopy::Form::kPieces;
  if (spoiled_copies >= (has_pieces ? kAttemptsForPieces : 1)) return false;
  frozen_name_ = name;
  spoiled_copies_ = spoiled_copies;
  frozen_copy_ = std::make_unique<FrozenCopy>(
      record_of_key(home(), now_ms_, name.first, name.second, entry), entry, form);
  frozen_shard_.store(server_.shards[shard_]);
  if (!has_pieces) return true;
  frozen_pieces_ = {};
  const size_t before = records_.size();
  frozen_copy_->append_opening(records_);
  count_pieces(records_.size() - before);
  return true;
}

void CompactionWalk::note_changes(const Effects& effects) {
  const Shard* const shard = frozen_shard_.load();
  if (shard != nullptr && std::ranges::count(effects.shards(), shard) > 0)
    frozen_copy_->follow(effects, server_.side_data);
}

void CompactionWalk::make_room() {
  if (frozen_copy_) frozen_copy_->make_room();
}

bool CompactionWalk::is_urgent() const { return frozen_copy_ && frozen_copy_->is_urgent(); }

void CompactionWalk::copy_frozen() {
  const auto& [db, key] = frozen_name_;
  const Found found = home().peek(db, Key(Bytes(key)));
  if (!found || !is_logged(db, *found.entry) || !frozen_copy_->stands_for(*found.entry)) {
    drop_frozen_copy();
    if (found && FrozenCopy::suits(*found.entry)) return visit(frozen_name_, spoiled_copies_ + 1);
    waiting_.insert(frozen_name_);
  } else if (frozen_copy_->form() == FrozenCopy::Form::kPieces) {
    copy_pieces(found);
  } else {
    copy_into_frame(found);
  }
}

// Appends the next pieces of a large value's snapshot. After the last, the key points to this copy.
void CompactionWalk::copy_pieces(Found found) {
  const size_t before = records_.size();
  const bool has_more = frozen_copy_->append_pieces(records_, deadline_us_);
  const LogLocation last = count_pieces(records_.size() - before);
  if (has_more) return;
  count_copy(*found.entry, frozen_pieces_.bytes);
  home().set_location(frozen_name_.first, found,
                      frozen_copy_->has_changes() ? last.changed() : last);
  const uint64_t number = frozen_pieces_.numbers.back();
  shards_[shard_].parted[number] = std::move(frozen_pieces_);
  drop_frozen_copy();
}

// Numbers the records just appended for a large value (A1). Returns the last record's location.
LogLocation CompactionWalk::count_pieces(size_t bytes) {
  frozen_pieces_.bytes += bytes;
  LogLocation last;
  while (frozen_pieces_.numbers.size() < frozen_copy_->records_appended()) {
    frozen_pieces_.numbers.push_back(home().locations().next(Area::kStream));
    last = home().locations().count(Area::kStream);
  }
  return last;
}

void CompactionWalk::copy_into_frame(Found found) {
  const int db = frozen_name_.first;
  FrozenCopy& frozen = *frozen_copy_;
  if (frozen.write_slice(deadline_us_)) return;
  ASSERT(records_.empty());  // records must reach the AOF in sequence number order (A1)
  count_copy(*found.entry, frozen.value_bytes());
  const LogLocation location = home().locations().count(Area::kStream);
  home().set_location(db, found, frozen.has_changes() ? location.changed() : location);
  uint32_t serial = 0;
  stream_.append(frozen.frame(), wall_clock_ms(),
                 FrameHeader::kCompactor | FrameHeader::kBeforeAllExpiry, 0, &serial);
  note_appended(shard_, serial, frozen.frame().records().size());
  drop_frozen_copy();
}

void CompactionWalk::drop_frozen_copy() {
  frozen_shard_.store(nullptr);
  frozen_copy_.reset();
}

// ---- the stream

void CompactionWalk::flush() {
  append(shard_, records_);
  records_.clear();
  if (records_.capacity() > 4 * kWalkSliceBytes) records_.shrink_to_fit();
}

void CompactionWalk::append_others(size_t index, Bytes records) {
  counts_.living += records.size();
  append(index, records);
}

void CompactionWalk::append(size_t index, Bytes records) {
  ASSERT(server_.shards[index]->lock.held());  // orders copies among clients' writes (K1)
  if (records.empty()) return;
  uint32_t serial = 0;
  stream_.append(records, wall_clock_ms(), FrameHeader::kCompactor, 0, &serial);
  note_appended(index, serial, records.size());
}

void CompactionWalk::note_appended(size_t index, uint32_t serial, size_t bytes) {
  server_.shards[index]->keyspace.locations().note_file(Area::kStream, serial);
  for (StreamReader* reader : stream_.readers()) reader->nudge();
  counts_.appended += FrameHeader::kBytes + bytes;
}

}  // namespace cobnut::aof
