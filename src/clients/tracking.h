// Client tracking: clients that keep copies of values learn when these change (CLIENT TRACKING).
//
// A thread that holds or shares shards notes which keys such clients read there
// (Effects::note_read). A thread that changes a key tells the clients that have read it, and
// forgets them. Both happen before the shards are unlocked. With BCAST nothing is noted: a client
// is told of all keys with its prefixes that its user may read.
//
//  J1  A client is told after the reply that made it know the key: the message takes the way of the
//      reply, and later. For the same reason a full table drops only keys of a shard that is held
//      or shared. A thread that shares it has written its replies before it notes their keys.
//  J2  Once the reply to a change is out, the messages about it wait at the loops of their clients,
//      in front of what these send from then on. So after a PING nothing old is left, unless more
//      than Mailbox::kDeliverMax messages waited there.
//  J3  Messages on their way count as those of Channels do (C3): above that limit writers wait.
//  J4  A client is told of a change before a reply or a message shows it a later change of another
//      client. Otherwise it would take a job from a queue, and read the job's data from its old
//      copies. This holds on the connection that gets the invalidations, also if REDIRECT has named
//      it. Each way has its own means:
//        a batch        It ends before such a client, if its requests would follow a write. Each
//                       command first sends what is on its way to its client (send_pending()).
//        a deferred     Only what is posted after the command has run waits for its reply
//        command        (set_fence()). The reply may bypass the mailbox, as that of a script does,
//                       so it calls send_pending() too.
//        a task         It reads at many moments. So what is posted meanwhile is sent before its
//                       reply, and again after it (repeat_after_reply()).
//        a blocked      Its reply is posted at its place among the changes (Effects::post_later()).
//        client
//        PUBLISH        In EXEC or a script, it first sends the invalidations so far
//                       (invalidate_now()). Those for its own client follow the reply.
//        a followed     It invalidates all keys without holding a shard. While a deferred command
//        map            has yet to end, that is sent before its reply and again after it.
//
// Keys are known by name, whatever their database, as on Redis. A client that reads a key after a
// change in the same batch is not told of that change.
//
// Cost: while no client is tracked, none. A client that leaves stays among the readers of its keys
// until they change, or until a list of readers has to grow.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "base/mutex.h"
#include "clients/channels.h"
#include "clients/clients.h"
#include "command_api/changes/change_listeners.h"
#include "command_api/command.h"
#include "config/published.h"
#include "shard/shard_map.h"

namespace cobnut {

class Session;

// What a client has asked for.
struct TrackingMode {
  enum class Choice : uint8_t { kAll, kOptIn, kOptOut };  // which reads are noted
  bool broadcast = false;
  bool no_loop = false;  // it is not notified of its own changes
  Choice choice = Choice::kAll;
  std::set<std::string, std::less<>> prefixes;     // BCAST; "" for all keys
  std::shared_ptr<ClientInfo> redirect = nullptr;  // who is told instead; nullptr: itself
};

// The client's mode and the index of all prefixes each have a copy.
inline size_t tracking_prefix_bytes(Bytes prefix) { return 240 + 2 * prefix.size(); }

class Tracking final : public ChangeListener {
 public:
  // Above so many keys in one message it says that all keys may have changed.
  static constexpr size_t kNamesMax = 10'000;

  using UserOf = std::function<std::shared_ptr<const acl::User>(const ClientInfo&)>;

  Tracking(const ShardMap& shards, PublishedOptions& options, ChangeListeners& readers,
           Channels& channels, UserOf user_of)
      : shards_(shards),
        options_(options),
        change_listeners_(readers),
        channels_(channels),
        user_of_(std::move(user_of)) {}
  void prepare();  // when the shards are there, before any loop runs

  // -- the session's loop
  void start(Session& session, TrackingMode mode);  // or go on in another mode
  void stop(Session& session);                      // without tracking: nothing
  std::optional<TrackingMode> mode(const Session& session);
  void notify_all(Session& session);  // that all keys may have changed
  // Sends the invalidations that have not left the mailbox yet, and may precede the next reply.
  // ClientInfo::kInvalidated says that there may be some. REQUIRES: the session's output is closed.
  void send_pending(Session& session);
  // A command of the session is deferred. Invalidations precede its reply until set_fence().
  void clear_fence(Session& session);
  // Like clear_fence(), but each invalidation that precedes the reply also follows it.
  void repeat_after_reply(Session& session);

  // -- who holds the shards of the keys
  void on_changes(const Effects& effects) override;
  bool wants_records() const override { return false; }
  // Sends the invalidations of all changes so far, in the middle of a command of `client`. That may
  // be nullptr. REQUIRES: as Effects::invalidate_now().
  static void invalidate_now(Effects& effects, const ClientInfo* client);

