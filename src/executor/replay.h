// Repeats records (record.h) on some shards: the start does it with all that the log holds.
//
// Each record runs at the time at which it was written, also where that is before the time of the
// record before it, so that the same keys count as expired. No limit of clients applies: neither
// maxmemory nor proto-max-bulk-len. A command is found by its original name, and also by the name
// that rename-command has given it, which Redis and Valkey write.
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
#include "server_state/server.h"

namespace cobnut {

// Whether a server with so many databases has this one. The error says what to set.
Status check_database(int64_t db, int databases);

// Before each key that a start loads, as key-load-delay asks for it. The thread reads options.
// Ends early when `goes_on` says false; empty: it never does.
void delay_load(const Server& server, const std::function<bool()>& goes_on = {});

// The row of a request, by either name of its command. nullptr: there is no such command.
const CommandSpec* replayed_row(std::span<const Bytes> argv);
// Appends the positions of the keys whose shards Replay::run_request() needs for a request with
// this row. False: it may need all shards.
bool add_replayed_keys(const Server& server, const CommandSpec* spec, std::span<const Bytes> argv,
                       std::vector<Position>& keys);

class Replay {
 public:
  // `count` shards of the server from `first` on. Records of keys elsewhere are passed over.
  // Records of whole databases apply to these shards only, so each shard needs a Replay that has
  // it.
  Replay(Server& server, size_t first, size_t count);
  explicit Replay(Server& server) : Replay(server, 0, server.shards.size()) {}

  // The error says what a command replied, or why the record can mean nothing here. REQUIRES: the
  // shards are held, and a record of Kind::kCommand or Kind::kValue.
  Status apply(const Record& record, int64_t now_ms);

  // A record of Kind::kRename, wherever its keys live. If the source is absent, the target goes
  // too: a compaction copies it later. REQUIRES: the shards of both keys are held, or their holder
  // waits for this call.
  Status rename(const Record& record);
  // Brings the value into memory if it is cold, for a change that no command makes.
  Status promote(Keyspace& home, int db, const Key& key);
  // Whether anything has failed because a cold value could not be read. The record is not at fault
  // then, and to pass over it would lose a change.
  bool has_met_tier_fault() const { return has_met_tier_fault_; }

  // A request that another server has written: it may name several keys, and ignores expiry.
  // Returns the error that it replied, or nothing. Error: no such request can be repeated.
  // `effects`: of the held shards; nullptr: nobody listens. REQUIRES: all shards are this object's.
  // Those that add_replayed_keys() asks for are held.
  Result<std::string> run_request(std::span<const Bytes> argv, int db, Effects* effects = nullptr);
  // The same for a request that gives its only key an expiry, which is the TTL of a map.
  Result<std::string> run_with_map_ttl(std::span<const Bytes> argv, int db, Effects* effects);
  // The same for a request of a replayed script. Returns the whole reply, in this version of RESP.
  Result<std::string> run_for_script(std::span<const Bytes> argv, int db, Effects* effects,
                                     int resp);
  // From now on run_request() also takes what Redis wrote before 7.0: EVAL, EVALSHA, SCRIPT LOAD
  // and SCRIPT FLUSH.
  void accept_scripts() { accepts_scripts_ = true; }
  // Valkey passes on JSON commands as its clients wrote them, and some differ from Redis's. Records
  // of Cobnut mean the same either way.
  void set_speaks_valkey(bool speaks) { client_.speaks_valkey = speaks; }
  // Subscribers get the message after the notifications of all changes before it.
  void publish(ChannelKind kind, Bytes channel, Bytes message, Effects* effects);

  // The request, with the name that its command had before rename-command. The result is valid
  // until the next call.
  std::span<const Bytes> with_original_name(std::span<const Bytes> argv);

  // Whether the next records ran with expiry ignored, whatever their time.
  void set_ignores_expiry(bool ignores_expiry) { ignores_expiry_ = ignores_expiry; }

  // apply() in two steps, for a caller that fetches the places of several keys into the cache.
  static bool has_key(const Record& record) {
    return record.kind != Record::Kind::kCommand || record.key_index != 0;
  }
  // Where the key lives; nullptr: not here. REQUIRES: has_key().
  Keyspace* home_of(const Key& key);
  Status apply(const Record& record, const Key& key, Keyspace& home, int64_t now_ms);

 private:
  static constexpr size_t kNameShown = 128;  // bytes of names in errors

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
  const int64_t now_s_;  // Unix time, from which idle times count
  Client client_;
  std::vector<Bytes> renamed_request_;
  bool accepts_scripts_ = false;
  bool ignores_expiry_ = false;
  bool has_met_tier_fault_ = false;
  Arena arena_;  // for replies
};

}  // namespace cobnut
