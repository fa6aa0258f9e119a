// Collects what a thread changes while it holds some shards: the changed keys, and the records that
// replay the changes elsewhere (record.h).
//
// While somebody listens (change_listeners.h), a thread that locks shards calls begin() and
// attach() before anything changes. It calls finish(), which passes everything to the listeners,
// before it unlocks the first of these shards (I19). So changes reach the listeners in the order in
// which clients see them. Without a listener none of this happens, and nothing is recorded.
//
// The first rule that applies decides how a command is recorded:
//
//   1. A removed key is recorded as DEL, or as the command itself if that is short (LPOP of the
//      last element). An expired or evicted key is recorded at once as UNLINK, also during a read.
//   2. The command has called write(), since the request does not show its outcome: SPOP as SREM.
//   3. After an error the whole value is recorded, since the command may have stopped halfway.
//   4. CommandSpec::record writes the record: SET EX as SET PXAT.
//   5. A command that names one key and changed only that is recorded verbatim. So is one that has
//      flushed or swapped databases. A flush of all databases is recorded as FLUSHALL.
//   6. Otherwise the whole value of each changed key is recorded.
//
// RENAME, RENAMENX and MOVE have a record of their own, with other rules (effects_renames.cc).
//
// Maps add to these. A key that has got the TTL of its map is recorded with its expiry time, and
// each record that gives such a time says so (Record::has_map_ttl). The
// records of a map without persistence are marked, and the log leaves them out. While the log may
// lack a key (MapTable::refilled()), it gets the whole value instead of the arguments.
//
// Every record is deterministic: replayed at now_ms() on the same value, it gives the same result,
// regardless of other keys and of options. So a command that is random, or reads the clock or
// options, needs rule 2 or 4. Rule 6 covers commands with several keys.
//
// This is also true if the replay ignores expiry, as a replica does, which waits for its master to
// remove what expires. So a command meets no member that has expired:
// Keyspace::edit() removes those first, and their record stands before that of the command.
//
// HDEL, SREM and ZREM are replayed as if no member had expired. They also stand for members that
// have expired, which these commands otherwise leave to the keyspace.
//
// Owner: the thread that holds the shards.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <memory_resource>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "command_api/changes/record.h"
#include "command_api/changes/record_buffer.h"
#include "command_api/changes/store_request.h"
#include "command_api/command.h"
#include "keyspace/mutation.h"
#include "keyspace/scopes.h"
#include "shard/awaited_positions.h"

namespace cobnut {

struct ReplicationCheckpoint;
class ChangeListeners;
class Mailbox;
class Message;
class MapTable;
struct RenameContent;
struct Request;
struct Shard;
struct WriteTicket;

class Effects final : public MutationListener {
 public:
  Effects() = default;
  ~Effects() override = default;
  Effects(const Effects&) = delete;
  Effects& operator=(const Effects&) = delete;

  // -- for listeners
  struct Change {
    Mutation::Kind kind;
    Event event;
    bool made;                  // there was no such key before
    bool is_plain_pop = false;  // later plain pops do not wait for it (I54)
    uint16_t db;
    Key key;
    uint64_t by = 0;  // the id of the client; 0: the key has expired or was evicted
    // A change to whole databases: `db` was flushed, all were, or `db` and `other_db` were swapped.
    enum class Whole : uint8_t { kNo, kFlushed, kAllFlushed, kSwapped };
    Whole whole = Whole::kNo;
    // What keyspace notifications tell beyond the event. kTypeChanged implies kOverwritten.
    enum class Detail : uint8_t { kNone, kOverwritten, kTypeChanged, kSubkeys };
    Detail detail = Detail::kNone;
    uint16_t other_db = 0;
    Mutation::MapTtl map_ttl = Mutation::MapTtl::kNone;
    bool sets_expiry = false;
    uint16_t pushed = 0;  // how many elements a push has added, if note_push() has counted them

