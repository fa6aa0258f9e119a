#include "clients/client_line.h"

#include <algorithm>

#include "clients/channels.h"
#include "command_api/table.h"

namespace cobnut {
namespace {

// Size of an idle connection (net/connection.h), which CLIENT LIST counts in tot-mem.
constexpr size_t kConnectionBytes = 750;

// What changes while a client is served. For the client that asks it is read from its session,
// since the published fields are those of the end of the last turn.
struct ClientLoad {
  uint64_t input = 0;   // bytes received and not executed, its request counted
  uint64_t output = 0;  // bytes that it is owed
};

ClientLoad load_of(const ClientInfo& info, const Session* asking) {
  if (asking != nullptr && info.id == asking->client.id) {
    return {asking->parser.consumed() + asking->input.bytes(), asking->output.bytes()};
  }
  return {info.input_bytes.load(std::memory_order_relaxed),
          info.output_bytes.load(std::memory_order_relaxed)};
}

int subscriptions(const ClientInfo& info, ChannelKind kind) {
  return info.subscriptions[static_cast<size_t>(kind)].load(std::memory_order_relaxed);
}

bool has_subscribed(const ClientInfo& info) {
  return subscriptions(info, ChannelKind::kChannel) + subscriptions(info, ChannelKind::kPattern) +
             subscriptions(info, ChannelKind::kShardChannel) >
         0;
}

}  // namespace

Bytes client_type(const ClientInfo& info) {
  if (info.peer == ClientInfo::Peer::kReplica) return "replica";
  if (info.peer == ClientInfo::Peer::kMaster) return "master";
  return has_subscribed(info) ? "pubsub" : "normal";
}

// In Redis's order; N: none of them.
std::string client_flags(const ClientInfo& info, const Session* asking) {
  std::string flags;
  if (info.peer == ClientInfo::Peer::kReplica) flags += 'S';
  if (info.peer == ClientInfo::Peer::kMaster) flags += 'M';
  if (info.monitor.load(std::memory_order_relaxed)) flags += 'O';
  if (has_subscribed(info)) flags += 'P';
  if (info.queued.load(std::memory_order_relaxed) >= 0) flags += 'x';
  if (info.blocked.blocked()) flags += 'b';
  if (info.tracked.load(std::memory_order_relaxed)) flags += 't';
  if (info.redirect_broken.load(std::memory_order_relaxed)) flags += 'R';
  if (info.tracked_by_prefix.load(std::memory_order_relaxed)) flags += 'B';
  if (asking != nullptr && info.id == asking->client.id && asking->closing) flags += 'c';
  if (info.is_killed()) flags += 'A';
  if (info.unix_socket) flags += 'U';
  if (info.reads_replica.load(std::memory_order_relaxed)) flags += 'r';
  if (info.no_evict.load(std::memory_order_relaxed)) flags += 'e';
  if (info.no_touch.load(std::memory_order_relaxed)) flags += 'T';
  if (info.imports.load(std::memory_order_relaxed)) flags += 'I';
  return flags.empty() ? "N" : flags;
}

int64_t client_age_s(const ClientInfo& info, int64_t now_ms) {
  return (now_ms - info.connected_ms) / 1000;
}

int64_t client_idle_s(const ClientInfo& info, int64_t now_ms) {
  const int64_t idle_ms = now_ms - info.last_active_ms.load(std::memory_order_relaxed);
  return std::max<int64_t>(idle_ms, 0) / 1000;
}

// qbuf-free, argv-mem, rbs and rbp are 0 because an idle client holds no buffer here; omem is what
// the socket has not taken yet.
std::string client_line(Clients& clients, const ClientInfo& info, const Session* asking,
                        int64_t now_ms) {
  const auto number = [](auto value) { return std::to_string(value); };
  const ClientLoad load = load_of(info, asking);
  const CommandSpec* last = info.last_command.load(std::memory_order_relaxed);
  const auto [library_name, library_version] = clients.library(info);
  return "id=" + number(info.id) + " addr=" + info.address + " laddr=" + info.local_address +
         " fd=" + number(info.fd) + " name=" + clients.name(info) +
         " age=" + number(client_age_s(info, now_ms)) +
         " idle=" + number(client_idle_s(info, now_ms)) + " flags=" + client_flags(info, asking) +
         " db=" + number(info.db.load(std::memory_order_relaxed)) +
         " sub=" + number(subscriptions(info, ChannelKind::kChannel)) +
         " psub=" + number(subscriptions(info, ChannelKind::kPattern)) +
         " ssub=" + number(subscriptions(info, ChannelKind::kShardChannel)) +
         " multi=" + number(info.queued.load(std::memory_order_relaxed)) +
         " watch=" + number(info.watching.load(std::memory_order_relaxed)) +
         " qbuf=" + number(load.input) +
         " qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=" +
         number(load.output > 0 ? 1 : 0) + " omem=" + number(load.output) +
         " tot-mem=" + number(kConnectionBytes + load.input + load.output + info.held.bytes()) +
         " events=" + (load.output > 0 ? "rw" : "r") +
         " cmd=" + std::string(last == nullptr ? "NULL" : last->name) +
         " user=" + clients.user_name(info) +
         " redir=" + number(info.redirect.load(std::memory_order_relaxed)) +
         " resp=" + number(info.resp.load(std::memory_order_relaxed)) +
         " lib-name=" + library_name + " lib-ver=" + library_version +
         " tot-net-in=" + number(info.received_bytes.get()) +
         " tot-net-out=" + number(info.sent_bytes.get()) +
         " tot-cmds=" + number(info.commands.get());
}

}  // namespace cobnut
