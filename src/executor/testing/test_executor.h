// A test harness for the executor. It has no sockets, and defines its own small command table.
#pragma once

#include <doctest/doctest.h>

#include <cstring>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/numbers.h"
#include "command_api/table.h"
#include "executor/deferred/deferred_reply.h"
#include "executor/executor.h"
#include "executor/multi.h"
#include "executor/waits/key_waits.h"
#include "memory/large.h"

namespace cobnut::testing {

inline void cmd_put(Context& cx, Args args) {
  for (size_t i = 0; i < args.key_count(); i++) {
    const Key key = args.key(i);
    cx.keys.put(key, cx.keys.edit(key), string_value(args[2 + 2 * i]), kNoExpiry, Event::kSet);
  }
  cx.reply.ok();
}

// Writes its first key, and then fails.
inline void cmd_half(Context& cx, Args args) {
  const Key key = args.key();
  cx.keys.put(key, cx.keys.edit(key), string_value(args[2]), kNoExpiry, Event::kSet);
  cx.reply.error("MINE no more");
}

inline void cmd_get(Context& cx, Args args) {
  const Found found = cx.keys.find(args.key());
  TextBuffer buffer;
  found ? cx.reply.bulk(found->text(buffer)) : cx.reply.null();
}

inline void cmd_read(Context& cx, Args args) {
  const Entry* const entry = cx.keys.read(args.key());
  TextBuffer buffer;
  entry != nullptr ? cx.reply.bulk(entry->text(buffer)) : cx.reply.null();
}

inline void cmd_drop(Context& cx, Args args) {
  const Found found = cx.keys.edit(args.key());
  if (found) cx.keys.remove(args.key(), found, Event::kDel);
  cx.reply.ok();
}

inline void cmd_count(Context& cx, Args) {
  size_t total = 0;
  for (Shard* shard : cx.keys.shards()) total += shard->keyspace.size(cx.client.db);
  cx.reply.integer(static_cast<int64_t>(total));
}

// Flushes or swaps databases directly in the keyspace, without telling Effects.
inline void cmd_wipe(Context& cx, Args args) {
  const Bytes what = args[1];
  for (Shard* shard : cx.keys.shards()) {
    if (what == "all") {
      shard->keyspace.flush_all();
    } else if (what == "swap") {
      shard->keyspace.swap(0, 1);
    } else {
      shard->keyspace.flush(static_cast<int>(parse_int(what).value_or(0)));
    }
  }
  cx.reply.ok();
}

inline void cmd_echo(Context& cx, Args args) { cx.reply.bulk(args[1]); }
inline void cmd_fail(Context& cx, Args) { cx.reply.error("MINE it fails"); }
inline void cmd_end(Context& cx, Args) {
  cx.session->close_after_reply();
  cx.reply.ok();
}

// Busy-waits for the number of milliseconds in its argument.
inline void cmd_nap(Context& cx, Args args) {
  const int64_t end_us = monotonic_clock_us() + parse_int(args[1]).value_or(0) * 1000;
  while (monotonic_clock_us() < end_us) {
  }
  cx.reply.ok();
}

// Replies 1 if the command has access to its session, and otherwise 0.
inline void cmd_session(Context& cx, Args) { cx.reply.integer(cx.session != nullptr); }

// Blocks the client until the time in its argument.
inline void cmd_block(Context& cx, Args args) {
  const auto reply_seven = [](Session&, Reply& reply) { reply.integer(7); };
  wait_for_event(cx, {parse_int(args[1]).value_or(INT64_MAX), reply_seven});
}

// Blocks the client until its key exists.
inline void cmd_await(Context& cx, Args args) {
  static constexpr KeyTaker kTaker{
      Type::kString, [](Context& at, Args argv, size_t) { return !!at.keys.peek(argv.key()); },
      [](Context& at, Args argv, size_t) { cmd_get(at, argv); }};
  take_or_wait(cx, args, kTaker, INT64_MAX);
}

// Replies through DeferredReply::post(), as another thread would.
inline void cmd_later(Context& cx, Args args) {
  std::make_shared<DeferredReply>(cx, args)->post([](Reply& reply) { reply.ok(); });
}

inline void cmd_multi(Context& cx, Args) {
  begin_multi(*cx.session);
  cx.reply.ok();
}
inline void cmd_exec(Context& cx, Args) { run_queue(cx); }

inline constexpr CommandSpec kTestCommands[] = {
    {.name = "await",
     .run = cmd_await,
     .arity = 2,
     .flags = kWrite | kBlocking,
     .keys = {1, 1, 1},
     .route = Route::kKeys},
    {.name = "block", .run = cmd_block, .arity = 2, .flags = kSolo},
    {.name = "count", .run = cmd_count, .arity = 1, .flags = kReadonly, .route = Route::kAll},
    {.name = "drop",
     .run = cmd_drop,
     .arity = 2,
     .flags = kWrite,
     .keys = {1, 1, 1},
     .route = Route::kKeys},
    {.name = "echo", .run = cmd_echo, .arity = 2, .flags = kFast},
    {.name = "end", .run = cmd_end, .arity = 1, .flags = kNoAuth},
    {.name = "exec",
     .run = cmd_exec,
     .arity = 1,
     .flags = kAtHome | kInMulti,
     .route = Route::kQueued},
    {.name = "fail", .run = cmd_fail, .arity = 1},
    {.name = "get",
     .run = cmd_get,
     .arity = 2,
     .flags = kReadonly,
     .keys = {1, 1, 1},
     .route = Route::kKeys},
    {.name = "half",
     .run = cmd_half,
     .arity = -3,
     .flags = kWrite,
     .keys = {1, -1, 2},
     .route = Route::kKeys},
    {.name = "later", .run = cmd_later, .arity = 1, .flags = kSolo},
    {.name = "mput",
     .run = cmd_put,
     .arity = -3,
     .flags = kWrite | kDenyOom,
     .keys = {1, -1, 2},
     .route = Route::kKeys},
    {.name = "multi", .run = cmd_multi, .arity = 1, .flags = kSolo | kNoMulti | kBeginsQueue},
    {.name = "nap", .run = cmd_nap, .arity = 2},
    {.name = "own", .run = cmd_session, .arity = 1},
    {.name = "ownkey", .run = cmd_session, .arity = 2, .keys = {1, 1, 1}, .route = Route::kKeys},
    {.name = "put",
     .run = cmd_put,
     .arity = 3,
     .flags = kWrite | kDenyOom,
     .keys = {1, 1, 1},
     .route = Route::kKeys},
    {.name = "read",
     .run = cmd_read,
     .arity = 2,
     .flags = kReadonly | kShares,
     .keys = {1, 1, 1},
     .route = Route::kKeys},
    {.name = "wipe", .run = cmd_wipe, .arity = 2, .flags = kWrite, .route = Route::kAll},
};

struct TestMailbox final : Mailbox {
  void wake() override {}
};

// Another thread that holds a shard until it is told to unlock it.
class Intruder {
 public:
  explicit Intruder(Shard& shard, LockMode mode = LockMode::kExclusive)
      : thread_([this, &shard, mode] {
          locked_.set_value(shard.lock.try_lock(mode));
          unlock_.get_future().wait();
          mode == LockMode::kExclusive ? shard.unlock(mailbox_)
                                       : shard.lock.unlock_shared(mailbox_);
          while (!mailbox_.idle()) mailbox_.run_all();
        }) {
    REQUIRE(locked_.get_future().get());
  }
  void unlock() {
    unlock_.set_value();
    thread_.join();
  }