    bool is_whole() const { return whole != Whole::kNo; }
    std::span<const Bytes> subkeys() const;  // REQUIRES: `detail` is kSubkeys
  };
  struct Read {
    size_t changes_before;
    uint64_t client;
    Key key;
  };
  // A key that the log has got by a Record::Kind::kRename, and not whole. A compaction that runs
  // has to copy it again. `db` is the database that has the key now, after any SWAPDB.
  struct Moved {
    uint16_t db;
    Key key;
  };
  std::span<const Moved> moved_in() const { return moved_in_; }
  // A place in the sequence of changes and reads: how many of each come before it.
  struct Mark {
    size_t changes = 0, reads = 0;
  };
  // Changes and reads are in the order in which they happened. A listener without records may get
  // them in several parts, and then sees only the part that starts at part_begin().
  std::span<const Change> changes() const {
    return std::span(changes_).first(part_end().changes).subspan(part_begin_.changes);
  }
  std::span<const Read> reads() const {  // for CLIENT TRACKING
    return std::span(reads_).first(part_end().reads).subspan(part_begin_.reads);
  }
  Mark part_begin() const { return part_begin_; }
  std::span<const Change> changes_of_command() const {  // the running command's
    return std::span(changes_).subspan(first_change_);
  }
  Bytes records() const { return records_.records(); }          // one after another
  Bytes checkpoint() const { return checkpoint_; }              // the last record, if it is one
  bool ignores_expiry() const { return ignores_expiry_; }       // see set_ignores_expiry()
  int64_t now_ms() const;                                       // Unix time of the changes
  std::span<Shard* const> shards() const { return attached_; }  // locked exclusively
  // These shards have a shared lock, so nothing has changed in them.
  std::span<const Shard* const> shared_shards() const { return shared_; }
  const RecordBuffer& buffer() const { return records_; }
  const MapTable& maps() const;                        // REQUIRES: a shard is attached
  bool has_unlogged() const { return has_unlogged_; }  // Record::is_unlogged
  bool has_outbox_records() const { return has_outbox_records_; }
  bool has_keyless_records() const { return has_keyless_records_; }  // write_without_key()
  std::span<const Key> outbox_puts() const { return outbox_puts_; }  // keys with a new entry
  bool has_weaker_maps() const { return has_weaker_maps_; }          // MapTable::Sets::weaker
  bool restarts_ttls() const { return restarts_ttls_; }              // MapTable::Sets::ttl_on_write

  // -- for the thread that holds shards
  void begin(const ChangeListeners& listeners);
  void attach(Shard& shard);
  // In place of attach(), for a shard that is shared with other readers. Nothing is written there.
  void attach_reader(const Shard& shard);
  // begin() and attach(), if somebody listens.
  void begin(const ChangeListeners& listeners, std::span<Shard* const> shards);
  // Passes the changes to the listeners. Returns the positions that a reply must wait for if it
  // shows data of these shards. Without begin() it does nothing.
  AwaitedPositions finish() {
    const AwaitedPositions needs = finish_records();
    notify_clients();
    return needs;
  }
  // finish() has two steps: the log gets the records, then clients are told of the changes.
  AwaitedPositions finish_records();
  void notify_clients();
  Mark mark() const { return {changes_.size(), reads_.size()}; }
  // Delays a message that reveals changes until finish() has given them to the log. Clients hear of
  // the changes before `place` first, and of the others after the message (J4).
  void post_later(Mailbox& mailbox, Message* message, Mark place) {
    messages_.push_back({&mailbox, message, place});
  }
  void post_later(Mailbox& mailbox, Message* message) { post_later(mailbox, message, mark()); }
  // Sends the invalidations of all changes so far, ahead of a message that cannot be delayed (J4).
  // REQUIRES: no reply waits in post_later(), since it may show a key that has changed since (J1).
  void invalidate_now() { invalidate_until(mark()); }
  Effects* if_begun() { return listeners_ != nullptr ? this : nullptr; }

