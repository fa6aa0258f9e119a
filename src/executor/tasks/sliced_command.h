// A command that works through many keys, one after the other: MAP.CLEAR and MAP.FCALL. It runs on
// the loop of its client and holds one shard at a time, for about 250 us. Others run in between.
//
//   - It visits a key that exists from its start to its end exactly once, however the tables grow
//     or shrink (SlicedWalk). In a cluster it keeps to the slots that the node
//     served at its start.
//   - Each slice waits and is admitted as the command itself was. Each key gets a request of its
//     own, so records, WATCH, blocked clients and BGSAVE see nothing new.
//   - Cold values are read ahead between two slices.
//   - The first error ends it between two keys. So do a lost role or slot, and a client that
//     disconnects. Its reply then says how many keys were done.
//
// Owner: the loop of the client. The object deletes itself when it has replied.
#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/fiber.h"
#include "clients/owned_args.h"
#include "executor/call.h"
#include "executor/home_loop.h"
#include "executor/tier/chosen_keys.h"
#include "executor/waits/request_wait.h"
#include "keyspace/sliced_walk.h"

namespace cobnut {

class SlicedCommand : private MultiShardJob {
 public:
  // REQUIRES: the command has Route::kLoop and kSolo, and the client has a home.
  void begin();

 protected:
  // It works in the databases from `first_db` to before `end_db`.
  SlicedCommand(Context& cx, Args args, int first_db, int end_db);
  ~SlicedCommand() override = default;

  Args args() const { return owned_args_.args(); }
  Server& server() const { return home_.server; }
  uint64_t keys_done() const { return keys_done_; }

  // Only keys with these sorted positions are visited. REQUIRES: one database, and no begin() yet.
  void keep_to(std::vector<Position> positions) { candidates_ = std::move(positions); }

  virtual void begin_shard(Shard&) {}  // before its first key
  // Whether to visit a key. It must not change the keyspace.
  virtual bool chooses(int db, Bytes key, const Entry& entry) const = 0;
  virtual bool needs_value(const Entry&) const { return false; }  // else visit() may get a stub
  // Deals with a key that was chosen, perhaps some slices ago, and that exists. call() voids the
  // entry.
  virtual void visit(int db, const Key& key, const Entry& entry) = 0;
  virtual Bytes reason_to_end() const { return {}; }  // an error; it is asked before each step
  virtual void write_reply(Reply& reply) = 0;         // unless it has failed

  // -- for visit()
  int64_t now_ms() const { return held_.now_ms; }
  // Runs a request that names this key, and returns its reply. Nothing: the reply was an error,
  // which ends the command; or the request waits for a store, and the key is visited again.
  std::optional<Bytes> call(const CommandSpec& spec, std::span<const Bytes> argv, const Key& key,
                            const Client& client);
  void fail(Bytes error);
  void end_early() { is_over_ = true; }

 private:
  void next_slice();
  void execute(Mailbox& me) override;
  void finished(Mailbox& me) override;
  void run_slice();
  bool may_go_on();
  void step(Keyspace& keyspace);
  void visit_next(Keyspace& keyspace);
  bool choose_next(Keyspace& keyspace);
  void leave_shard(const Keyspace& keyspace);
  bool serves(uint32_t slot) const;
  void go_on();
  void end();
  Request request() const { return {&session_, &spec_, owned_args_.args()}; }

  HomeLoop& home_;
  Session& session_;
  const CommandSpec& spec_;
  const OwnedArgs owned_args_;
  const int first_db_, end_db_;
  const uint64_t role_epoch_;    // ReplicationState::role_epoch
  const uint32_t lease_losses_;  // reply_gate.h
  std::bitset<kSlots> slots_;    // that the node served at the start

  // where the walk stands
  size_t shard_ = 0;
  std::optional<SlicedWalk> walk_;                   // of that shard, once it was entered
  ChosenKeys chosen_;                                // of one segment
  std::optional<std::vector<Position>> candidates_;  // in place of the walk
  size_t next_candidate_ = 0;

  // the current slice
  std::vector<Shard*> shards_;     // shard_, and those to which blocked clients move elements
  std::vector<uint32_t> missing_;  // more of the latter
  std::optional<PauseReason> waits_for_;
  bool waits_for_store_ = false, waits_for_tier_ = false;
  std::optional<Fiber> fiber_;  // a function may be slow, and rest
  Call::Locks held_{};
  Output scratch_;

  uint64_t keys_done_ = 0;
  RequestWait request_wait_;
  AwaitedPositions log_needs_;
  Awaits awaits_ = kAwaitsNothing;
  std::string error_;
  bool is_over_ = false;
};

}  // namespace cobnut
