#include "command_api/changes/effects.h"

#include <algorithm>
#include <cstring>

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

// If a command has removed its key, DEL would say the same as its own words. A request of up to so
// many words is still recorded as it came, as Redis does it: LREM key count element.
constexpr size_t kWordsOfGoneMax = 4;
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
bool removes_only_due(const CommandSpec& spec) {
  return spec.record == record_expiry || spec.record == record_string;
}

// The command that removes members of a collection, by the event of their expiry.
Bytes removal_command(Event event) {
  if (event == Event::kHexpired) return "HDEL";
  return event == Event::kSexpired ? "SREM" : "ZREM";
}

}  // namespace

// -- the shards

void Effects::begin(const ChangeListeners& readers) {
  ASSERT(readers_ == nullptr);
  readers_ = &readers;
  weaker_replies_.clear();
}

// All shards have the same, so the first one tells.
void Effects::take_settings(const Shard& shard) {
  const MapTable& maps = shard.keyspace.map_table();
  with_records_ = readers_->want_records();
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

// A shard that is held alone comes first, since only that has the time of the changes.
const Shard& Effects::first_shard() const {
  return attached_.empty() ? *shared_.front() : *attached_.front();
}

void Effects::begin(const ChangeListeners& readers, std::span<Shard* const> shards) {
  for (Shard* shard : shards) permit_.add(shard->keyspace);
  if (!readers.any()) return;
  begin(readers);
  for (Shard* shard : shards) attach(*shard);
}

AwaitedPositions Effects::finish_records() {
  permit_.end();
  if (readers_ == nullptr) return {};
  write_removed();
  if (!bookmark_.empty()) records_.text() += bookmark_;
  records_.seal();
  for (Shard* shard : attached_) shard->keyspace.set_recorder(nullptr);
  if (!records().empty() || !changes_.empty()) readers_->hear(*this, true);
  AwaitedPositions needs;
  for (const Shard* shard : attached_) needs.raise(shard->log_needs);
  for (const Shard* shard : shared_) needs.raise(shard->log_needs);
  return needs;
}

void Effects::tell() {
  if (readers_ == nullptr) return;
  for (const auto& [port, letter] : letters_) port->post(letter);
  if (!changes_.empty() || !reads_.empty()) readers_->hear(*this, false);
  clear();
}

void Effects::clear() {
  nothing_due_ = has_weaker_maps_ = log_lacks_keys_ = has_unlogged_ = false;
  has_outbox_records_ = restarts_ttls_ = logs_map_ttl_ = false;
  keyless_format_ = 0;
  outbox_puts_.clear();
  moved_in_.clear();
  readers_ = nullptr;
  attached_.clear();
  shared_.clear();
  changes_.clear();
  reads_.clear();
  records_.clear();
  bookmark_.clear();
  letters_.clear();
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

void Effects::on_mutation(const Mutation& mutation) {
  const uint64_t by = is_by_server(mutation.event) ? 0 : client_;
  changes_.push_back({.kind = mutation.kind,
                      .event = mutation.event,
                      .made = mutation.made,
                      .db = mutation.db,
                      .key = keep(mutation.key),
                      .by = by,
                      .map_ttl = mutation.map_ttl,
                      .sets_expiry = mutation.sets_expiry});
  has_map_ttl_ |= mutation.map_ttl != Mutation::MapTtl::kNone;
  if (!with_records_) return;
  if (mutation.made) made_ = mutation.key.position;
  if (is_by_server(mutation.event) && mutation.kind != Mutation::Kind::kNotice)
    write_expired(mutation);
}

void Effects::note_read(uint64_t client, const Args& args) {
  for (size_t i = 0; i < args.key_count(); i++)
    reads_.push_back({changes_.size(), client, keep(args.key(i))});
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
    words_ = {removal_command(mutation.event), mutation.key.bytes};
    words_.insert(words_.end(), mutation.members.begin(), mutation.members.end());
    append({.db = mutation.db, .words = words_});
  }
  // Members that a command removes before it changes their key go together with the change.
  const bool of_command = in_command_ && !mutation.members.empty();
  joins_ = joins || of_command || transactions_ > 0;
}

// Beside commands, only expiry changes something: it removes a key after its last member.
void Effects::write_removed() {
  if (!with_records_) return;
  for (const Change& change : changes_of_command()) {
    if (is_by_server(change.event)) continue;
    ASSERT(change.kind == Mutation::Kind::kRemoved && !change.is_whole());
    write_gone(change.db, change.key, kUnlink);
    joins_ = transactions_ > 0;
  }
}

// -- commands

void Effects::end_command(Context& cx, Args args) {
  if (has_map_ttl_) restart_ttls(cx);
  if (with_records_ && first_change_ < changes_.size()) write_changed(cx, args);
  if (has_map_ttl_) restart_unchanged(cx.keys);
  has_map_ttl_ = false;
  first_change_ = changes_.size();
  written_.clear();
  made_.reset();
  whole_.reset();
  in_command_ = false;
  if (transactions_ == 0) joins_ = false;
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
  const auto place = [](const Change& change) { return Place(change.db, change.key.bytes); };
  std::ranges::sort(changed_, {}, place);
  const auto same = [&](const Change& a, const Change& b) { return place(a) == place(b); };
  changed_.erase(std::unique(changed_.begin(), changed_.end(), same), changed_.end());
  return whole;
}

void Effects::write_changed(Context& cx, const Args& args) {
  if (collect_changed()) write_databases(cx, args);
  const bool own_words = cx.spec.record == nullptr && changed_.size() == 1 &&
                         cx.spec.route == Route::kKeys && args.key_count() == 1 &&
                         changed_[0].db == cx.keys.db() &&
                         changed_[0].key.bytes == args.key().bytes && !cx.reply.failed();
  for (const Change& change : changed_) {
    write_one(cx, args, change, own_words);
    if (has_map_ttl_ || log_lacks_keys_) write_for_maps(cx.keys.at(change.key), change);
  }
}

// DEBUG RELOAD is a FLUSHALL that makes keys again afterwards, whose values follow.
void Effects::write_databases(Context& cx, Args args) {
  const auto is_all = [](const Change& change) {
    return change.whole == Change::Whole::kAllFlushed;
  };
  if (std::ranges::none_of(changes_of_command(), is_all)) return write_own_words(cx, args, 0, 0);
  const Bytes flushall = "FLUSHALL";
  append({.key_word = 0, .words = {&flushall, 1}});
}

void Effects::write_one(Context& cx, const Args& args, const Change& change, bool own_words) {
  Keyspace& keyspace = cx.keys.at(change.key);
  const Found found = keyspace.peek(change.db, change.key);
  const auto written = written_.find({change.db, change.key.bytes});
  if (written != written_.end() && written->second == !found) return;
  if (!found) {
    if (own_words && args.size() <= kWordsOfGoneMax)
      return write_own_words(cx, args, args.key_word(), Record::kGone);
    return write_gone(change.db, change.key, removes_only_due(cx.spec) ? kUnlink : "DEL");
  }
  if (own_words) {
    return write_own_words(cx, args, args.key_word(), made_flag(change.key),
                           {&keyspace, found.entry});
  }
  if (cx.spec.record != nullptr && !cx.reply.failed())
    return cx.spec.record(cx, args, change.key, found);
  write_value_of(keyspace, change.db, change.key, found);
}

// By the name of the row: the administrator may have renamed the command.
void Effects::write_own_words(Context& cx, Args args, size_t key_word, uint8_t flags,
                              Subject subject) {
  words_.assign(args.words().begin(), args.words().end());
  words_[0] = cx.spec.name.substr(0, cx.spec.name.find('|'));
  append(
      {.flags = flags,
       .key_word = static_cast<uint8_t>(key_word),
       .db = static_cast<uint16_t>(cx.keys.db()),
       .is_unlogged = key_word != 0 && needs_unlogged_value(flags, cx.keys.db(), words_[key_word]),
       .words = words_},
      subject);
}

void Effects::write(Keys& keys, const Key& key, std::span<const Bytes> words, uint8_t key_word) {
  if (!with_records_) return;
  const Found found = keys.peek(key);
  const bool gone = !found;
  const auto db = static_cast<uint16_t>(keys.db());
  const uint8_t flags = gone ? uint8_t{Record::kGone} : made_flag(key);
  if (gone && words.size() > kWordsOfGoneMax) {
    write_gone(db, key, "DEL");
  } else {
    const bool has_map_ttl = found && (found->has_map_ttl() || repeats_map_ttl_) &&
                             (whole_ == key.position || words[0] == "PEXPIREAT");
    append({.flags = flags,
            .key_word = key_word,
            .db = db,
            .is_unlogged = needs_unlogged_value(flags, db, key.bytes),
            .has_map_ttl = has_map_ttl,
            .words = words},
           {&keys.at(key), found.entry});
  }
  written_.emplace(Place(db, keep(key).bytes), gone);
}

void Effects::write_whole(Keys& keys, const Key& key, Found found, Words words) {
  DEBUG_ASSERT(with_records_ && found);
  made_.reset();
  whole_ = key.position;
  append({.flags = Record::kMade,
          .db = static_cast<uint16_t>(keys.db()),
          .has_map_ttl = found->has_map_ttl() || repeats_map_ttl_,
          .words = {words.begin(), words.size()}},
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
  if (!found->stays()) return;
  // For replicas, and for format 1 of the log. The key keeps its place, which has Record::kStays.
  const Bytes stick[] = {"STICK", key.bytes};
  append({.db = static_cast<uint16_t>(db), .words = stick});
}

void Effects::write_gone(uint16_t db, const Key& key, Bytes command) {
  const Bytes words[] = {command, key.bytes};
  append({.flags = Record::kGone, .db = db, .words = words});
}

void Effects::write_function(std::span<const Bytes> words) {
  if (!with_records_) return;
  words_.assign(words.begin(), words.end());
  words_[0] = "FUNCTION";  // the administrator may have renamed it
  write_without_key(words_, 1);
}

void Effects::write_without_key(std::span<const Bytes> words, uint16_t log_format) {
  if (!with_records_) return;
  keyless_format_ = std::max(keyless_format_, log_format);
  append({.key_word = 0, .words = words});
}

void Effects::write_outbox(std::span<const Bytes> words, const Key* put) {
  if (put != nullptr) outbox_puts_.push_back(keep(*put));
  if (!with_records_) return;
  has_outbox_records_ = true;
  append_record(records_.text(),
                {.flags = joins_ ? uint8_t{Record::kJoined} : uint8_t{0}, .words = words});
  joins_ = in_command_ || transactions_ > 0;
}

void Effects::write_bookmark(const Bookmark& bookmark) {
  if (with_records_ && !log_lacks_keys_) bookmark_ = record_of(bookmark);
}

// kMade for the first record of a new key.
uint8_t Effects::made_flag(const Key& key) {
  if (made_ != key.position) return 0;
  made_.reset();
  return Record::kMade;
}

// Whether words with these flags need the earlier value of the key, and the log may lack that.
bool Effects::needs_unlogged_value(uint8_t flags, int db, Bytes key) const {
  return log_lacks_keys_ && !(flags & (Record::kMade | Record::kGone)) &&
         log_may_lack(db, Key(key));
}

void Effects::append(Record record, Subject subject) {
  if (log_lacks_keys_ && record.has_key()) [[unlikely]] {
    record.is_unlogged |= !maps().policy_of(record.db, record.key_name()).is_logged;
    has_unlogged_ |= record.is_unlogged;
  }
  logs_map_ttl_ |= record.has_map_ttl && !record.is_unlogged;
  record.is_log_only = is_log_only_;
  if (joins_) record.flags |= Record::kJoined;
  joins_ = true;
  ASSERT(subject.entry != nullptr || !record.is_whole());  // A1
  if (record.kind == Record::Kind::kValue) {
    append_value_record(records_.text(), record, *subject.entry);
  } else {
    append_record(records_.text(), record);
  }
  if (subject.entry == nullptr || !subject.home->has_places()) return;
  Entry& entry = *subject.entry;
  if (record.is_unlogged) return entry.set_place({});
  if (!record.is_whole()) return entry.set_place(entry.place().changed());
  entry.set_place(place_by(record, entry, subject.home->places().count(LogPlace::Area::kStream)));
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
  std::vector<Bytes> words = {command, key.bytes};
  words.insert(words.end(), members.begin(), members.end());
  cx.keys.effects()->write(cx.keys, key, words);
}

}  // namespace cobnut