  // -- for the executor
  void begin_command(uint64_t client) {
    client_ = client;
    in_command_ = true;
  }
  // Records the changes of a command, after its function has returned.
  void end_command(Context& cx, const Args& args) {
    if (has_map_ttl_ || first_change_ < changes_.size()) record_command(cx, args);
    if (!written_.empty()) written_.clear();
    made_.reset();
    whole_.reset();
    in_command_ = false;
    if (transaction_depth_ == 0) joins_ = false;
  }
  // The same after keys or members have expired between two commands.
  void end_expiry() {
    write_removed();
    first_change_ = changes_.size();
  }
  // The command writes to this key of a map with `ttl-on write`. So end_command() restarts its TTL,
  // also if nothing has changed.
  void note_written(int db, const Key& key);
  // While this is set, commands repeat a record that has Record::has_map_ttl.
  void set_repeats_map_ttl(bool repeats) { repeats_map_ttl_ = repeats; }
  // These set the Change::detail of changes_of_command()[index].
  void note_overwrite(size_t index, bool changes_type);
  void note_subkeys(size_t index, std::span<const Bytes> subkeys);
  // A client that tracking.h follows has read this key.
  void note_read(uint64_t client, const Key& key);
  // With has_weaker_maps(): a reply waits only as the maps of its request's keys require.
  // The second form ends a command. take_awaits() may be called until the next begin().
  void note_touched(Awaits awaits) { touched_ |= awaits; }
  void note_touched(const Request& request, Awaits awaits);
  Awaits take_awaits(const Request& request);
  // The command that has just ended was a plain pop whose reply may leave early, and has made
  // the changes from `first_change` on. Its reply needs the backups only up to `position` (I54).
  static constexpr uint64_t kOwnPosition = UINT64_MAX;  // the changes since begin() will get it
  void note_plain_pop(const Request& request, size_t first_change, uint64_t position);
  // Returns that position once, if the request was a plain pop. It works until the next begin().
  std::optional<uint64_t> take_plain_pop(const Request& request) {
    return plain_pops_.empty() ? std::nullopt : take_noted_pop(request);
  }
  // Returns the request's part of what finish() has returned. It calls take_plain_pop().
  AwaitedPositions take_needs(const Request& request, AwaitedPositions needs) {
    if (const std::optional<uint64_t> position = take_plain_pop(request))
      needs.backups = std::min(needs.backups, *position);
    return needs;
  }
  // finish() replaces this kOwnPosition by the real one, before it posts any message.
  void resolve_later(uint64_t& position) { unresolved_.push_back(&position); }
  // The running command has kPushes, and was given so many elements.
  void note_push(size_t elements);
  // The records between these calls are replayed atomically. The calls nest: EXEC may run scripts.
  void begin_transaction() { transaction_depth_++; }
  // Makes room for so many more bytes of records, so that their buffer is not copied as it grows.
  void expect_records(size_t bytes) {
    if (with_records_) records_.text().reserve(records_.text().size() + bytes);
  }
  void end_transaction() { joins_ &= --transaction_depth_ > 0; }

