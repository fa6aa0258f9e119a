// The clients of all loops, for CLIENT LIST, CLIENT KILL and INFO. The client's loop writes what
// changes with every command into relaxed atomics. One mutex guards the rest (I17).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "clients/blocking.h"
#include "clients/held_memory.h"
#include "clients/short_connections.h"
#include "io/connected_socket.h"
#include "metrics/counters.h"
#include "shard/mailbox.h"

namespace cobnut {

namespace acl {
class User;
}
struct HomeLoop;
struct CommandSpec;
class Session;

struct ClientLibrary {  // that a client is written with
  std::string name, version;
};

struct ClientNames {
  std::string name;       // CLIENT SETNAME
  ClientLibrary library;  // CLIENT SETINFO
};

struct ClientInfo : std::enable_shared_from_this<ClientInfo> {
  // fixed when the client connects
  uint64_t id = 0;
  std::string address;  // "127.0.0.1:53412", "[::1]:6379", "/path:0"
  std::string local_address;
  int64_t connected_ms = 0;  // monotonic
  int fd = -1;
  bool unix_socket : 1 = false;
  bool tls : 1 = false;
  bool local : 1 = true;           // the client connects from this machine
  bool wants_master : 1 = false;   // it has come by master-port
  bool needs_no_login : 1 = true;  // the user `default` was open when the client connected
  // A connection to another server belongs to the replication thread, and has no loop.
  enum class Peer : uint8_t { kNone, kReplica, kMaster };
  Peer peer : 2 = Peer::kNone;
  // The client's loop writes these later too. They stand here to fill the padding.
  std::atomic<bool> takes_redirects{false};  // CLIENT CAPA REDIRECT
  std::atomic<bool> imports{false};          // CLIENT IMPORT-SOURCE
  // Invalidations go to this connection, for itself or by REDIRECT. Tracking writes it.
  std::atomic<bool> gets_invalidations{false};
  // A client may move to another loop between two commands, unless it is pinned. So code that is
  // no part of its command, and runs on another thread, asks present_loop().
  Mailbox* loop = nullptr;
  HomeLoop* home = nullptr;  // nullptr: it has none (tests)

  Session* session = nullptr;  // for its loop; nullptr: the connection has ended

  HeldMemory held;  // any thread

  // under the registry's mutex
  std::unique_ptr<ClientNames> names;  // nullptr: it has given none
  // Only the client's loop changes it, so whoever runs its command needs no mutex. nullptr:
  // `default`, before it has been looked up.
  std::shared_ptr<const acl::User> user;

  // the client's loop writes, anybody reads
  std::atomic<const CommandSpec*> last_command{nullptr};
  std::atomic<int64_t> last_active_ms{0};  // monotonic
  Counter commands;                        // that have run, also inside EXEC and scripts
  Counter received_bytes, sent_bytes;      // since it connected, without the overhead of TLS
  std::atomic<uint64_t> input_bytes{0};    // query buffer
  std::atomic<uint64_t> output_bytes{0};   // not yet taken by the socket
  std::atomic<int> queued{-1};             // commands since MULTI; -1: not between MULTI and EXEC
  std::atomic<int> watching{0};            // keys
  std::atomic<int> subscriptions[3] = {};  // channels, patterns, shard channels (channels.h)
  std::atomic<uint16_t> db{0};
  std::atomic<uint8_t> resp{2};
  std::atomic<bool> no_evict{false};
  std::atomic<bool> no_touch{false};
  std::atomic<bool> reads_replica{false};
  std::atomic<bool> monitor{false};
  // CLIENT TRACKING (tracking.h)
  std::atomic<bool> tracked{false};
  std::atomic<bool> tracked_by_prefix{false};
  std::atomic<bool> redirect_broken{false};

  // anybody writes, the client's loop reads before every command
  static constexpr uint8_t kKilled = 1, kRightsChanged = 2;  // server_state/users.h has the second
  static constexpr uint8_t kDismissed = 4;                   // server_state/client_dismissal.h
  static constexpr uint8_t kInvalidated = 8;                 // tracking.h
  std::atomic<uint8_t> alerts{0};

