// Applies log records (record.h) to a range of shards. At startup, the whole AOF is loaded this
// way.
//
// Each record runs with the time at which it was written, even if that is earlier than the previous
// record's time, so that the same keys count as expired. No limit that is meant for clients
// applies, such as maxmemory or proto-max-bulk-len. A command is found by its original name, and
// also by its name from rename-command, which Redis and Valkey write.
//
// Owner: the thread that holds the shards.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "base/arena.h"
#include "clients/channels.h"
#include "command_api/changes/record.h"
#include "command_api/command.h"
#include "rdb/reader.h"
#include "server_state/server.h"

namespace cobnut {

// Checks that database `db` exists on a server with `databases` databases. The error says which
// option to set.
Status check_database(int64_t db, int databases);

// Sleeps for key-load-delay. Call it before each key that is loaded at startup. It stops early when
// the optional `goes_on` returns false. The calling thread must be allowed to read options (I21).
void delay_load(const Server& server, const std::function<bool()>& goes_on = {});

// Looks up a request's command by its original or its renamed name. Returns nullptr if there is no
// such command.
const CommandSpec* replayed_row(std::span<const Bytes> argv);
// Appends to `keys` the positions of the keys whose shards Replay::run_request() needs for this
// request. Returns false if the request may need all shards.
bool add_replayed_keys(const Server& server, const CommandSpec* spec, std::span<const Bytes> argv,
                       std::vector<Position>& keys);

class Replay {
 public:
  // Replays onto the `count` shards from index `first` on, and skips records of keys in other
  // shards. Records for whole databases also apply only to these shards, so every shard must be
  // covered by some Replay.
  Replay(Server& server, size_t first, size_t count);
  explicit Replay(Server& server) : Replay(server, 0, server.shards.size()) {}

  // Applies one record. The error holds the command's error reply, or says why the record is
  // invalid here. REQUIRES: the shards are held, and the record is of Kind::kCommand or
  // Kind::kValue.
  Status apply(const Record& record, int64_t now_ms);

  // Applies a record of Kind::kRename, whichever shards its keys are in. If the source is absent,
  // the target is removed too, because a compaction copies it later.
  // REQUIRES: the shards of both keys are held, or their holder waits for this call.
  Status rename(const Record& record);
  // Loads the key's value from the tier if it is cold, before a change made outside of a command.
  Status promote(Keyspace& home, int db, const Key& key);
  // Returns true if a record failed because a cold value could not be read. Such a record is valid,
  // so skipping it would lose a change.
  bool has_met_tier_fault() const { return has_met_tier_fault_; }

  // Runs a request that another server has written. It may name several keys, and expiry is
  // ignored. Returns the command's error reply, or an empty string on success. Returns an Error if
  // the command cannot be replayed. `effects` records the changes of the held shards, and is
  // nullptr if changes are not being recorded.
  // REQUIRES: this object covers all shards, and those that add_replayed_keys() names are held.
  Result<std::string> run_request(std::span<const Bytes> argv, int db, Effects* effects = nullptr);
  // Like run_request(), for a request that sets the expiry of its only key. It marks that expiry as
  // the TTL of the key's map.
  Result<std::string> run_with_map_ttl(std::span<const Bytes> argv, int db, Effects* effects);
  // Like run_request(), for a command that a replayed script calls. Returns the whole reply, in
  // RESP version `resp`.
  Result<std::string> run_for_script(std::span<const Bytes> argv, int db, Effects* effects,
                                     int resp);
  // Makes run_request() also accept the commands that Redis wrote before 7.0: EVAL, EVALSHA, SCRIPT
  // LOAD and SCRIPT FLUSH.
  void accept_scripts() { accepts_scripts_ = true; }
  // Selects Valkey's meaning of JSON commands. Valkey replicates them as its clients sent them, and
  // some differ from Redis's. Cobnut's own records mean the same with either setting.
  void set_speaks_valkey(bool speaks) { client_.speaks_valkey = speaks; }
  // Publishes a message. Subscribers get it after the notifications of all earlier changes.
  void publish(ChannelKind kind, Bytes channel, Bytes message, Effects* effects);

  // Returns the request with the name that its command had before rename-command. The result is
  // valid until the next call.
  std::span<const Bytes> with_original_name(std::span<const Bytes> argv);

  // Sets whether the following records are replayed with expiry ignored, as they originally ran.
  void set_ignores_expiry(bool ignores_expiry) { ignores_expiry_ = ignores_expiry; }

  // While `bytes` is not nullptr, a record of Kind::kValue takes its value from there.
  void set_lazy_value(rdb::LazyBytes* bytes) { lazy_value_ = bytes; }

  // has_key(), home_of() and the second apply() split apply() into steps, so that a caller can
  // prefetch several keys in between.
  static bool has_key(const Record& record) {
    return record.kind != Record::Kind::kCommand || record.key_index != 0;
  }
  // Returns the keyspace that holds the key, or nullptr if its shard is outside of this object's
  // range. REQUIRES: has_key() is true for the key's record.
  Keyspace* home_of(const Key& key);
  Status apply(const Record& record, const Key& key, Keyspace& home, int64_t now_ms);

 private:
  static constexpr size_t kNameShown = 128;  // maximum bytes of a key or command name in an error

  Status store(const Record& record, const Key& key, Keyspace& keyspace);
  Status apply_command(const Record& record, const Key& key, Keyspace& keyspace, int64_t now_ms);
  Status apply_to_databases(const Record& record, int64_t now_ms);
  Status run(const CommandSpec& spec, Args args, const Record& record,
             std::span<Shard* const> shards, int64_t now_ms);
  std::string execute_here(const CommandSpec& spec, Args args, int db, int64_t now_ms,
                           std::span<Shard* const> shards, Effects* effects = nullptr);
  static std::string shown(const Record& record);

  Server& server_;
  const size_t first_;
  const std::span<Shard* const> shards_;
  const int64_t now_s_;  // Unix time from which the idle times of keys are computed
  Client client_;
  std::vector<Bytes> renamed_request_;
  rdb::LazyBytes* lazy_value_ = nullptr;
  bool accepts_scripts_ = false;
  bool ignores_expiry_ = false;
  bool has_met_tier_fault_ = false;
  Arena arena_;  // memory for the replies of replayed commands
};

}  // namespace cobnut