  // -- for commands and their rows: Keys::effects() has the object, or nullptr
  bool wants_records() const { return with_records_; }  // else the next functions do nothing
  // Records a command that repeats the change of `key`, which is argv[key_index]. Call it after the
  // change. It looks the key up, which invalidates earlier Found handles. Each call adds a record.
  using Argv = std::initializer_list<Bytes>;
  void write(Keys& keys, const Key& key, std::span<const Bytes> argv, uint8_t key_index = 1);
  void write(Keys& keys, const Key& key, Argv argv, uint8_t key_index = 1) {
    write(keys, key, std::span(argv.begin(), argv.size()), key_index);
  }
  // Records a command that replaces the whole value, such as SET. REQUIRES: the caller is a
  // CommandSpec::record, which runs once for each key.
  void write_whole(Keys& keys, const Key& key, Found found, Argv argv);
  // Records the whole value of an existing key.
  void write_value(Keys& keys, const Key& key, Found found);
  // A key of the selected database has given its value to another key. Called after the change.
  void write_rename(Keys& keys, const RenameContent& rename);
  // FUNCTION has changed the libraries. REQUIRES: I20, so that the records have the order of the
  // changes.
  void write_function(std::span<const Bytes> argv);
  // Writes a record that concerns no key and no database. REQUIRES: the same.
  void write_without_key(std::span<const Bytes> argv);
  // Writes an outbox record, whose key is argv[1]. The log gets it, whatever the key's map says.
  // `put` is the key if the record creates an outbox entry, which replies about the key wait for.
  void write_outbox(std::span<const Bytes> argv, const Key* put = nullptr);
  // The reply waits for the request's outbox records, as if they had put an entry for this key.
  void await_outbox_records(const Key& key) { outbox_puts_.push_back(keep(key)); }
  // The number of the first change that has made an entry since begin(). It is `next` if none has.
  uint64_t first_outbox_number(uint64_t next) {
    if (outbox_puts_.empty()) first_outbox_number_ = next;
    return first_outbox_number_;
  }
  StoreRequest store_request;
  // The reply to the request that runs now waits for a write-through, for at most `timeout_ms`.
  void add_ticket(std::shared_ptr<WriteTicket> ticket, int64_t timeout_ms) {
    tickets_.all.push_back(std::move(ticket));
    tickets_.timeout_ms = std::max(tickets_.timeout_ms, timeout_ms);
  }
  struct Tickets {
    std::vector<std::shared_ptr<WriteTicket>> all;
    int64_t timeout_ms = 0;
  };
  Tickets take_tickets() { return std::exchange(tickets_, {}); }
  // Records the replication id and offset that the data have reached. The record goes into the log
  // with all changes of these shards, so after a crash the log has both or neither.
  void write_checkpoint(const ReplicationCheckpoint& checkpoint);
  // Says that the changes ignored expiry, as they do when a replica applies its master's stream.
  void set_ignores_expiry() { ignores_expiry_ = true; }
  // All keys were read from the log again, so this change gets no record.
  void reloaded();

  void on_mutation(const Mutation& mutation) override;
  void on_flush(int db) override { note_whole(Change::Whole::kFlushed, db); }
  void on_flush_all() override { note_whole(Change::Whole::kAllFlushed); }
  void on_swap(int db_a, int db_b) override { note_whole(Change::Whole::kSwapped, db_a, db_b); }

 private:
  using DbKey = std::pair<uint16_t, Bytes>;
  struct DelayedMessage {
    Mailbox* mailbox;
    Message* message;
    Mark place;
  };

  Mark part_end() const { return part_end_ ? *part_end_ : mark(); }
  bool begin_part(Mark& done, Mark end);
  void end_part();
  void invalidate_until(Mark end);
  void notify_until(Mark end);
  const Shard& first_shard() const;
  void take_settings(const Shard& shard);
  Key keep(const Key& key);
  void add_change(const Mutation& mutation, uint64_t by);
  void add_change_by_server(const Mutation& mutation);
  void note_whole(Change::Whole whole, int db = 0, int other_db = 0);
  void record_command(Context& cx, const Args& args);
  bool collect_changed();
  void write_changed(Context& cx, const Args& args);
  void write_databases(Context& cx, Args args);
  void write_one(Context& cx, const Args& args, const Change& change, bool verbatim);
  // The key that a record is about, if it is there afterwards.
  struct Subject {
    Keyspace* home;
    Entry* entry;
  };
  void write_verbatim(Context& cx, Args args, size_t key_index, uint8_t flags,
                      Subject subject = {});
  void write_value_of(Keyspace& keyspace, int db, const Key& key, Found found);
  void write_gone(uint16_t db, const Key& key, Bytes command);
  void write_expired(const Mutation& mutation);
  void write_removed();
  void append(Record record, Subject subject = {});
  bool needs_unlogged_value(uint8_t flags, int db, Bytes key) const;
  // -- effects_maps.cc
  void restart_ttls(Context& cx);
  void restart_unchanged(Keys& keys);
  void write_for_maps(Keyspace& home, const Change& change);
  bool log_may_lack(int db, const Key& key) const;
  // -- effects_pops.cc
  std::optional<uint64_t> take_noted_pop(const Request& request);
  // -- effects_renames.cc
  bool log_holds(int db, const Key& key) const;
  void swap_moved_in(uint16_t db_a, uint16_t db_b);