 private:
  TestMailbox mailbox_;
  std::promise<bool> locked_;
  std::promise<void> unlock_;
  std::thread thread_;
};

// A server with one loop and no socket. With `loops` above 1 it takes shared locks, as if other
// loops existed.
struct Harness : Flusher {
  explicit Harness(size_t shards = 4, size_t loops = 1)
      : server(Options{}, loops), executor((build(shards), server), 0, mailbox, *this) {
    static const std::span<const CommandSpec> rows{kTestCommands};
    static const CommandFamily families[] = {{&rows}};
    static const CommandTable table{families};
    set_command_table(&table);
  }
  void build(size_t shards) {
    server.shards.build(shards, {.databases = 2,
                                 .pages = server.pages,
                                 .large = large_allocator(AllocatorKind::kPooled),
                                 .budget = server.budget,
                                 .now_ms = wall_clock_ms()});
    server.loops.push_back(&mailbox);
  }

  // Acts as a socket that accepts `room` more bytes.
  void flush(Session& session) override {
    if (executor.home().gate.withholds(session)) return session.output.detach_from_arena();
    while (!session.output.empty() && room > 0) {
      const Output::Segment* first = session.output.segments();
      const size_t n = std::min(first->size, room);
      written.append(first->data, n);
      room -= n;
      session.output.consume(n);
    }
    session.output.detach_from_arena();
    if (session.state() == Session::State::kStalled &&
        session.output.bytes() <= Executor::kOutputResume) {
      session.unstall();
      executor.home().sessions.ready(session);
    }
  }
  void close(Session& session) override { session.closing = closed = true; }

  void receive(Session& session, Bytes bytes) {
    while (!bytes.empty()) {
      const Arena::Window window = session.input.window(executor.home().arena, 1);
      const size_t n = std::min(bytes.size(), static_cast<size_t>(window.end - window.begin));
      memcpy(window.begin, bytes.data(), n);
      session.input.received(executor.home().arena, n);
      bytes.remove_prefix(n);
    }
    executor.home().sessions.ready(session);
  }
  // Feeds `bytes` to the session, runs until no work is left, and returns all output written.
  std::string run(Session& session, Bytes bytes) {
    receive(session, bytes);
    do executor.run_turn(monotonic_clock_ms());
    while (executor.has_work());
    return std::exchange(written, {});
  }
  Shard& shard_of(Bytes key) { return server.shards.of(key_position(key)); }

  Server server;
  TestMailbox mailbox;
  Executor executor;
  std::string written;
  size_t room = SIZE_MAX;
  bool closed = false;
};

inline std::unique_ptr<Session> make_session() {
  auto info = std::make_shared<ClientInfo>();
  info->id = 7;
  return std::make_unique<Session>(std::move(info));
}

}  // namespace cobnut::testing
