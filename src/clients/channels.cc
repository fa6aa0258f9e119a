#include "clients/channels.h"

#include <algorithm>

#include "base/assert.h"
#include "base/text.h"
#include "clients/session.h"
#include "clients/shared_text.h"
#include "resp/reply_text.h"

namespace cobnut {
namespace {

constexpr ChannelKind kEachChannelKind[] = {ChannelKind::kChannel, ChannelKind::kPattern,
                                            ChannelKind::kShardChannel};

// Loops are woken after the registry's mutex is free again: waking takes microseconds.
class DeferredWakeups {
 public:
  DeferredWakeups() { LockCount::increment(); }
  ~DeferredWakeups() { LockCount::decrement(); }
  DeferredWakeups(const DeferredWakeups&) = delete;
  DeferredWakeups& operator=(const DeferredWakeups&) = delete;
};

// For CLIENT LIST, and for what the session may do.
void show(Session& session, ChannelKind kind, Subscriber& subscriber) {
  session.info().subscriptions[static_cast<size_t>(kind)].store(
      static_cast<int>(subscriber.names(kind).size()), std::memory_order_relaxed);
  session.set_subscribed(subscriber.count() > 0);
}

}  // namespace

size_t Subscriber::count(ChannelKind kind) const {
  return kind == ChannelKind::kShardChannel ? names_[2].size()
                                            : names_[0].size() + names_[1].size();
}

// ---- mailbox messages

// A message on its way to one loop.
class Channels::PublishedMessage final : public ::cobnut::Message {
 public:
  struct Text {
    Text(ChannelKind its_kind, Bytes its_channel, Bytes its_message)
        : kind(its_kind), channel(its_channel), message(its_message) {}
    size_t bytes() const { return sizeof(Text) + channel.size() + message.bytes().size(); }

    ChannelKind kind;
    std::string channel;
    SharedText message;
  };

  PublishedMessage(Channels& channels, LoopTable& to, std::shared_ptr<const Text> text)
      : channels_(channels), to_(to), text_(std::move(text)) {}

  void deliver() override {
    const bool sharded = text_->kind == ChannelKind::kShardChannel;
    const auto& subscribers = to_.names[static_cast<size_t>(text_->kind)];
    if (const auto found = subscribers.find(text_->channel); found != subscribers.end())
      send(found->second, sharded ? "smessage" : "message", {});
    if (!sharded) {
      for (const auto& [pattern, matching] : to_.names[static_cast<size_t>(ChannelKind::kPattern)])
        if (glob_match(pattern, text_->channel)) send(matching, "pmessage", pattern);
    }
    channels_.delivered(text_->bytes());
    delete this;
  }

 private:
  // The same bytes go to all of them, one form for each version of the protocol.
  void send(const std::vector<std::shared_ptr<Subscriber>>& to, Bytes arg, Bytes pattern) {
    const SharedText& message = text_->message;
    std::string forms[2];
    for (const std::shared_ptr<Subscriber>& subscriber : to) {
      Session* const session = subscriber->session;
      if (session == nullptr) continue;
      std::string& form = forms[session->client.resp - 2];
      if (form.empty()) form = form_of(arg, pattern, session->client.resp);
      message.is_lent() ? session->push(form, message, "\r\n") : session->push(form);
    }
  }

  // If the message is lent, the form ends where its bytes would begin.
  std::string form_of(Bytes arg, Bytes pattern, int resp) const {
    const SharedText& message = text_->message;
    return reply_text(resp, [&](Reply& reply) {
      const bool has_pattern = arg == "pmessage";
      reply.push(has_pattern ? 4 : 3);
      reply.bulk(arg);
      if (has_pattern) reply.bulk(pattern);
      reply.bulk(text_->channel);
      if (!message.is_lent()) return reply.bulk(message.bytes());
      reply.output().append("$" + std::to_string(message.bytes().size()) + "\r\n");
    });
  }