  uint8_t made_flag(const Key& key);
  void clear();

  const ChangeListeners* listeners_ = nullptr;
  bool with_records_ = false;
  [[no_unique_address]] ChangePermit permit_;
  std::vector<Shard*> attached_;
  std::vector<const Shard*> shared_;
  std::vector<DelayedMessage> messages_;
  Mark invalidated_, notified_;  // how far client tracking has got, and the other listeners
  Mark part_begin_;
  std::optional<Mark> part_end_;  // set while a listener gets a part

  std::vector<Change> changes_;
  std::vector<Read> reads_;
  RecordBuffer records_;
  std::string checkpoint_;
  bool ignores_expiry_ = false;
  bool has_weaker_maps_ = false;
  bool log_lacks_keys_ = false;  // some map has no persistence, or is refilled
  bool has_unlogged_ = false;
  bool restarts_ttls_ = false;
  bool has_outbox_records_ = false;
  bool has_keyless_records_ = false;
  std::vector<Key> outbox_puts_;
  uint64_t first_outbox_number_ = 0;
  std::vector<Moved> moved_in_;
  Tickets tickets_;
  using WeakerReply = std::pair<const Request*, Awaits>;
  std::vector<WeakerReply> weaker_replies_;
  using PlainPop = std::pair<const Request*, uint64_t>;
  std::vector<PlainPop> plain_pops_;
  std::vector<uint64_t*> unresolved_;

  // -- the current command
  uint64_t client_ = 0;
  size_t first_change_ = 0;
  std::vector<Change> changed_;    // each key once
  std::map<DbKey, bool> written_;  // keys that write() has dealt with, and whether they were gone
  std::optional<Position> made_;   // a key that no record has made yet
  std::optional<Position> whole_;  // the key of the last record with a whole value and its expiry
  int transaction_depth_ = 0;
  bool joins_ = false;  // the next record gets Record::kJoined
  bool in_command_ = false;
  bool next_is_log_only_ = false;
  bool has_map_ttl_ = false;  // a change has set a map's TTL, or unchanged_ may have keys
  bool repeats_map_ttl_ = false;
  // The keys of note_written(), until their changes are known.
  std::vector<std::pair<uint16_t, Key>> unchanged_;
  Awaits touched_ = kAwaitsNothing;
  std::vector<Bytes> argv_;

  // The keys of changes_ are copies: the entry that a key was a view of may be gone.
  static constexpr size_t kKeyBytes = 2048;  // enough for a usual batch
  char first_keys_[kKeyBytes];
  std::pmr::monotonic_buffer_resource keys_{first_keys_, sizeof first_keys_};
};

// These serve as CommandSpec::record. They record the whole value, SET with PXAT, PEXPIREAT or
// PERSIST.
void record_value(Context& cx, Args args, const Key& key, Found found);
void record_string(Context& cx, Args args, const Key& key, Found found);
void record_expiry(Context& cx, Args args, const Key& key, Found found);

// For commands that choose what they remove: "SREM key member ...", after the change.
void record_removed(Context& cx, const Key& key, Bytes command,
                    std::span<const std::string> members);

}  // namespace cobnut