  // Keys above a lowered limit go, and all of them when no client is left. REQUIRES: this shard is
  // held.
  void tick(size_t shard);

  // -- any thread
  void invalidate_all();  // tells each client that all keys may have changed
  // The client's deferred command has ended. Later invalidations may be about keys that its reply
  // shows, so they follow it (J1). Only the first call after clear_fence() counts, which is that of
  // the first write-through in a pipeline.
  void set_fence(const ClientInfo& client);
  bool on() const { return clients() > 0; }
  size_t clients() const { return clients_.load(std::memory_order_relaxed); }
  size_t keys() const { return on() ? keys_.load(std::memory_order_relaxed) : 0; }
  size_t readers() const { return on() ? readers_.load(std::memory_order_relaxed) : 0; }
  size_t prefixes();
  uint64_t period() const { return period_.load(); }
  // Whether the tables exceed tracking-table-max-keys or room_beside_data(). It reads the options
  // (I21).
  bool is_over_limit() const;

 private:
  // Which clients have read which keys of one shard. Only a thread that holds or shares the shard
  // uses it. Its mutex is taken after mutex_, never before.
  struct alignas(64) Table {
    Mutex mutex;
    // The ids of each key's readers, in ascending order.
    std::unordered_map<std::string, std::vector<uint64_t>> readers GUARDED_BY(mutex);
    // The value of period_ when the table was last used. If it is outdated, none of the table's
    // readers is left.
    uint64_t period GUARDED_BY(mutex) = 0;
  };
  class Invalidation;
  struct Pending;
  struct Tracked {
    std::shared_ptr<ClientInfo> info;
    TrackingMode mode;
    std::shared_ptr<Pending> pending;  // shared with its Receiver
  };
  // A connection that gets invalidations.
  struct Receiver {
    std::shared_ptr<Pending> pending;
    size_t clients = 0;  // the tracked clients whose invalidations it gets
  };
  using Names = std::vector<std::string>;

  static const std::shared_ptr<ClientInfo>& receiver_of(const Tracked& tracked);
  std::shared_ptr<Pending> add_receiver(ClientInfo& client) NEEDS(mutex_);
  void remove_receiver(ClientInfo& client) NEEDS(mutex_);
  std::shared_ptr<Pending> pending_of(const ClientInfo& client);
  Table& table_of(const Key& key);
  void drop_if_outdated(Table& table) NEEDS(table.mutex);
  size_t note_reads(const Effects& effects, size_t next, size_t change);
  void add_reader(std::vector<uint64_t>& ids, uint64_t id);
  void drop_departed(std::vector<uint64_t>& ids);
  std::vector<uint64_t> forget(const Key& key);
  std::vector<uint64_t> take_out(Table& table, const std::string& name) NEEDS(table.mutex);
  // Drops keys of the table while it is over the limit, but none of `stay`.
  void make_room(Table& table, const std::set<Bytes>& stay, size_t drops_most);
  void clear(Table& table) NEEDS(table.mutex);
  size_t notify_changes(const Effects& effects);
  bool wants(uint64_t id, uint64_t changed_by) const NEEDS(mutex_);
  bool reads(uint64_t id) const NEEDS(mutex_);
  void notify(uint64_t id, Names names, bool apart) NEEDS(mutex_);
  void notify_everybody() NEEDS(mutex_);
  void notify_by_prefixes(const Effects& effects) NEEDS(mutex_);
  void redirect_broke(const std::shared_ptr<ClientInfo>& client);

  const ShardMap& shards_;
  PublishedOptions& options_;
  ChangeListeners& change_listeners_;
  Channels& channels_;
  const UserOf user_of_;
  std::vector<Table> tables_;
  std::atomic<size_t> clients_{0};
  std::atomic<size_t> keys_{0}, readers_{0};  // sums over tables_
  std::atomic<uint64_t> period_{1};           // rises when the first client comes
  Mutex mutex_;
  std::map<uint64_t, Tracked> tracked_ GUARDED_BY(mutex_);
  std::map<uint64_t, Receiver> receivers_ GUARDED_BY(mutex_);  // no more than tracked_
  std::map<std::string, std::set<uint64_t>, std::less<>> prefixes_ GUARDED_BY(mutex_);
  // The keys of tracked_ once more, for threads that hold a table's mutex. No mutex is taken after
  // this one.
  Mutex ids_mutex_;
  std::unordered_set<uint64_t> tracked_ids_ GUARDED_BY(ids_mutex_);
};

}  // namespace cobnut
