// The harness of test_server.h.
#include "commands/testing/test_server.h"

#include <bit>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/numbers.h"
#include "clients/transaction.h"
#include "command_api/changes/effects.h"
#include "command_api/scan_pace.h"
#include "executor/call.h"
#include "keyspace/upkeep.h"
#include "memory/large.h"
#include "persist/outbox_data.h"
#include "search_service/install.h"
#include "server_state/compression.h"

namespace cobnut::testing {

std::string in_quotes(std::string_view bytes) {
  std::string out = "\"";
  for (char c : bytes) {
    if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (c >= ' ' && c <= '~') {
      out += c;
    } else {
      char hex[5];
      std::snprintf(hex, sizeof hex, "\\x%02x", static_cast<unsigned char>(c));
      out += hex;
    }
  }
  return out + '"';
}

namespace {

// Reads one reply from the front of `bytes`.
std::string decode_one(std::string_view* bytes) {
  const size_t line_end = bytes->find("\r\n");
  ASSERT(line_end != std::string_view::npos);
  const char kind = bytes->front();
  const std::string_view line = bytes->substr(1, line_end - 1);
  std::string whole_line(bytes->substr(0, line_end));
  bytes->remove_prefix(line_end + 2);
  const auto number = parse_int(line);
  switch (kind) {
    case '$': {
      if (*number < 0) return "nil";
      const std::string_view bulk = bytes->substr(0, static_cast<size_t>(*number));
      ASSERT_EQ(bulk.size(), static_cast<size_t>(*number));
      bytes->remove_prefix(bulk.size() + 2);
      return in_quotes(bulk);
    }
    case '=': {  // its extension, "txt:", is not shown
      const std::string_view text = bytes->substr(4, static_cast<size_t>(*number) - 4);
      bytes->remove_prefix(static_cast<size_t>(*number) + 2);
      return in_quotes(text);
    }
    case '*':
    case '%':
    case '~': {
      if (*number < 0) return "nil";
      std::string out(1, kind == '%' ? '{' : '[');
      for (int64_t i = 0; i < *number; ++i) {
        if (i > 0) out += ", ";
        out += decode_one(bytes);
        if (kind == '%') out += ": " + decode_one(bytes);
      }
      return out + (kind == '%' ? '}' : ']');
    }
    case '_':
      return "nil";
    default:
      return whole_line;
  }
}

// Takes one escape after a backslash at `at`.
char unescape(std::string_view line, size_t* at) {
  const char c = line[*at];
  ++*at;
  if (c == 'n') return '\n';
  if (c != 'x') return c;
  const std::string hex(line.substr(*at, 2));
  *at += 2;
  return static_cast<char>(std::strtol(hex.c_str(), nullptr, 16));
}

std::shared_ptr<ClientInfo> test_client(Server& server) {
  auto info = std::make_shared<ClientInfo>();
  info->id = server.clients.next_id();
  info->fd = 8;
  info->address = "127.0.0.1:50001";
  info->local_address = "127.0.0.1:6379";
  info->connected_ms = monotonic_clock_ms();
  info->last_active_ms = info->connected_ms;
  server.clients.add(info);
  return info;
}

}  // namespace

std::string decode_reply(std::string_view bytes) {
  std::string text = decode_one(&bytes);
  ASSERT_EQ(bytes.size(), size_t{0});  // one request, one reply
  return text;
}

std::vector<std::string> split_line(std::string_view line) {
  std::vector<std::string> argv;
  for (size_t at = 0; at < line.size();) {
    if (line[at] == ' ') {
      ++at;
      continue;
    }
    std::string arg;
    const bool in_quotes = line[at] == '"';
    if (in_quotes) ++at;
    while (at < line.size() && line[at] != (in_quotes ? '"' : ' ')) {
      const char c = line[at++];
      arg += in_quotes && c == '\\' ? unescape(line, &at) : c;
    }
    if (in_quotes) ++at;
    argv.push_back(std::move(arg));
  }
  return argv;
}

TestServer::TestServer(uint32_t shards)
    : server(Options{}, 1), session(test_client(server)), table_(command_families()) {
  ScanPace::begin_turn(0);  // An earlier test with a loop may have left some time.
  set_command_table(&table_);
  server.side_data.add(std::make_unique<OutboxData>(server));
  search_service::install(server);
  server.options.announce(0);
  server.shards.build(shards, {.databases = 16,
                               .pages = server.pages,
                               .large = large_allocator(AllocatorKind::kPooled),
                               .budget = server.budget,
                               .now_ms = now_ms});
  for (Shard* shard : server.shards) {
    shard->keyspace.add_listener(this);
    ASSERT(shard->lock.try_lock());  // this thread holds them all, all the time
  }
}

TestServer::~TestServer() {
  session.info().key_wait = nullptr;  // No loop takes it over, and it keeps its client alive.
  struct IdleMailbox final : Mailbox {
    void wake() override {}
  } mailbox;
  for (Shard* shard : server.shards) shard->lock.unlock(mailbox);
  set_command_table(nullptr);
}

std::string TestServer::run(std::string_view line) { return run(split_line(line)); }

void TestServer::run_background() {
  for (Shard* shard : server.shards) shard->keyspace.set_now_ms(now_ms);
  Effects effects;
  effects.begin(server.change_listeners, server.shards.all());
  for (Shard* shard : server.shards) {
    while (shard->keyspace.upkeep().run(1'000'000)) {
    }
    while (shard->reassigner.run(INT64_MAX) || server.compression.repack_slice(*shard)) {
    }
  }
  effects.finish();
}

std::string TestServer::run(const std::vector<std::string>& request) {
  const std::vector<Bytes> argv(request.begin(), request.end());
  for (Shard* shard : server.shards) shard->keyspace.set_now_ms(now_ms);
  const CommandSpec* spec = table_.resolve(argv);
  Args args(argv);
  std::vector<Position> positions;
  if (routable(spec, argv)) {
    const KeyRange range = key_range(*spec, argv);
    for (size_t i = 0; i < range.count; ++i) {
      positions.push_back(key_position(argv[range.arg_index(i)]));
    }
    args.set_keys(positions.data(), range.count, range.first, range.step);
  }
  Output output;
  output.open(nullptr);
  const ShardSet held(server.shards, server.shards.all());
  Effects effects;
  effects.begin(server.change_listeners, server.shards.all());
  session.info().last_command = spec;
  const Request asked{&session, spec, args};
  Call call(server, asked, client, {now_ms, &held, effects.if_begun()}, output);
  if (queues(session, spec)) {
    Arena arena;
    session.transaction->queue(asked, arena);
    session.transaction->keep_args();
    call.reply.simple("QUEUED");
  } else {
    request_wait == nullptr ? call.run() : call.run(CallSite::kRun, nullptr, request_wait);
  }
  effects.finish();
  output.close();
  std::string bytes;
  for (const Output::Segment* at = output.segments(); at != nullptr; at = at->next) {
    bytes.append(at->data, at->size);
  }
  return bytes.empty() ? "" : decode_reply(bytes);  // SHUTDOWN replies nothing
}

void TestServer::on_mutation(const Mutation& mutation) {
  if (mutation.event == Event::kNone) return;
  if (!events_.empty()) events_ += ' ';
  events_ += event_name(mutation.event);
  events_ += ':';
  events_ += mutation.key.bytes;
}

std::string TestServer::events() { return std::exchange(events_, {}); }

}  // namespace cobnut::testing
