// Publish and subscribe. clients/channels.h says who gets which message when.
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "commands/families.h"
#include "executor/admission/memory_claim.h"
#include "executor/deferred/deferred_reply.h"
#include "resp/reply_text.h"
#include "server_state/cluster.h"

namespace cobnut {
namespace {

// What a command says of itself in its confirmations.
struct ReplyNames {
  Bytes subscribe, unsubscribe;
};
ReplyNames reply_names(ChannelKind kind) {
  switch (kind) {
    case ChannelKind::kPattern:
      return {"psubscribe", "punsubscribe"};
    case ChannelKind::kShardChannel:
      return {"ssubscribe", "sunsubscribe"};
    case ChannelKind::kChannel:
      break;
  }
  return {"subscribe", "unsubscribe"};
}

void confirm(Reply& reply, Bytes arg, std::optional<Bytes> name, size_t count) {
  reply.push(3);
  reply.bulk(arg);
  name ? reply.bulk(*name) : reply.null();
  reply.integer(static_cast<int64_t>(count));
}

size_t subscriptions(Context& cx, ChannelKind kind) {
  const Subscriber* const subscriber = cx.server.channels.find(*cx.session);
  return subscriber == nullptr ? 0 : subscriber->count(kind);
}

size_t new_subscription_bytes(Context& cx, ChannelKind kind, std::span<const Bytes> names) {
  Subscriber* const subscriber = cx.server.channels.find(*cx.session);
  size_t bytes = 0;
  for (const Bytes name : names) {
    if (subscriber == nullptr || !subscriber->names(kind).contains(name))
      bytes += subscription_bytes(name);
  }
  return bytes;
}

template <ChannelKind kKind>
void cmd_subscribe(Context& cx, Args args) {
  const MemoryClaim claim(cx, new_subscription_bytes(cx, kKind, args.argv().subspan(1)));
  if (!claim) return;
  Session& session = *cx.session;
  // A confirmation is no reply: CLIENT REPLY OFF does not stop it. EXEC sees to that itself.
  const bool replies = session.replies() == Session::ReplyMode::kOn || session.queueing();
  for (const Bytes name : args.argv().subspan(1)) {
    cx.server.channels.subscribe(session, kKind, name);
    const auto write = [&](Reply& reply) {
      confirm(reply, reply_names(kKind).subscribe, name, subscriptions(cx, kKind));
    };
    replies ? write(cx.reply) : session.push(reply_text(cx.client.resp, write));
  }
  // ACL may have taken a channel away just now, before it could see these subscriptions.
  if (session.info().has_new_rights()) cx.server.users.review(session);
}

std::string leave_all(Context& cx, ChannelKind kind, std::span<const Bytes> names) {
  Session& session = *cx.session;
  const Bytes arg = reply_names(kind).unsubscribe;
  return reply_text(session.client.resp, [&](Reply& reply) {
    if (names.empty()) return confirm(reply, arg, std::nullopt, subscriptions(cx, kind));
    for (const Bytes name : names) {
      cx.server.channels.unsubscribe(session, kind, name);
      confirm(reply, arg, name, subscriptions(cx, kind));
    }
  });
}

// Messages that were published before are still on their way: the client gets them first (C2).
// Inside EXEC it is answered at once, and they may follow, as on Redis.
template <ChannelKind kKind>
void cmd_unsubscribe(Context& cx, Args args) {
  Session& session = *cx.session;
  std::vector<std::string> all;
  Subscriber* const subscriber = cx.server.channels.find(session);
  if (args.size() == 1 && subscriber != nullptr) {
    const auto& names = subscriber->names(kKind);
    all.assign(names.begin(), names.end());
  }
  std::vector<Bytes> names(all.begin(), all.end());
  if (args.size() > 1) names.assign(args.argv().begin() + 1, args.argv().end());
  std::string confirmations = leave_all(cx, kKind, names);

  HomeLoop* const home = session.info().home;
  if (home == nullptr || session.queueing()) return cx.reply.output().append(confirmations);
  const auto deferred = std::make_shared<DeferredReply>(cx, args);
  cx.server.channels.fence(home->mailbox, [deferred, text = std::move(confirmations)] {
    deferred->session().push(text);
    Output nothing;
    deferred->send(nothing);
  });
}

template <ChannelKind kKind>
void cmd_publish(Context& cx, Args args) {
  if (Effects* const effects = cx.keys.effects(); effects != nullptr && cx.server.tracking.on())
    Tracking::invalidate_now(*effects, cx.client.info);
  cx.reply.integer(static_cast<int64_t>(cx.server.channels.publish(kKind, args[1], args[2])));
  if (cx.server.cluster.shows_slots())  // replicas get it over the bus
    return cx.server.cluster.cluster->publish(kKind == ChannelKind::kShardChannel, args[1],
                                              args[2]);
  const ReplicationState& state = cx.server.replication;
  if (state.has_replicas.load() && !state.is_replica.load())
    state.replication->publish(cx.keys.effects(), kKind, args[1], args[2]);
}

// ---- PUBSUB

template <ChannelKind kKind>
void cmd_pubsub_channels(Context& cx, Args args) {
  if (args.size() > 3) return reply_wrong_arity(cx);
  const std::vector<std::string> names =
      cx.server.channels.active(kKind, args.size() == 3 ? args[2] : Bytes("*"));
  reply_bulk_array(cx.reply, names);
}

template <ChannelKind kKind>
void cmd_pubsub_numsub(Context& cx, Args args) {
  const std::span<const Bytes> names = args.argv().subspan(2);
  cx.reply.array(2 * names.size());
  for (const Bytes name : names)
    reply_pair(cx.reply, name, cx.server.channels.subscribers(kKind, name));
}

void cmd_pubsub_numpat(Context& cx, Args) {
  cx.reply.integer(static_cast<int64_t>(cx.server.channels.count(ChannelKind::kPattern)));
}

constexpr Bytes kPubsubHelp[] = {
    "CHANNELS [<pattern>]",
    "    Return the channels that have subscribers and match the pattern, by default all.",
    "NUMPAT",
    "    Return how many patterns have subscribers.",
    "NUMSUB [<channel> ...]",
    "    Return how many clients have subscribed to each channel, patterns not counted.",
    "SHARDCHANNELS [<pattern>]",
    "    Return the shard channels that have subscribers and match the pattern.",
    "SHARDNUMSUB [<shardchannel> ...]",
    "    Return how many clients have subscribed to each shard channel.",
};

// ---- rows

constexpr uint64_t kPubsubQueryFlags = kPubsub | kLoading | kStale;
constexpr uint64_t kSubscribing = kPubsubQueryFlags | kNoscript | kSolo | kWhileSubscribed;
constexpr uint64_t kPublishing = kPubsubQueryFlags | kFast | kMayReplicate | kSolo;

constexpr CommandSpec kPubsubTable[] = {
    {.name = "pubsub|channels",
     .run = cmd_pubsub_channels<ChannelKind::kChannel>,
     .arity = -2,
     .flags = kPubsubQueryFlags,
     .since = "2.8.0",
     .complexity = "O(N) where N is the number of channels with a subscriber",
     .summary = "Returns the channels that have subscribers.",
     .syntax = "[pattern]"},
    help_row<kPubsubHelp>("pubsub|help", "Explains the subcommands of PUBSUB.", "6.2.0"),
    {.name = "pubsub|numpat",
     .run = cmd_pubsub_numpat,
     .arity = 2,
     .flags = kPubsubQueryFlags,
     .since = "2.8.0",
     .complexity = "O(1)",
     .summary = "Counts the patterns that have subscribers."},
    {.name = "pubsub|numsub",
     .run = cmd_pubsub_numsub<ChannelKind::kChannel>,
     .arity = -2,
     .flags = kPubsubQueryFlags,
     .since = "2.8.0",
     .complexity = "O(N log M) for N channels, where M have a subscriber",
     .summary = "Counts the subscribers of channels.",
     .syntax = "[channel...]"},
    {.name = "pubsub|shardchannels",
     .run = cmd_pubsub_channels<ChannelKind::kShardChannel>,
     .arity = -2,
     .flags = kPubsubQueryFlags,
     .since = "7.0.0",
     .complexity = "O(N) where N is the number of shard channels with a subscriber",
     .summary = "Returns the shard channels that have subscribers.",
     .syntax = "[pattern]"},
    {.name = "pubsub|shardnumsub",
     .run = cmd_pubsub_numsub<ChannelKind::kShardChannel>,
     .arity = -2,
     .flags = kPubsubQueryFlags,
     .since = "7.0.0",
     .complexity = "O(N log M) for N channels, where M have a subscriber",
     .summary = "Counts the subscribers of shard channels.",
     .syntax = "[shardchannel...]"},
};

constexpr CommandSpec kPubsubRows[] = {
    {.name = "psubscribe",
     .run = cmd_subscribe<ChannelKind::kPattern>,
     .arity = -2,
     .flags = kSubscribing | kSubscribes | kTakesPatterns,
     .since = "2.0.0",
     .complexity = "O(N log M) for N patterns, where M have a subscriber",
     .summary = "Sends the client what is published to channels that match a pattern.",
     .syntax = "pattern..."},
    {.name = "publish",
     .run = cmd_publish<ChannelKind::kChannel>,
     .arity = 3,
     .flags = kPublishing,
     .since = "2.0.0",
     .complexity = "O(N + M) for N subscribers, where M patterns have a subscriber",
     .summary = "Sends a message to all subscribers of a channel.",
     .syntax = "channel message"},
    {.name = "pubsub",
     .arity = -2,
     .since = "2.8.0",
     .summary = "A container for commands that look at channels.",
     .subcommands = kPubsubTable},
    {.name = "punsubscribe",
     .run = cmd_unsubscribe<ChannelKind::kPattern>,
     .arity = -1,
     .flags = kSubscribing,
     .since = "2.0.0",
     .complexity = "O(N log M) for N patterns, where M have a subscriber",
     .summary = "Ends subscriptions to patterns, or all of them.",
     .syntax = "[pattern...]"},
    {.name = "spublish",
     .run = cmd_publish<ChannelKind::kShardChannel>,
     .arity = 3,
     .flags = kPublishing,
     .key_flags = "not_key",
     .since = "7.0.0",
     .complexity = "O(N) for N subscribers",
     .summary = "Sends a message to all subscribers of a shard channel.",
     .syntax = "shardchannel message"},
    {.name = "ssubscribe",
     .run = cmd_subscribe<ChannelKind::kShardChannel>,
     .arity = -2,
     .flags = kSubscribing | kSubscribes,
     .keys = {1, -1, 1},
     .key_flags = "not_key",
     .since = "7.0.0",
     .complexity = "O(N log M) for N channels, where M have a subscriber",
     .summary = "Sends the client what is published to shard channels.",
     .syntax = "shardchannel..."},
    {.name = "subscribe",
     .run = cmd_subscribe<ChannelKind::kChannel>,
     .arity = -2,
     .flags = kSubscribing | kSubscribes,
     .since = "2.0.0",
     .complexity = "O(N log M) for N channels, where M have a subscriber",
     .summary = "Sends the client what is published to channels.",
     .syntax = "channel..."},
    {.name = "sunsubscribe",
     .run = cmd_unsubscribe<ChannelKind::kShardChannel>,
     .arity = -1,
     .flags = kSubscribing,
     .keys = {1, -1, 1},
     .key_flags = "not_key",
     .since = "7.0.0",
     .complexity = "O(N log M) for N channels, where M have a subscriber",
     .summary = "Ends subscriptions to shard channels, or all of them.",
     .syntax = "[shardchannel...]"},
    {.name = "unsubscribe",
     .run = cmd_unsubscribe<ChannelKind::kChannel>,
     .arity = -1,
     .flags = kSubscribing,
     .since = "2.0.0",
     .complexity = "O(N log M) for N channels, where M have a subscriber",
     .summary = "Ends subscriptions to channels, or all of them.",
     .syntax = "[channel...]"},
};

}  // namespace

constinit const std::span<const CommandSpec> kPubsubCommands =
    command_rows<kPubsubRows, kPubsubGroup>();

}  // namespace cobnut
