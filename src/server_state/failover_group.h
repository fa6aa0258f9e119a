// What a member knows of its failover group. Sentinel's protocol, master-port, INFO and the console
// all read this one view. The bus thread publishes it, also while the member loads its data or runs
// a script. cluster/failover/README.md has the rules.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "server_state/announced_address.h"
#include "server_state/cluster_view.h"

namespace cobnut {

// PeerView::differences has this name if the members have other versions of their kept settings.
constexpr char kSharedSettings[] = "shared-settings";

// The server at one entry of failover-peers.
struct PeerView {
  std::string host;  // as the entry spells it, so a name or an address without brackets
  uint16_t port = 0, tls_port = 0, sentinel_port = 0, master_port = 0;  // 0 if it has no such port
  std::string id;     // its node id, which is empty until it has answered
  std::string token;  // A secret. Its master-port believes a preface that has this token.

  bool is_myself = false;
  bool is_reachable = false;         // It has answered within the node timeout.
  bool is_member = false;            // The newest lists of members all name its present id.
  bool only_votes = false;           // It holds no keys.
  bool implies_master_port = false;  // Its options do not name that port, so nobody judges it.
  bool is_in_sync = false;  // It is the master, or is caught up and in the in-sync replica set.
  bool has_link = false;    // It is a replica, and its replication link is up.
  // It runs 0.7.0, which takes no proof of the password for replication. It has said so on a link
  // of the bus that is still open, so it knows the password already.
  bool needs_plain_password = false;
  uint64_t offset = 0;    // its replication offset, which may be a quarter of a second old
  int64_t silent_ms = 0;  // time since its last answer

  // The settings in which it differs from this member, such as "users" or "maxmemory".
  std::vector<std::string> differences;
  std::string refusal;  // It says why the peer refuses this member's login, or is empty.
  AnnouncedAddress announced;

  // The address at which the entry has last answered on the bus. It is empty if `host` is an
  // address, or has not answered yet.
  std::string ip;
  uint16_t bus_port = 0;

  // Members connect to this. TLS and the replies to clients use `host`.
  const std::string& host_to_dial() const { return ip.empty() ? host : ip; }
  uint16_t port_for(bool tls) const { return client_port(port, tls_port, tls); }
};

struct GroupView {
  enum class State : uint8_t {
    kForming,       // This server belongs to no group yet.
    kPlainReplica,  // The same, and it follows the master that `replicaof` names.
    kElecting,      // It reaches a majority, but knows no master that may serve.
    kOk,
    kNoMajority,  // It has reached no majority of the members for a node timeout.
    kRemoved,     // The group has taken it off its list of members.
  };

  State state = State::kForming;
  std::vector<PeerView> peers;  // The listed peers come first, then other members.

  // The index of the master in `peers`. It is set exactly in the state kOk, so it never names a
  // master that this member knows to be deposed.
  std::optional<size_t> master;
  uint64_t epoch = 0;  // the epoch in which the newest known master was elected

  size_t members = 0, majority = 0;  // by the newest list of members
  bool can_lose_one = false;  // Any one server may fail now, and the group keeps every write.
  std::string risk;           // Otherwise this sentence says why not.
  // Most members cannot reach a port of this replica, or it cannot reach the master's master-port.
  // It is not ready then, although it counts as a copy.
  bool has_blocked_port = false;
  bool is_failing_over = false;  // A planned change of the master is under way at this member.
  std::string waits_for;  // A sentence for the operator that says why there is no master, or empty.

  const PeerView* master_peer() const { return master ? &peers[*master] : nullptr; }
  const PeerView* myself() const;  // Returns nullptr until this server has found its own entry.
  // Returns the entry at which this node has last answered, or nullptr.
  const PeerView* peer_with(const std::string& id) const;
  bool is_master() const { return master && peers[*master].is_myself; }
  bool is_cut_off() const { return state == State::kNoMajority || state == State::kRemoved; }
};

// The name of a state in INFO and the console, such as "no-majority".
const char* name_of(GroupView::State state);

// Any thread.
class FailoverGroup {
 public:
  using View = std::shared_ptr<const GroupView>;

  // A watcher runs on the bus thread, when view() already returns `after`. So it must only post
  // work to its own thread. Views come at least four times a second, and mostly change nothing.
  using Watcher = std::function<void(const View& before, const View& after)>;

  View view() const;  // never nullptr

  // REQUIRES: the bus thread has not started yet, and ends before what the watcher uses.
  void watch(Watcher watcher) { watchers_.push_back(std::move(watcher)); }

  void publish(View view);  // REQUIRES: the bus thread

  // The id of the last client that has asked for a change of roles (client_dismissal.h), or 0.
  void note_requester(uint64_t client_id) { requester_.store(client_id); }
  uint64_t take_requester() { return requester_.exchange(0); }

 private:
  mutable Mutex mutex_;
  View view_ GUARDED_BY(mutex_) = std::make_shared<const GroupView>();
  std::vector<Watcher> watchers_;
  std::atomic<uint64_t> requester_{0};
};

}  // namespace cobnut
