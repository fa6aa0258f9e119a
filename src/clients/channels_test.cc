#include "clients/channels.h"

#include <doctest/doctest.h>

#include <random>
#include <thread>

#include "clients/session.h"

namespace cobnut {
namespace {

struct TestMailbox final : Mailbox {
  void wake() override {}
};

struct Loop {
  TestMailbox mailbox;
  std::vector<std::unique_ptr<Session>> sessions;

  Session& connect() {
    auto info = std::make_shared<ClientInfo>();
    info->loop = &mailbox;
    sessions.push_back(std::make_unique<Session>(std::move(info)));
    return *sessions.back();
  }
  void deliver() {
    while (mailbox.deliver_all()) {
    }
  }
};

std::string taken(Session& session) {
  std::string text;
  for (const Output::Segment* s = session.output.segments(); s != nullptr; s = s->next)
    text.append(s->data, s->size);
  session.output.clear();
  return text;
}

constexpr ChannelKind kChannel = ChannelKind::kChannel;
constexpr ChannelKind kPattern = ChannelKind::kPattern;
constexpr ChannelKind kShardChannel = ChannelKind::kShardChannel;

TEST_CASE("channels: messages have the form of their protocol and of the subscription") {
  Channels channels([] {});
  Loop loop;
  Session& old = loop.connect();
  Session& young = loop.connect();
  young.client.resp = 3;
  CHECK(channels.subscribe(old, kChannel, "news"));
  CHECK_FALSE(channels.subscribe(old, kChannel, "news"));
  CHECK(channels.subscribe(old, kPattern, "n*"));
  CHECK(channels.subscribe(young, kChannel, "news"));
  CHECK(channels.subscribe(young, kShardChannel, "news"));
  CHECK(channels.publish(kChannel, "news", "x") == 3);
  CHECK(channels.publish(kShardChannel, "news", "y") == 1);
  CHECK(channels.publish(kChannel, "other", "z") == 0);
  loop.deliver();
  CHECK(taken(old) ==
        "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\nx\r\n"
        "*4\r\n$8\r\npmessage\r\n$2\r\nn*\r\n$4\r\nnews\r\n$1\r\nx\r\n");
  CHECK(taken(young) ==
        ">3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\nx\r\n"
        ">3\r\n$8\r\nsmessage\r\n$4\r\nnews\r\n$1\r\ny\r\n");
}

TEST_CASE("channels: a client gets what was published between SUBSCRIBE and UNSUBSCRIBE (C2)") {
  Channels channels([] {});
  Loop loop;
  Session& session = loop.connect();
  CHECK(channels.publish(kChannel, "c", "before") == 0);
  channels.subscribe(session, kChannel, "c");
  CHECK(channels.publish(kChannel, "c", "between") == 1);
  CHECK(channels.unsubscribe(session, kChannel, "c"));
  CHECK_FALSE(channels.unsubscribe(session, kChannel, "c"));
  CHECK(channels.publish(kChannel, "c", "after") == 0);
  loop.deliver();
  CHECK(taken(session) == "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$7\r\nbetween\r\n");
}

TEST_CASE("channels: nothing is left of a client that has gone") {
  Channels channels([] {});
  Loop loop;
  Session& session = loop.connect();
  for (const ChannelKind kind : {kChannel, kPattern, kShardChannel}) {
    channels.subscribe(session, kind, "c");
    CHECK(channels.count(kind) == 1);
  }
  CHECK(channels.clients() == 1);
  channels.publish(kChannel, "c", "on its way");
  channels.forget(session);
  CHECK_FALSE(session.subscribed());
  loop.sessions.clear();
  loop.deliver();
  for (const ChannelKind kind : {kChannel, kPattern, kShardChannel})
    CHECK(channels.count(kind) == 0);
  CHECK(channels.clients() == 0);
}

TEST_CASE("channels: messages on their way have a limit (C3)") {
  Channels channels([] {});
  Loop loop;
  channels.subscribe(loop.connect(), kChannel, "c");
  const std::string message(Channels::kWaitingMax / 4, 'x');
  for (int i = 0; i < 3; i++) channels.publish(kChannel, "c", message);
  CHECK_FALSE(channels.is_full());
  channels.publish(kChannel, "c", message);
  CHECK(channels.is_full());
  loop.deliver();
  CHECK_FALSE(channels.is_full());
}

// Numbers of messages in the order in which the session got them, by publisher.
std::vector<std::vector<int>> received(Session& session, size_t publishers) {
  std::vector<std::vector<int>> by_publisher(publishers);
  const std::string text = taken(session);
  for (size_t at = text.find('#'); at != std::string::npos; at = text.find('#', at + 1)) {
    const size_t publisher = std::stoul(text.substr(at + 1));
    by_publisher[publisher].push_back(std::stoi(text.substr(text.find('/', at) + 1)));
  }
  return by_publisher;
}

TEST_CASE("channels: loops that publish and subscribe at once lose nothing, and keep the order") {
  constexpr size_t kLoops = 3, kSessions = 3;
  constexpr int kSteps = 3000;
  Channels channels([] {});
  std::vector<Loop> loops(kLoops);
  std::atomic<size_t> counted{0};
  std::atomic<size_t> running{kLoops};
  std::vector<std::vector<std::vector<int>>> seen(kLoops * kSessions);
  const auto run = [&](size_t me) {
    Loop& loop = loops[me];
    std::mt19937 random(static_cast<uint32_t>(me));
    for (size_t i = 0; i < kSessions; i++) loop.connect();
    for (int step = 0; step < kSteps; step++) {
      Session& session = *loop.sessions[random() % kSessions];
      const bool pattern = random() % 4 == 0;
      const ChannelKind kind = pattern ? kPattern : kChannel;
      const std::string name = (pattern ? "?" : "") + std::to_string(random() % 3 + 10);
      switch (random() % 6) {
        case 0:
          channels.subscribe(session, kind, name);
          break;
        case 1:
          channels.unsubscribe(session, kind, name);
          break;
        case 2:
          loop.mailbox.deliver_all();
          break;
        default:
          counted += channels.publish(kChannel, std::to_string(random() % 3 + 10),
                                      "#" + std::to_string(me) + "/" + std::to_string(step) + " ");
      }
    }
    running--;
    while (running > 0) loop.mailbox.deliver_all();
    loop.deliver();
    for (size_t i = 0; i < kSessions; i++)
      seen[me * kSessions + i] = received(*loop.sessions[i], kLoops);
  };
  std::vector<std::thread> threads;
  for (size_t i = 0; i < kLoops; i++) threads.emplace_back(run, i);
  for (std::thread& thread : threads) thread.join();

  size_t got = 0;
  for (const auto& session : seen) {
    for (const std::vector<int>& numbers : session) {
      got += numbers.size();
      CHECK(std::ranges::is_sorted(numbers));
    }
  }
  CHECK(got == counted);
  CHECK(got > 0);
}

}  // namespace
}  // namespace cobnut