  Channels& channels_;
  LoopTable& to_;
  std::shared_ptr<const Text> text_;
};

// ---- the session's loop

Channels::LoopTable& Channels::table_of(Mailbox& loop) {
  std::unique_ptr<LoopTable>& table = tables_[&loop];
  if (table == nullptr) table = std::make_unique<LoopTable>(loop);
  return *table;
}

Subscriber* Channels::find(const Session& session) {
  if (!session.has_subscriber) return nullptr;
  const MutexLock guard(mutex_);
  return subscribers_.at(&session.info()).get();
}

bool Channels::subscribe(Session& session, ChannelKind kind, Bytes name) {
  Mailbox& loop = *session.info().loop;
  const DeferredWakeups wakes;
  const MutexLock guard(mutex_);
  std::shared_ptr<Subscriber>& subscriber = subscribers_[&session.info()];
  if (subscriber == nullptr) subscriber = std::make_shared<Subscriber>(session);
  session.has_subscriber = true;
  if (session.info().is_killed() || !subscriber->names(kind).emplace(name).second) return false;
  session.info().held.add(subscription_bytes(name));
  if (subscriber->count() == 1) clients_.fetch_add(1, std::memory_order_relaxed);
  show(session, kind, *subscriber);

  LoopTable& table = table_of(loop);
  Places& places = registry_[static_cast<size_t>(kind)][std::string(name)];
  const auto place =
      std::ranges::find(places, &table, [](const auto& entry) { return entry.first; });
  if (place == places.end()) {
    places.emplace_back(&table, 1);
  } else {
    place->second++;
  }
  loop.post_call([&table, kind, joining = subscriber, key = std::string(name)]() mutable {
    table.names[static_cast<size_t>(kind)][std::move(key)].push_back(std::move(joining));
  });
  return true;
}

void Channels::leave(const std::shared_ptr<Subscriber>& subscriber, Mailbox& loop, ChannelKind kind,
                     const std::string& name) {
  LoopTable& table = table_of(loop);
  auto& names = registry_[static_cast<size_t>(kind)];
  const auto found = names.find(name);
  ASSERT(found != names.end());
  Places& places = found->second;
  const auto place =
      std::ranges::find(places, &table, [](const auto& entry) { return entry.first; });
  ASSERT(place != places.end());
  if (--place->second == 0) places.erase(place);
  if (places.empty()) names.erase(found);
  loop.post_call([&table, kind, leaving = subscriber, key = name] {
    auto& on_loop = table.names[static_cast<size_t>(kind)];
    const auto entry = on_loop.find(key);
    ASSERT(entry != on_loop.end());
    std::erase(entry->second, leaving);
    if (entry->second.empty()) on_loop.erase(entry);
  });
}

bool Channels::unsubscribe(Session& session, ChannelKind kind, Bytes name) {
  if (!session.has_subscriber) return false;
  const DeferredWakeups wakes;
  const MutexLock guard(mutex_);
  const std::shared_ptr<Subscriber>& subscriber = subscribers_.at(&session.info());
  const auto found = subscriber->names(kind).find(name);
  if (found == subscriber->names(kind).end()) return false;
  if (subscriber->is_registered) {
    leave(subscriber, *session.info().loop, kind, *found);
    if (subscriber->count() == 1) clients_.fetch_sub(1, std::memory_order_relaxed);
  }
  session.info().held.release(subscription_bytes(name));
  subscriber->names(kind).erase(found);
  show(session, kind, *subscriber);
  return true;
}

void Channels::end_shard_channels(Mailbox& loop, const std::function<bool(Bytes)>& is_gone) {
  constexpr ChannelKind kKind = ChannelKind::kShardChannel;
  std::vector<std::pair<std::shared_ptr<Subscriber>, std::string>> ended;
  {
    const MutexLock guard(mutex_);
    if (registry_[static_cast<size_t>(kKind)].empty()) return;
    for (const auto& [client, subscriber] : subscribers_) {
      if (client->loop != &loop) continue;
      for (const std::string& name : subscriber->names(kKind))
        if (is_gone(name)) ended.emplace_back(subscriber, name);
    }
  }
  for (const auto& [subscriber, name] : ended) {
    unsubscribe(*subscriber->session, kKind, name);
    fence(loop, [to = subscriber, channel = name, left = subscriber->count(kKind)] {  // C2
      if (to->session == nullptr) return;
      to->session->push(reply_text(to->session->client.resp, [&](Reply& reply) {
        reply.push(3);
        reply.bulk("sunsubscribe");
        reply.bulk(channel);
        reply.integer(static_cast<int64_t>(left));
      }));
    });
  }
}

void Channels::fence(Mailbox& loop, std::function<void()> then) { loop.post_call(std::move(then)); }

void Channels::forget(Session& session) {
  if (!session.has_subscriber) return;
  session.has_subscriber = false;
  const DeferredWakeups wakes;
  const MutexLock guard(mutex_);
  const std::shared_ptr<Subscriber> subscriber = std::move(subscribers_.at(&session.info()));
  subscribers_.erase(&session.info());
  subscriber->session = nullptr;
  unregister(subscriber, *session.info().loop);
  for (const ChannelKind kind : kEachChannelKind) {
    for (const std::string& name : subscriber->names(kind))
      session.info().held.release(subscription_bytes(name));
    subscriber->names(kind).clear();
    show(session, kind, *subscriber);
  }
}

// ---- any thread

// The subscriber keeps its names, since its loop reads them without the mutex.
void Channels::unregister(const std::shared_ptr<Subscriber>& subscriber, Mailbox& loop) {
  if (!std::exchange(subscriber->is_registered, false)) return;
  if (subscriber->count() > 0) clients_.fetch_sub(1, std::memory_order_relaxed);
  for (const ChannelKind kind : kEachChannelKind) {
    for (const std::string& name : subscriber->names(kind)) leave(subscriber, loop, kind, name);
  }
}

void Channels::drop_killed(const ClientInfo& client) {
  const DeferredWakeups wakes;
  const MutexLock guard(mutex_);
  if (const auto found = subscribers_.find(&client); found != subscribers_.end())
    unregister(found->second, *client.loop);
}

void Channels::each_subscriber(const std::function<void(Subscriber&)>& look) {
  const MutexLock guard(mutex_);
  for (const auto& [client, subscriber] : subscribers_) look(*subscriber);
}

size_t Channels::publish(ChannelKind kind, Bytes channel, Bytes message) {
  const DeferredWakeups wakes;
  const MutexLock guard(mutex_);
  size_t receivers = 0;
  std::vector<LoopTable*> loops;
  const auto add = [&](const Places& places) {
    for (const auto& [table, count] : places) {
      receivers += count;
      if (std::ranges::find(loops, table) == loops.end()) loops.push_back(table);
    }
  };
  const auto& names = registry_[static_cast<size_t>(kind)];
  if (const auto found = names.find(channel); found != names.end()) add(found->second);
  if (kind == ChannelKind::kChannel) {
    for (const auto& [pattern, places] : registry_[static_cast<size_t>(ChannelKind::kPattern)])
      if (glob_match(pattern, channel)) add(places);
  }
  if (loops.empty()) return 0;
  const auto text = std::make_shared<const PublishedMessage::Text>(kind, channel, message);
  const size_t bytes = text->bytes() * loops.size();
  posted(bytes);
  for (LoopTable* table : loops) table->mailbox.post(new PublishedMessage(*this, *table, text));
  return receivers;
}

void Channels::posted(size_t bytes) {
  if (waiting_bytes_.fetch_add(bytes) + bytes > kWaitingMax) full_.store(true);
}

void Channels::delivered(size_t bytes) {
  const size_t left = waiting_bytes_.fetch_sub(bytes) - bytes;
  if (!full_.load() || left > kWaitingMax / 2 || !full_.exchange(false)) return;
  has_room_();
}

// ---- PUBSUB and INFO

std::vector<std::string> Channels::active(ChannelKind kind, Bytes pattern) {
  const MutexLock guard(mutex_);
  std::vector<std::string> names;
  for (const auto& [name, places] : registry_[static_cast<size_t>(kind)])
    if (glob_match(pattern, name)) names.push_back(name);
  return names;
}

size_t Channels::subscribers(ChannelKind kind, Bytes name) {
  const MutexLock guard(mutex_);
  const auto& names = registry_[static_cast<size_t>(kind)];
  const auto found = names.find(name);
  if (found == names.end()) return 0;
  size_t count = 0;
  for (const auto& [table, on_loop] : found->second) count += on_loop;
  return count;
}

size_t Channels::count(ChannelKind kind) {
  const MutexLock guard(mutex_);
  return registry_[static_cast<size_t>(kind)].size();
}

}  // namespace cobnut
