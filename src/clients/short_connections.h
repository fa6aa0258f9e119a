// The totals of connections that were open only for a moment, by the host that they came from. A
// list of the open connections hardly ever shows these clients.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace cobnut {

class ShortConnections {
 public:
  static constexpr int64_t kLifeMsMax = 1000;  // A connection that lives longer is not short.
  static constexpr size_t kHostsMax = 256;     // Further hosts count together as kOtherHosts.
  static constexpr std::string_view kOtherHosts = "others";

  struct Totals {
    uint64_t connections = 0, commands = 0, bytes = 0;
  };
  using ByHost = std::map<std::string, Totals, std::less<>>;

  void add(std::string_view host, const Totals& more) {
    const bool has_room = hosts_.size() < kHostsMax || hosts_.contains(host);
    Totals& totals = hosts_[std::string(has_room ? host : kOtherHosts)];
    totals.connections += more.connections;
    totals.commands += more.commands;
    totals.bytes += more.bytes;
  }
  const ByHost& hosts() const { return hosts_; }

 private:
  ByHost hosts_;
};

}  // namespace cobnut
