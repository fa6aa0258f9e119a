#include "cluster/failover/peer_message.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "cluster/bus_message.h"
#include "cluster/nodes_text.h"
#include "cluster/slot_sets.h"

namespace cobnut::cluster {
namespace {

constexpr Bytes kPeerModule("COBNUT\0\3", 8);
constexpr size_t kPeerMessageBytesMax = 64 << 10;
constexpr Bytes kAnnouncementStart = "announce=";
constexpr Bytes kMissedStart = "missed=", kUnreachedStart = "unreached=", kSteadyStart = "steady=";

constexpr bool PeerReport::*kReportFlags[] = {&PeerReport::loads,
                                              &PeerReport::has_keys,
                                              &PeerReport::only_votes,
                                              &PeerReport::is_plain_replica,
                                              &PeerReport::wants_to_found,
                                              &PeerReport::knows_master,
                                              &PeerReport::is_ready,
                                              &PeerReport::has_link,
                                              &PeerReport::can_lose_one,
                                              &PeerReport::has_known_master,
                                              &PeerReport::is_at_saved_entry,
                                              &PeerReport::lacks_login,
                                              &PeerReport::takes_proofs,
                                              &PeerReport::implies_master_port};

std::string write_report(const PeerReport& report) {
  uint64_t flags = 0;
  for (size_t i = 0; i < std::size(kReportFlags); i++)
    flags |= uint64_t{report.*kReportFlags[i]} << i;
  std::string text = formatted("{} {} {} {} {} {} {} {} {} ", write_membership(report.membership),
                               report.peers, flags, report.promise, report.history, report.offset,
                               report.sentinel_port, report.master_port, report.token);
  for (const auto& [name, checksum] : report.fingerprints)
    text += formatted("{}={},", name, checksum);
  text += " ";
  for (const auto& [id, entry] : report.entries) text += id.text() + "=" + entry_text(entry) + ",";
  const AnnouncedAddress& announced = report.announced;
  text += formatted(" {}{},{},{},{} {}", kAnnouncementStart, announced.is_hidden ? 1 : 0,
                    announced.port, announced.tls_port, announced.host, kMissedStart);
  for (const auto& [id, ms] : report.missed_ports) text += formatted("{}={},", id.text(), ms);
  text += " " + std::string(kUnreachedStart);
  for (const NodeId& id : report.unreached) text += id.text() + ",";
  text += " " + std::string(kSteadyStart);
  for (const NodeId& id : report.steady) text += id.text() + ",";
  return text;
}

// The names reach the server log and INFO.
bool read_fingerprints(Bytes text, std::map<std::string, uint64_t>* fingerprints) {
  while (!text.empty()) {
    const Bytes name = take_until(text, '=');
    const std::optional<uint64_t> checksum = parse_uint(take_until(text, ','));
    if (!checksum || name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != Bytes::npos)
      return false;
    fingerprints->emplace(name, *checksum);
  }
  return true;
}

// A host reaches nodes.conf, the server log and clients. An IPv6 address has no brackets here.
bool read_entries(Bytes text, std::map<NodeId, Seed>* entries) {
  while (!text.empty()) {
    const Bytes id = take_until(text, '=');
    const Bytes place = take_until(text, '@');
    const Bytes host = place.substr(0, place.rfind(':'));
    const uint64_t port =
        parse_uint(place.substr(std::min(place.size(), host.size() + 1))).value_or(0);
    const uint64_t bus_port = parse_uint(take_until(text, ',')).value_or(0);
    if (!is_node_id(id) || host.empty() || !is_host_text(host) || port == 0 || bus_port == 0 ||
        std::max(port, bus_port) > UINT16_MAX)
      return false;
    (*entries)[NodeId(id)] = {std::string(host), static_cast<uint16_t>(port),
                              static_cast<uint16_t>(bus_port)};
  }
  return true;
}

// Returns the rest of the word that has this start. It is optional, so its readers only leave out
// a malformed entry.
Bytes list_after(Bytes start, Bytes words) {
  while (!words.empty() && !words.starts_with(start)) take_until(words, ' ');
  return words.empty() ? words : take_until(words, ' ').substr(start.size());
}

// If the word is missing or malformed, nothing is announced.
AnnouncedAddress read_announcement(Bytes words) {
  Bytes fields = list_after(kAnnouncementStart, words);
  const bool is_hidden = take_until(fields, ',') == "1";
  const uint64_t port = parse_uint(take_until(fields, ',')).value_or(UINT64_MAX);
  const uint64_t tls_port = parse_uint(take_until(fields, ',')).value_or(UINT64_MAX);
  if (port > UINT16_MAX || tls_port > UINT16_MAX || !is_host_text(fields)) return {};
  return {.host = std::string(fields),
          .port = static_cast<uint16_t>(port),
          .tls_port = static_cast<uint16_t>(tls_port),
          .is_hidden = is_hidden};
}

NodeIds read_ids_after(Bytes start, Bytes words) {
  NodeIds ids;
  for (Bytes list = list_after(start, words); !list.empty();)
    if (const Bytes id = take_until(list, ','); is_node_id(id)) add_once(ids, NodeId(id));
  return ids;
}

std::map<NodeId, int64_t> read_missed_ports(Bytes words) {
  std::map<NodeId, int64_t> missed;
  for (Bytes list = list_after(kMissedStart, words); !list.empty();) {
    const Bytes id = take_until(list, '=');
    const uint64_t ms = parse_uint(take_until(list, ',')).value_or(UINT64_MAX);
    if (is_node_id(id) && ms <= INT64_MAX) missed[NodeId(id)] = static_cast<int64_t>(ms);
  }
  return missed;
}

std::optional<PeerReport> read_report(Bytes text) {
  const auto word = [&] { return take_until(text, ' '); };
  bool is_valid = true;
  const auto number = [&](uint64_t most) {
    const std::optional<uint64_t> value = parse_uint(word());
    is_valid &= value && *value <= most;
    return value.value_or(0);
  };

  std::optional<MembershipRecord> membership = read_membership(word());
  if (!membership) return std::nullopt;
  PeerReport report = {.membership = std::move(*membership), .peers = std::string(word())};
  const uint64_t flags = number(UINT64_MAX);
  for (size_t i = 0; i < std::size(kReportFlags); i++)
    report.*kReportFlags[i] = (flags >> i & 1) != 0;
  report.promise = number(UINT64_MAX);
  report.history = word();
  report.offset = number(UINT64_MAX);
  report.sentinel_port = static_cast<uint16_t>(number(UINT16_MAX));
  report.master_port = static_cast<uint16_t>(number(UINT16_MAX));
  report.token = word();
  if (!is_valid || !is_node_id(report.token) || !read_fingerprints(word(), &report.fingerprints) ||
      !read_entries(word(), &report.entries))
    return std::nullopt;
  report.announced = read_announcement(text);
  report.missed_ports = read_missed_ports(text);
  report.unreached = read_ids_after(kUnreachedStart, text);
  report.steady = read_ids_after(kSteadyStart, text);
  return report;
}

}  // namespace

std::string entry_text(const Seed& entry) {
  return formatted("{}:{}@{}", entry.host, entry.port, entry.bus_port);
}

std::string write_peer_message(const PeerMessage& message) {
  const std::string text =
      message.kind == PeerMessage::Kind::kReport ? write_report(message.report) : "";
  std::string data(kPeerModule);
  put_number(data, text.size(), 4);
  put_number(data, static_cast<uint8_t>(message.kind), 1);
  return data + text;
}

bool is_peer_message(Bytes data) { return data.starts_with(kPeerModule); }

std::optional<PeerMessage> read_peer_message(Bytes data) {
  if (data.size() < kModuleHeadBytes || data.size() > kPeerMessageBytesMax ||
      !is_peer_message(data))
    return std::nullopt;
  data.remove_prefix(kModuleHeadBytes - 1);
  const auto kind = static_cast<PeerMessage::Kind>(take_number(data, 1));
  if (kind > PeerMessage::Kind::kTakeOver) return std::nullopt;
  if (kind != PeerMessage::Kind::kReport) return PeerMessage{kind};
  std::optional<PeerReport> report = read_report(data);
  if (!report) return std::nullopt;
  return PeerMessage{kind, std::move(*report)};
}

}  // namespace cobnut::cluster
