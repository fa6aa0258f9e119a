#include "http/short_clients.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

namespace cobnut::http {

void ShortClients::add(ShortConnections ended, int64_t now_ms) {
  constexpr size_t kLooksInRates = 10;
  looks_.push_back({now_ms, std::move(ended)});
  if (looks_.size() > kLooksInRates + 1) looks_.pop_front();
}

Json ShortClients::busiest_json() const {
  using Host = std::pair<std::string, ShortConnections::Totals>;
  constexpr size_t kHostsShown = 10;
  ShortConnections sum;
  for (size_t i = 1; i < looks_.size(); i++) {
    for (const auto& [host, totals] : looks_[i].ended.hosts()) sum.add(host, totals);
  }
  std::vector<Host> hosts(sum.hosts().begin(), sum.hosts().end());
  std::ranges::stable_sort(hosts, std::greater(),
                           [](const Host& host) { return host.second.connections; });
  hosts.resize(std::min(hosts.size(), kHostsShown));
  const auto rate = [this](uint64_t count) {
    const int64_t ms = std::max<int64_t>(looks_.back().time_ms - looks_.front().time_ms, 1);
    return static_cast<float>(count) * 1000 / static_cast<float>(ms);
  };
  return Json::array(hosts, [&](const Host& host) {
    return Json::object({{"host", host.first},
                         {"connectionRate", rate(host.second.connections)},
                         {"commandRate", rate(host.second.commands)},
                         {"byteRate", rate(host.second.bytes)}});
  });
}

}  // namespace cobnut::http
