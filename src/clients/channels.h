// Publish and subscribe: who gets a message, in which order, and how much may be on its way.
//
// The registry of the process counts, for each channel and pattern, the subscribers on each loop.
// Each loop has a table of its own with the subscribers themselves. SUBSCRIBE, UNSUBSCRIBE and
// PUBLISH use the registry under one mutex. While they hold it, they post to the loops' mailboxes:
// a message, or a change of the loop's table. So all loops learn of messages and changes in one
// order, and that gives users three promises:
//
//  C1  All subscribers see the messages of all channels in the same order.
//  C2  A client gets exactly what was published between its SUBSCRIBE and its UNSUBSCRIBE, and
//      PUBLISH has counted it. UNSUBSCRIBE is therefore answered through the mailbox, after all
//      messages that were published before it.
//  C3  Messages on their way to loops take at most kWaitingMax bytes. Above it, clients that want
//      to publish wait in their input until half of it is delivered.
//
// Subscribers share a long message (shared_text.h), but it counts for the output limits of each.
// A slow subscriber costs only itself: client-output-buffer-limit closes it.
// Cost: nothing for a client that never subscribed; subscription_bytes() has the rest.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/mutex.h"
#include "shard/mailbox.h"

namespace cobnut {

class Session;
struct ClientInfo;

enum class ChannelKind : uint8_t { kChannel, kPattern, kShardChannel };
inline constexpr size_t kChannelKinds = 3;

// The subscriber, the registry and the loop's table each have a node with a copy of the name.
inline size_t subscription_bytes(Bytes name) { return 300 + 3 * name.size(); }

// What one client has subscribed to. Owner: the client's loop.
struct Subscriber {
  explicit Subscriber(Session& owner) : session(&owner) {}
  std::set<std::string, std::less<>>& names(ChannelKind kind) {
    return names_[static_cast<size_t>(kind)];
  }
  // What the confirmations of SUBSCRIBE count: channels and patterns, or shard channels.
  size_t count(ChannelKind kind) const;
  size_t count() const { return names_[0].size() + names_[1].size() + names_[2].size(); }

  Session* session;           // nullptr: the client has left, and messages to it are dropped
  bool is_registered = true;  // false: its names count for nobody. The mutex of Channels guards it

 private:
  std::set<std::string, std::less<>> names_[kChannelKinds];
};

class Channels {
 public:
  // Bytes of messages that may be on their way to loops.
  static constexpr size_t kWaitingMax = 64 << 20;

  // `has_room`: called when clients that wait for room (C3) may go on. Any thread.
  explicit Channels(std::function<void()> has_room) : has_room_(std::move(has_room)) {}

  // -- the session's loop
  // False: it had subscribed already.
  bool subscribe(Session& session, ChannelKind kind, Bytes name);
  // False: it had not subscribed. What was published before still comes: see fence().
  bool unsubscribe(Session& session, ChannelKind kind, Bytes name);
  // Calls `then` on the loop after everything that was published before now.
  void fence(Mailbox& loop, std::function<void()> then);
  void forget(Session& session);  // without a reply: RESET, or the client has left
  // What it has subscribed to; nullptr: it never did. The loop may read it until the next call.
  Subscriber* find(const Session& session);
  // The subscribers on this loop leave the shard channels that `is_gone` names, and are told so.
  void end_shard_channels(Mailbox& loop, const std::function<bool(Bytes)>& is_gone);

  // -- any thread; may hold shards
  // How many clients get it. kShardChannel: SPUBLISH. A client that has subscribed to the channel
  // and to patterns that match it gets the message several times, as on Redis.
  size_t publish(ChannelKind kind, Bytes channel, Bytes message);
  // A killed client stops counting at once, although its loop closes it only later.
  void drop_killed(const ClientInfo& client);
  // C3: clients that want to publish have to wait. All loops are told when they may go on.
  bool is_full() const { return full_.load(); }
  // Bytes of a message that somebody else posts to a loop, and their arrival.
  void posted(size_t bytes);
  void delivered(size_t bytes);
  // Calls `look` for each client that has ever subscribed, under the mutex.
  void each_subscriber(const std::function<void(Subscriber&)>& look);

  // -- PUBSUB and INFO
  std::vector<std::string> active(ChannelKind kind, Bytes pattern);
  size_t subscribers(ChannelKind kind, Bytes name);
  size_t count(ChannelKind kind);  // names with a subscriber
  size_t clients() const { return clients_.load(std::memory_order_relaxed); }  // that have some

 private:
  // The subscribers of one loop. Owner: the loop; it changes only through the mailbox.
  struct LoopTable {
    explicit LoopTable(Mailbox& loop) : mailbox(loop) {}
    Mailbox& mailbox;
    std::unordered_map<std::string, std::vector<std::shared_ptr<Subscriber>>> names[kChannelKinds];
  };
  // How many subscribers of a channel are on which loop.
  using Places = std::vector<std::pair<LoopTable*, size_t>>;
  class PublishedMessage;

  LoopTable& table_of(Mailbox& loop) NEEDS(mutex_);
  void unregister(const std::shared_ptr<Subscriber>& subscriber, Mailbox& loop) NEEDS(mutex_);
  void leave(const std::shared_ptr<Subscriber>& subscriber, Mailbox& loop, ChannelKind kind,
             const std::string& name) NEEDS(mutex_);

  const std::function<void()> has_room_;
  Mutex mutex_;
  std::map<Mailbox*, std::unique_ptr<LoopTable>> tables_ GUARDED_BY(mutex_);
  std::unordered_map<const ClientInfo*, std::shared_ptr<Subscriber>> subscribers_
      GUARDED_BY(mutex_);
  std::map<std::string, Places, std::less<>> registry_[kChannelKinds] GUARDED_BY(mutex_);
  std::atomic<size_t> clients_{0};
  std::atomic<size_t> waiting_bytes_{0};
  std::atomic<bool> full_{false};
};

}  // namespace cobnut