  std::atomic<bool> is_pinned{false};  // Clients::pin() sets it.

  // CLIENT TRACKING: the client that is told instead; 0: none; -1: not tracked
  std::atomic<int64_t> redirect{-1};
  BlockStatus blocked;

  // Set by a command that begins to wait for keys, wherever it runs. The client's loop takes it
  // with the news.
  std::shared_ptr<KeyWait> key_wait;
  // The client's loop: what it has said of itself by REPLCONF; nullptr: nothing.
  std::unique_ptr<std::vector<std::string>> replconf;
  // The client's loop: who gets the socket when the last reply has left; nullptr: it is closed.
  std::unique_ptr<std::function<void(ConnectedSocket)>> heir;
  // The client's loop: see Session::keep_pushes(). At most 64 KiB, the rest does not wait.
  std::unique_ptr<std::string> kept_pushes;

  Mailbox* present_loop() { return std::atomic_ref(loop).load(); }
  // Its buffers and what is held for it, which is what maxmemory-clients counts.
  uint64_t memory_bytes() const {
    return input_bytes.load(std::memory_order_relaxed) +
           output_bytes.load(std::memory_order_relaxed) + held.bytes();
  }
  void kill() { alerts.fetch_or(kKilled); }  // it runs nothing more
  bool is_killed() const { return (alerts.load() & kKilled) != 0; }
  void dismiss() { alerts.fetch_or(kDismissed); }  // the same, but it gets the replies it is owed
  bool is_dismissed() const { return (alerts.load() & kDismissed) != 0; }
  bool has_new_rights() const { return (alerts.load() & kRightsChanged) != 0; }
};

static_assert(sizeof(ClientInfo) <= 304, "with its counts, jemalloc would take 384 bytes for each");

// Which ports of other nodes a client is told. `client` may be nullptr.
inline bool has_tls(const ClientInfo* client) { return client != nullptr && client->tls; }

class Clients {
 public:
  uint64_t next_id() { return next_id_.fetch_add(1, std::memory_order_relaxed); }
  void add(std::shared_ptr<ClientInfo> info);
  void remove(uint64_t id);
  // Clients that are blocked or paused (INFO blocked_clients).
  void count_blocked(int64_t change) { blocked_.fetch_add(change, std::memory_order_relaxed); }
  int64_t blocked() const { return blocked_.load(std::memory_order_relaxed); }
  size_t count() const { return count_.load(std::memory_order_relaxed); }  // without other servers

  // The client stays on its loop for good, so any thread may post messages for its session there.
  void pin(ClientInfo& info);
  // Gives the client to another loop, and posts `arrival` to that loop ahead of any message for the
  // client. Returns false if it is pinned. REQUIRES: the client's loop calls it.
  bool move(ClientInfo& info, Mailbox& loop, HomeLoop& home, std::function<void()> arrival);

  void set_name(ClientInfo& info, std::string name);
  std::string name(const ClientInfo& info);
  std::shared_ptr<ClientInfo> find(uint64_t id);  // nullptr: none
  void set_library(ClientInfo& info, std::string ClientLibrary::*field, std::string value);
  ClientLibrary library(const ClientInfo& info);
  void set_user(ClientInfo& info, std::shared_ptr<const acl::User> user);
  std::string user_name(const ClientInfo& info);
  // In the order of their ids. A listed client may disconnect any time; its info stays readable.
  std::vector<std::shared_ptr<ClientInfo>> all();
  ShortConnections take_short_connections();  // those that have ended since the last call
  // Calls f(const ClientInfo&) for each client, under the mutex.
  template <typename F>
  void each(F f) {
    const MutexLock lock(mutex_);
    for (const auto& [id, info] : clients_) f(*info);
  }

 private:
  std::atomic<uint64_t> next_id_{1};
  std::atomic<size_t> count_{0};
  std::atomic<int64_t> blocked_{0};
  Mutex mutex_;
  std::map<uint64_t, std::shared_ptr<ClientInfo>> clients_ GUARDED_BY(mutex_);
  ShortConnections short_connections_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
