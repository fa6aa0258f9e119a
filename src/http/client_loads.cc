#include "http/client_loads.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <tuple>
#include <utility>
#include <vector>

#include "command_api/command.h"

namespace cobnut::http {
namespace {

constexpr size_t kClientsShown = 20;
constexpr int64_t kRateWindowLeastMs = 500;  // a page asks once a second
// So many bytes of traffic per second, or of buffers, weigh as much as one command per second.
constexpr float kBytesPerCommand = 1024;

}  // namespace

struct ClientLoads::Load {
  const ClientInfo* client;
  float commands_per_s, bytes_per_s;
  uint64_t buffer_bytes;
  int64_t idle_s;

  // When loads are equal, the most recently active client comes first, and then the oldest.
  std::tuple<float, int64_t, uint64_t> rank() const {
    const float bytes = bytes_per_s + static_cast<float>(buffer_bytes);
    return {-(commands_per_s + bytes / kBytesPerCommand), idle_s, client->id};
  }
};

// A client without earlier totals is measured from its connection on.
ClientLoads::Load ClientLoads::load_of(const ClientInfo& client, const Totals& now) const {
  const auto found = earlier_.find(client.id);
  const Totals then = found != earlier_.end() ? found->second : Totals{client.connected_ms};
  const float seconds =
      static_cast<float>(std::max(now.time_ms - then.time_ms, kRateWindowLeastMs)) / 1000;
  return {&client, static_cast<float>(now.commands - then.commands) / seconds,
          static_cast<float>(now.bytes - then.bytes) / seconds, client.memory_bytes(),
          std::max<int64_t>(now.time_ms - client.last_active_ms.load(), 0) / 1000};
}

Json ClientLoads::heaviest_json(Clients& clients, int64_t now_ms) {
  static constexpr const char* kPeers[] = {"", "replica", "master"};
  const bool begins_window = now_ms - later_ms_ >= kRateWindowLeastMs;
  if (begins_window) {
    earlier_ = std::exchange(later_, {});
    later_ms_ = now_ms;
  }
  const std::vector<std::shared_ptr<ClientInfo>> all = clients.all();
  std::vector<Load> loads;
  loads.reserve(all.size());
  for (const std::shared_ptr<ClientInfo>& client : all) {
    const Totals now{now_ms, client->commands.get(),
                     client->received_bytes.get() + client->sent_bytes.get()};
    if (begins_window) later_.emplace(client->id, now);
    loads.push_back(load_of(*client, now));
  }
  const auto end = loads.begin() + static_cast<ptrdiff_t>(std::min(loads.size(), kClientsShown));
  std::ranges::partial_sort(loads, end, std::less(), &Load::rank);
  loads.erase(end, loads.end());
  return Json::array(loads, [&](const Load& load) {
    const ClientInfo& client = *load.client;
    const CommandSpec* const command = client.last_command.load();
    return Json::object({{"address", client.address},
                         {"name", clients.name(client)},
                         {"peer", kPeers[static_cast<size_t>(client.peer)]},
                         {"command", command != nullptr ? command->name : ""},
                         {"commandRate", load.commands_per_s},
                         {"byteRate", load.bytes_per_s},
                         {"bytes", load.buffer_bytes},
                         {"idle", load.idle_s}});
  });
}

}  // namespace cobnut::http
