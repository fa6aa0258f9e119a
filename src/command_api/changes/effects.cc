#include "command_api/changes/effects.h"

#include <algorithm>
#include <cstring>
#include <memory>

#include "base/numbers.h"
#include "base/text.h"
#include "command_api/changes/change_listeners.h"
#include "command_api/changes/record_content.h"
#include "command_api/changes/value_record.h"
#include "keyspace/keyspace.h"
#include "keyspace/maps/map_table.h"
#include "shard/shard.h"

namespace cobnut {
namespace {

// If a command has removed its key, DEL would say the same as its own arguments. A request of up to
// so many arguments is still recorded as it came, as Redis does it: LREM key count element.
constexpr size_t kArgsOfGoneMax = 4;
// Bytes of changes and reads that are kept for the next batch.
constexpr size_t kKeptBytesMax = 1 << 20;

// Changes that no command asked for, though it may come across them. Their records do not wait for
// its end.
// No client has asked for such a change, and it may happen between two commands.
bool is_by_server(Event event) {
  return event == Event::kExpired || event == Event::kEvicted || event == Event::kHexpired ||
         event == Event::kSexpired || event == Event::kZexpired || event == Event::kInvalidated ||
         event == Event::kOutdated;
}

// What removes a key that nobody has asked to delete, as Valkey 8 writes it. It means the same as
// DEL, which logs of earlier versions have.
constexpr Bytes kUnlink = "UNLINK";

// Whether a key that is gone after this command had a deadline that has passed: these commands
// don't delete any others.
bool removes_only_expired(const CommandSpec& spec) {
  return spec.record == record_expiry || spec.record == record_string;
}

// The command that removes members of a collection, by the event of their expiry.
Bytes removal_command(Event event) {
  if (event == Event::kHexpired) return "HDEL";
  return event == Event::kSexpired ? "SREM" : "ZREM";
}

}  // namespace

// -- the shards

void Effects::begin(const ChangeListeners& listeners) {
  ASSERT(listeners_ == nullptr);
  listeners_ = &listeners;
  weaker_replies_.clear();
  plain_pops_.clear();
}

// All shards have the same, so the first one tells.
void Effects::take_settings(const Shard& shard) {
  const MapTable& maps = shard.keyspace.map_table();
  with_records_ = listeners_->want_records();
  has_weaker_maps_ = maps.sets().weaker != 0;
  restarts_ttls_ = maps.sets().ttl_on_write != 0;
  log_lacks_keys_ = maps.sets().unlogged != 0 || !maps.refilled().empty();
}

void Effects::attach(Shard& shard) {
  if (attached_.empty() && shared_.empty()) take_settings(shard);
  shard.keyspace.set_recorder(this);
  attached_.push_back(&shard);
}

void Effects::attach_reader(const Shard& shard) {
  if (attached_.empty() && shared_.empty()) take_settings(shard);
  shared_.push_back(&shard);
}

// A shard that is locked exclusively comes first, since only that has the time of the changes.
const Shard& Effects::first_shard() const {
  return attached_.empty() ? *shared_.front() : *attached_.front();
}

void Effects::begin(const ChangeListeners& listeners, std::span<Shard* const> shards) {
  for (Shard* shard : shards) permit_.add(shard->keyspace);
  if (!listeners.any()) return;
  begin(listeners);
  for (Shard* shard : shards) attach(*shard);
}

AwaitedPositions Effects::finish_records() {
  permit_.end();
  if (listeners_ == nullptr) return {};
  write_removed();
  if (!checkpoint_.empty()) records_.text() += checkpoint_;
  records_.seal();
  for (Shard* shard : attached_) shard->keyspace.set_recorder(nullptr);
  if (!records().empty() || !changes_.empty()) listeners_->on_changes(*this, true);
  AwaitedPositions needs;
  for (const Shard* shard : attached_) needs.raise(shard->log_needs);
  for (const Shard* shard : shared_) needs.raise(shard->log_needs);
  for (; !unresolved_.empty(); unresolved_.pop_back()) *unresolved_.back() = needs.backups;
  return needs;
}

void Effects::notify_clients() {
  if (listeners_ == nullptr) return;
  for (const auto& [mailbox, message, place] : messages_) {
    notify_until(place);
    mailbox->post(message);
  }
  notify_until(mark());
  clear();
}

void Effects::notify_until(Mark end) {
  invalidate_until(end);
  if (!begin_part(notified_, end)) return;
  listeners_->on_changes(*this, false);
  end_part();
}

void Effects::invalidate_until(Mark end) {
  if (!begin_part(invalidated_, end)) return;
  listeners_->invalidate(*this);
  end_part();
}

// Limits changes() and reads() to those between the marks, and advances `done`. Returns false if
// there are none.
bool Effects::begin_part(Mark& done, Mark end) {
  if (end.changes <= done.changes && end.reads <= done.reads) return false;
  part_begin_ = std::exchange(done, end);
  part_end_ = end;
  return true;
}

void Effects::end_part() {
  part_begin_ = {};
  part_end_.reset();
}

void Effects::clear() {
  ignores_expiry_ = has_weaker_maps_ = log_lacks_keys_ = has_unlogged_ = false;
  has_outbox_records_ = has_keyless_records_ = restarts_ttls_ = false;
  outbox_puts_.clear();
  moved_in_.clear();
  listeners_ = nullptr;
  attached_.clear();
  shared_.clear();
  changes_.clear();
  reads_.clear();
  records_.clear();
  checkpoint_.clear();
  messages_.clear();
  invalidated_ = notified_ = {};
  first_change_ = client_ = 0;
  keys_.release();
  if (changes_.capacity() > kKeptBytesMax / sizeof(Change)) changes_.shrink_to_fit();
  if (reads_.capacity() > kKeptBytesMax / sizeof(Read)) reads_.shrink_to_fit();
}

int64_t Effects::now_ms() const { return first_shard().keyspace.now_ms(); }

// -- changes

Key Effects::keep(const Key& key) {
  if (key.bytes.empty()) return {Bytes(), key.position};
  char* copy = static_cast<char*>(keys_.allocate(key.bytes.size(), 1));
  memcpy(copy, key.bytes.data(), key.bytes.size());
  return {Bytes(copy, key.bytes.size()), key.position};
}

[[gnu::always_inline]] inline void Effects::add_change(const Mutation& mutation, uint64_t by) {
  changes_.push_back({.kind = mutation.kind,
                      .event = mutation.event,
                      .made = mutation.made,
                      .db = mutation.db,
                      .key = keep(mutation.key),
                      .by = by,
                      .map_ttl = mutation.map_ttl,
                      .sets_expiry = mutation.sets_expiry});
  has_map_ttl_ |= mutation.map_ttl != Mutation::MapTtl::kNone;
  if (with_records_ && mutation.made) made_ = mutation.key.position;
}

[[gnu::noinline]] void Effects::add_change_by_server(const Mutation& mutation) {
  add_change(mutation, 0);
  if (mutation.event == Event::kHexpired && !mutation.members.empty()) {
    argv_.assign(mutation.members.begin(), mutation.members.end());
    note_subkeys(changes_of_command().size() - 1, argv_);
  }
  if (with_records_ && mutation.kind != Mutation::Kind::kNotice) write_expired(mutation);
}

void Effects::on_mutation(const Mutation& mutation) {
  is_by_server(mutation.event) ? add_change_by_server(mutation) : add_change(mutation, client_);
}

void Effects::note_overwrite(size_t index, bool changes_type) {
  changes_[first_change_ + index].detail =
      changes_type ? Change::Detail::kTypeChanged : Change::Detail::kOverwritten;
}

constexpr size_t kSubkeysBytes = sizeof(std::span<const Bytes>);

// The key is copied once more, right after the span of its subkeys. A field for that span would
// make every Change larger.
void Effects::note_subkeys(size_t index, std::span<const Bytes> subkeys) {
  Bytes* const copies = static_cast<Bytes*>(keys_.allocate(subkeys.size_bytes(), alignof(Bytes)));
  for (size_t i = 0; i < subkeys.size(); i++)
    std::construct_at(copies + i, keep(Key(subkeys[i], 0)).bytes);
  const std::span<const Bytes> kept(copies, subkeys.size());
  Change& change = changes_[first_change_ + index];
  const Bytes name = change.key.bytes;
  char* const block = static_cast<char*>(keys_.allocate(kSubkeysBytes + name.size(), 1));
  memcpy(block, &kept, kSubkeysBytes);
  std::ranges::copy(name, block + kSubkeysBytes);
  change.key = Key(Bytes(block + kSubkeysBytes, name.size()), change.key.position);
  change.detail = Change::Detail::kSubkeys;
}

std::span<const Bytes> Effects::Change::subkeys() const {
  DEBUG_ASSERT(detail == Detail::kSubkeys);
  std::span<const Bytes> kept;
  memcpy(static_cast<void*>(&kept), key.bytes.data() - kSubkeysBytes, kSubkeysBytes);
  return kept;
}

void Effects::note_read(uint64_t client, const Key& key) {
  reads_.push_back({changes_.size(), client, keep(key)});
}

// Each shard tells the same, one after the other: it is one change.
void Effects::note_whole(Change::Whole whole, int db, int other_db) {
  const Change change{.kind = Mutation::Kind::kRemoved,
                      .event = Event::kNone,
                      .made = false,
                      .db = static_cast<uint16_t>(db),
                      .key = Key(Bytes(), 0),
                      .whole = whole,
                      .other_db = static_cast<uint16_t>(other_db)};
  const auto is_same = [&](const Change& other) {
    return other.whole == whole && other.db == change.db && other.other_db == change.other_db;
  };
  if (std::ranges::any_of(changes_of_command(), is_same)) return;
  changes_.push_back(change);
  if (whole == Change::Whole::kSwapped) swap_moved_in(change.db, change.other_db);
}

void Effects::reloaded() {
  note_whole(Change::Whole::kAllFlushed);
  first_change_ = changes_.size();
}

void Effects::write_expired(const Mutation& mutation) {
  if (mutation.event == Event::kOutdated) return;
  const bool joins = joins_;
  if (mutation.members.empty()) {
    write_gone(mutation.db, mutation.key, kUnlink);
  } else {
    argv_ = {removal_command(mutation.event), mutation.key.bytes};
    argv_.insert(argv_.end(), mutation.members.begin(), mutation.members.end());
    append({.db = mutation.db, .argv = argv_});
  }
  // Members that a command removes before it changes their key go together with the change.
  const bool of_command = in_command_ && !mutation.members.empty();
  joins_ = joins || of_command || transaction_depth_ > 0;
}

// Beside commands, only expiry changes something: it removes a key after its last member.
void Effects::write_removed() {
  if (!with_records_) return;
  for (const Change& change : changes_of_command()) {
    if (is_by_server(change.event)) continue;
    ASSERT(change.kind == Mutation::Kind::kRemoved && !change.is_whole());
    write_gone(change.db, change.key, kUnlink);
    joins_ = transaction_depth_ > 0;
  }
}

// -- commands

void Effects::record_command(Context& cx, const Args& args) {
  if (has_map_ttl_) restart_ttls(cx);
  if (with_records_ && first_change_ < changes_.size()) write_changed(cx, args);
  if (has_map_ttl_) restart_unchanged(cx.keys);
  has_map_ttl_ = false;
  first_change_ = changes_.size();
}

// The keys whose change is not written yet, each once. True: whole databases have changed, too.
bool Effects::collect_changed() {
  bool whole = false;
  changed_.clear();
  for (const Change& change : changes_of_command()) {
    whole |= change.is_whole();
    if (change.is_whole() || change.kind == Mutation::Kind::kNotice || is_by_server(change.event))
      continue;
    changed_.push_back(change);
  }
  if (changed_.size() < 2) return whole;
  const auto place = [](const Change& change) { return DbKey(change.db, change.key.bytes); };
  std::ranges::sort(changed_, {}, place);
  const auto same = [&](const Change& a, const Change& b) { return place(a) == place(b); };
  changed_.erase(std::unique(changed_.begin(), changed_.end(), same), changed_.end());
  return whole;
}

void Effects::write_changed(Context& cx, const Args& args) {
  if (collect_changed()) write_databases(cx, args);
  const bool verbatim = cx.spec.record == nullptr && changed_.size() == 1 &&
                        cx.spec.route == Route::kKeys && args.key_count() == 1 &&
                        changed_[0].db == cx.keys.db() &&
                        changed_[0].key.bytes == args.key().bytes && !cx.reply.failed();
  for (const Change& change : changed_) {
    write_one(cx, args, change, verbatim);
    if (has_map_ttl_ || log_lacks_keys_) write_for_maps(cx.keys.at(change.key), change);
  }
}

// DEBUG RELOAD is a FLUSHALL that makes keys again afterwards, whose values follow.
void Effects::write_databases(Context& cx, Args args) {
  const auto is_all = [](const Change& change) {
    return change.whole == Change::Whole::kAllFlushed;
  };
  if (std::ranges::none_of(changes_of_command(), is_all)) return write_verbatim(cx, args, 0, 0);
  const Bytes flushall = "FLUSHALL";
  append({.key_index = 0, .argv = {&flushall, 1}});
}

void Effects::write_one(Context& cx, const Args& args, const Change& change, bool verbatim) {
  Keyspace& keyspace = cx.keys.at(change.key);
  const Found found = keyspace.peek(change.db, change.key);
  const auto written = written_.find({change.db, change.key.bytes});
  if (written != written_.end() && written->second == !found) return;
  if (!found) {
    if (verbatim && args.size() <= kArgsOfGoneMax)
      return write_verbatim(cx, args, args.key_index(), Record::kGone);
    return write_gone(change.db, change.key, removes_only_expired(cx.spec) ? kUnlink : "DEL");
  }
  if (verbatim) {
    return write_verbatim(cx, args, args.key_index(), made_flag(change.key),
                          {&keyspace, found.entry});
  }
  if (cx.spec.record != nullptr && !cx.reply.failed())
    return cx.spec.record(cx, args, change.key, found);
  write_value_of(keyspace, change.db, change.key, found);
}

// By the name of the row: the administrator may have renamed the command.
void Effects::write_verbatim(Context& cx, Args args, size_t key_index, uint8_t flags,
                             Subject subject) {
  argv_.assign(args.argv().begin(), args.argv().end());
  argv_[0] = cx.spec.name.substr(0, cx.spec.name.find('|'));
  append(
      {.flags = flags,
       .key_index = static_cast<uint8_t>(key_index),
       .db = static_cast<uint16_t>(cx.keys.db()),
       .is_unlogged = key_index != 0 && needs_unlogged_value(flags, cx.keys.db(), argv_[key_index]),
       .argv = argv_},
      subject);
}

void Effects::write(Keys& keys, const Key& key, std::span<const Bytes> argv, uint8_t key_index) {
  if (!with_records_) return;
  const Found found = keys.peek(key);
  const bool gone = !found;
  const auto db = static_cast<uint16_t>(keys.db());
  const uint8_t flags = gone ? uint8_t{Record::kGone} : made_flag(key);
  if (gone && argv.size() > kArgsOfGoneMax) {
    write_gone(db, key, "DEL");
  } else {
    const bool has_map_ttl = found && (found->has_map_ttl() || repeats_map_ttl_) &&
                             (whole_ == key.position || argv[0] == "PEXPIREAT");
    append({.flags = flags,
            .key_index = key_index,
            .db = db,
            .is_unlogged = needs_unlogged_value(flags, db, key.bytes),
            .has_map_ttl = has_map_ttl,
            .argv = argv},
           {&keys.at(key), found.entry});
  }
  written_.emplace(DbKey(db, keep(key).bytes), gone);
}

void Effects::write_whole(Keys& keys, const Key& key, Found found, Argv argv) {
  DEBUG_ASSERT(with_records_ && found);
  made_.reset();
  whole_ = key.position;
  append({.flags = Record::kMade,
          .db = static_cast<uint16_t>(keys.db()),
          .has_map_ttl = found->has_map_ttl() || repeats_map_ttl_,
          .argv = {argv.begin(), argv.size()}},
         {&keys.at(key), found.entry});
}

void Effects::write_value(Keys& keys, const Key& key, Found found) {
  write_value_of(keys.at(key), keys.db(), key, found);
}

void Effects::write_value_of(Keyspace& keyspace, int db, const Key& key, Found found) {
  whole_ = key.position;
  Record record = record_of_key(keyspace, keyspace.now_ms(), db, key.bytes, *found.entry);
  record.has_map_ttl |= repeats_map_ttl_;
  append(record, {&keyspace, found.entry});
  if (!found->is_sticky()) return;
  // Replicas need this command. The key keeps its place, which has Record::kStays.
  const Bytes stick[] = {"STICK", key.bytes};
  append({.db = static_cast<uint16_t>(db), .argv = stick});
}

void Effects::write_gone(uint16_t db, const Key& key, Bytes command) {
  const Bytes argv[] = {command, key.bytes};
  append({.flags = Record::kGone, .db = db, .argv = argv});
}

void Effects::write_function(std::span<const Bytes> argv) {
  if (!with_records_) return;
  argv_.assign(argv.begin(), argv.end());
  argv_[0] = "FUNCTION";  // the administrator may have renamed it
  write_without_key(argv_);
}

void Effects::write_without_key(std::span<const Bytes> argv) {
  if (!with_records_) return;
  has_keyless_records_ = true;
  append({.key_index = 0, .argv = argv});
}

void Effects::write_outbox(std::span<const Bytes> argv, const Key* put) {
  if (put != nullptr) outbox_puts_.push_back(keep(*put));
  if (!with_records_) return;
  has_outbox_records_ = true;
  append_record(records_.text(),
                {.flags = joins_ ? uint8_t{Record::kJoined} : uint8_t{0}, .argv = argv});
  joins_ = in_command_ || transaction_depth_ > 0;
}

void Effects::write_checkpoint(const ReplicationCheckpoint& checkpoint) {
  if (with_records_ && !log_lacks_keys_) checkpoint_ = record_of(checkpoint);
}

// kMade for the first record of a new key.
uint8_t Effects::made_flag(const Key& key) {
  if (made_ != key.position) return 0;
  made_.reset();
  return Record::kMade;
}

// Whether arguments with these flags need the earlier value of the key, and the log may lack that.
bool Effects::needs_unlogged_value(uint8_t flags, int db, Bytes key) const {
  return log_lacks_keys_ && !(flags & (Record::kMade | Record::kGone)) &&
         log_may_lack(db, Key(key));
}

void Effects::append(Record record, Subject subject) {
  if (log_lacks_keys_ && record.has_key()) [[unlikely]] {
    record.is_unlogged |= !maps().policy_of(record.db, record.key_name()).is_logged;
    has_unlogged_ |= record.is_unlogged;
  }
  record.is_log_only = next_is_log_only_;
  if (joins_) record.flags |= Record::kJoined;
  joins_ = true;
  ASSERT(subject.entry != nullptr || !record.is_whole());  // A1
  if (record.kind == Record::Kind::kValue) {
    append_value_record(records_.text(), record, *subject.entry);
  } else {
    append_record(records_.text(), record);
  }
  if (subject.entry == nullptr || !subject.home->has_locations()) return;
  Entry& entry = *subject.entry;
  if (record.is_unlogged) return entry.set_location({});
  if (!record.is_whole()) return entry.set_location(entry.location().changed());
  entry.set_location(
      location_by(record, entry, subject.home->locations().count(LogLocation::Area::kStream)));
}

// -- forms

void record_value(Context& cx, Args, const Key& key, Found found) {
  cx.keys.effects()->write_value(cx.keys, key, found);
}

void record_string(Context& cx, Args args, const Key& key, Found found) {
  TextBuffer buffer;
  const Bytes value = found->text(buffer);
  Effects& effects = *cx.keys.effects();
  if (!found->has_expiry())
    return effects.write_whole(cx.keys, key, found, {"SET", key.bytes, value});
  // A request that has this form already keeps its spelling, as on Redis.
  const bool same_form = args.size() == 5 && equal_ignore_case(args[3], "pxat");
  effects.write_whole(
      cx.keys, key, found,
      {"SET", key.bytes, value, same_form ? args[3] : "PXAT", to_text(found->expiry_ms())});
}

void record_expiry(Context& cx, Args, const Key& key, Found found) {
  Effects& effects = *cx.keys.effects();
  if (!found->has_expiry()) return effects.write(cx.keys, key, {"PERSIST", key.bytes});
  effects.write(cx.keys, key, {"PEXPIREAT", key.bytes, to_text(found->expiry_ms())});
}

void record_removed(Context& cx, const Key& key, Bytes command,
                    std::span<const std::string> members) {
  if (cx.keys.effects() == nullptr || members.empty()) return;
  std::vector<Bytes> argv = {command, key.bytes};
  argv.insert(argv.end(), members.begin(), members.end());
  cx.keys.effects()->write(cx.keys, key, argv);
}

}  // namespace cobnut
