#include "config/seeds.h"

#include <algorithm>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "config/option_checks.h"

namespace cobnut {
namespace {

constexpr size_t kShownSeedBytesMax = 80;

// 0: the text is no port.
uint16_t seed_port(Bytes text) {
  const uint64_t number = parse_uint(text).value_or(0);
  return number <= UINT16_MAX ? static_cast<uint16_t>(number) : 0;
}

// Empty: the text is no host.
std::string seed_host(Bytes text) {
  if (text.find('\0') != Bytes::npos) return {};
  const bool is_ip6 = text.starts_with('[') && text.ends_with(']');
  std::string host(is_ip6 ? text.substr(1, text.size() - 2) : text);
  return (is_ip6 ? check_ip6(host) : check_hostname(host)).empty() ? host : "";
}

Result<Seed> read_seed(Bytes word) {
  const std::string shown = "'" + printable(word, kShownSeedBytesMax) + "'";
  const Error malformed = {shown + " is not host:port or host:port@bus-port"};
  const size_t colon = word.rfind(':');
  if (colon == Bytes::npos) return malformed;
  const Bytes ports = word.substr(colon + 1);
  const size_t at = ports.find('@');
  Seed seed = {seed_host(word.substr(0, colon)), seed_port(ports.substr(0, at))};
  if (seed.host.empty() || seed.port == 0) return malformed;
  if (at == Bytes::npos && seed.port + kBusPortOffset > UINT16_MAX)
    return Error{shown + " needs @bus-port, because its port + 10000 is no port"};
  seed.bus_port = at == Bytes::npos ? seed.port + kBusPortOffset : seed_port(ports.substr(at + 1));
  if (seed.bus_port == 0) return malformed;
  return seed;
}

}  // namespace

Result<std::vector<Seed>> read_seeds(Bytes text) {
  std::vector<Seed> seeds;
  for (const Bytes word : split_words<Bytes>(text, " ,")) {
    if (seeds.size() == kSeedsMax)
      return Error{formatted("there may be at most {} seeds", kSeedsMax)};
    Result<Seed> seed = read_seed(word);
    RETURN_IF_ERROR(seed);
    seeds.push_back(std::move(*seed));
  }
  return seeds;
}

std::string check_seeds(std::string& text) {
  const Result<std::vector<Seed>> seeds = read_seeds(text);
  return seeds.ok() ? "" : seeds.error();
}

std::string check_failover_peers(std::string& text) {
  Result<std::vector<Seed>> peers = read_seeds(text);
  if (!peers.ok()) return peers.error();
  if (peers->empty()) text.clear();
  if (!peers->empty() && (peers->size() < kFailoverPeersMin || peers->size() > kFailoverPeersMax))
    return "a failover group has 3 to 7 members, this server included";
  for (const Seed& peer : *peers) {
    const auto is_same = [&](const Seed& other) {
      return other.host == peer.host && other.port == peer.port;
    };
    if (std::ranges::count_if(*peers, is_same) > 1)
      return formatted("{}:{} is listed twice", peer.host, peer.port);
  }
  return {};
}

}  // namespace cobnut
