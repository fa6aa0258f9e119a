// What all moves of a node share, and what a move is to the mover. Owner: the mover's thread.
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <vector>

#include "cluster/moves/move_board.h"
#include "cluster/moves/move_record.h"
#include "executor/cluster.h"
#include "executor/server.h"
#include "loop/loop.h"

namespace cobnut::cluster {

struct MoveSettings {
  explicit MoveSettings(const Options& options);

  std::vector<std::string> login;  // the words after AUTH; empty: there is no password
  std::string from;                // the local address of connections
  int64_t silence_ms;              // after which the other side counts as gone
  int64_t closed_ms;               // for which commands wait for closed slots
  int64_t node_timeout_ms;
};

struct MoveContext {
  // Runs `job` on a loop that holds all shards, and waits for it.
  void hold(const std::function<void(Effects*)>& job) const;
  // The same for a job that writes. False: it has not run, because writes are paused or leads() is
  // false.
  bool write(uint64_t role, const std::function<void(Effects*)>& job) const;
  // Whether this node is a master, and has been since Server::replication had this epoch.
  bool leads(uint64_t role) const;

  // -- any thread
  std::vector<MoveRecord> records() const;
  SlotSet in_state(const SlotSet& slots, SlotState state) const;
  uint64_t position() const;  // in the stream of changes, after all that write() has done
  bool is_answered(uint64_t position) const;

  // -- REQUIRES: all shards are held
  bool store(const MoveRecord& record, Effects* effects) const;  // false: the group has too many
  void erase(const MoveRecord& record, Effects* effects) const;
  void set_state(const SlotSet& slots, SlotState state, Effects* effects) const;
  // Drops keys of these slots for a short time. True: none is left, and no later one will be
  // dropped. REQUIRES: the slots are kElsewhere.
  bool drop_keys(const SlotSet& slots, Effects* effects) const;

  Server& server;
  Cluster& cluster;
  Loop& loop;
  LoopPort& port;
  MoveSettings settings;
  MoveBoard board;
  std::atomic<bool> stops{false};  // any thread
};

// The slots of the set that the view gives to this node.
SlotSet owned_by(const ClusterView& view, const SlotSet& slots, Bytes id);
// The node that leads the other group of a move now. nullptr: the view knows none.
const NodeView* peer_master(const ClusterView& view, const MoveRecord& record);
std::string group_of(const NodeView& node);

class Move {
 public:
  // In how many milliseconds step() is due again, unless bytes arrive before.
  static constexpr int64_t kAtOnce = 0, kSoon = 1, kLater = 20;
  static constexpr int64_t kOver = -1;  // the object is to be destroyed
  static constexpr int64_t kAckEveryMs = 1000;

  virtual ~Move() = default;
  virtual const std::string& name() const = 0;
  virtual bool is_import() const = 0;
  virtual int64_t step(int64_t now_ms) = 0;
};

}  // namespace cobnut::cluster
