#include "cluster/nodes_text.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "cluster/backups/rule.h"
#include "cluster/bus_message.h"
#include "cluster/failover/membership_record.h"

namespace cobnut::cluster {
namespace {

using Words = std::vector<Bytes>;

constexpr size_t kHostNameBytesMax = 256;
constexpr size_t kQuotedBytesMax = 80;
constexpr size_t kWordsBeforeSlots = 8;
constexpr int kBusPortDistance = 10000;
constexpr Bytes kMigrates = "->-", kImports = "-<-";

constexpr std::pair<uint16_t, Bytes> kFlagNames[] = {{node_flag::kMyself, "myself"},
                                                     {node_flag::kMaster, "master"},
                                                     {node_flag::kReplica, "slave"},
                                                     {node_flag::kSuspected, "fail?"},
                                                     {node_flag::kFailed, "fail"},
                                                     {node_flag::kHandshake, "handshake"},
                                                     {node_flag::kNoAddress, "noaddr"},
                                                     {node_flag::kNoFailover, "nofailover"},
                                                     // Only the parser uses the entries below.
                                                     {node_flag::kMaster, "primary"},
                                                     {node_flag::kReplica, "replica"},
                                                     {0, "noflags"}};

std::string flags_text(uint16_t flags) {
  std::string text;
  for (const auto& [flag, name] : kFlagNames) {
    if ((flags & flag) != 0) text.append(text.empty() ? "" : ",").append(name);
    flags &= ~flag;
  }
  return text.empty() ? "noflags" : text;
}

// Returns the line for one node. `extras` is inserted after the address.
std::string line_of(const ClusterView& view, const NodeView& node, uint16_t port,
                    const std::string& extras) {
  std::string line = formatted("{} {}:{}@{}{}", node.id, node.ip, port, node.bus_port, extras);
  line += " " + flags_text(node.flags) + " " + (node.master_id.empty() ? "-" : node.master_id);
  line += formatted(" {} {}", node.ping_sent_ms, node.pong_received_ms);
  line += formatted(" {}{}", node.config_epoch, node.is_connected ? " connected" : " disconnected");
  for (const SlotRange& range : node.slots) {
    line += " " + to_text(range.first);
    if (range.last != range.first) line += "-" + to_text(range.last);
  }
  if (!node.has(node_flag::kMyself)) return line;
  for (const OpenSlot& open : view.open_slots)
    line += formatted(" [{}{}{}]", open.slot, open.is_importing ? kImports : kMigrates,
                      view.nodes[open.node].id);
  return line;
}

template <typename Number>
bool read_number(Bytes text, uint64_t max, Number* number) {
  const std::optional<uint64_t> value = parse_uint(text);
  *number = static_cast<Number>(value.value_or(0));
  return value && *value <= max;
}

Error is_no(Bytes word, const char* what) {
  return {"'" + printable(word, kQuotedBytesMax) + "' is not a valid " + what};
}

// Parses "ip:port[@bus port][,hostname[,name=value]...]".
bool read_address(Bytes text, NodeView* node) {
  Bytes ports = take_until(text, ',');
  const size_t colon = ports.rfind(':');
  if (colon == Bytes::npos) return false;
  node->ip = ports.substr(0, colon);
  ports.remove_prefix(colon + 1);
  if (!read_number(take_until(ports, '@'), UINT16_MAX, &node->port)) return false;
  node->bus_port = node->port + kBusPortDistance;
  if (!ports.empty() && !read_number(ports, UINT16_MAX, &node->bus_port)) return false;
  node->hostname = take_until(text, ',');
  while (!text.empty()) {
    Bytes value = take_until(text, ',');
    const Bytes name = take_until(value, '=');
    if (name == "tls-port" && !read_number(value, UINT16_MAX, &node->tls_port)) return false;
    if (name == "shard-id") node->replica_set_id = value;
    if (name == "nodename" && is_name_text(value)) node->name = value;
  }
  return is_host_text(node->ip) && is_host_text(node->hostname) &&
         (node->replica_set_id.empty() || is_node_id(node->replica_set_id));
}

bool read_flags(Bytes text, NodeView* node) {
  while (!text.empty()) {
    const Bytes name = take_until(text, ',');
    const auto* known = std::ranges::find(kFlagNames, name, &std::pair<uint16_t, Bytes>::second);
    if (known == std::end(kFlagNames)) return false;
    node->flags |= known->first;
  }
  return !node->has(node_flag::kMaster) || !node->has(node_flag::kReplica);
}

// Parses "id of the replica set,promised epoch,trust".
bool read_copy(Bytes text, SavedCopy* copy) {
  copy->replica_set_id = take_until(text, ',');
  return is_node_id(copy->replica_set_id) &&
         read_number(take_until(text, ','), UINT64_MAX, &copy->promise) &&
         read_number(text, static_cast<uint64_t>(Trust::kAll), &copy->trust);
}

// Parses "id of the replica set,promised epoch,roster's epoch,roster's serial,has backups".
bool read_witness(Bytes text, SavedWitness* witness) {
  witness->replica_set_id = take_until(text, ',');
  return is_node_id(witness->replica_set_id) &&
         read_number(take_until(text, ','), UINT64_MAX, &witness->promise) &&
         read_number(take_until(text, ','), UINT64_MAX, &witness->roster_epoch) &&
         read_number(take_until(text, ','), UINT64_MAX, &witness->roster_serial) &&
         read_number(text, 1, &witness->has_backups);
}

std::string backup_variables(const ClusterView& view) {
  std::string text;
  if (!view.copy.replica_set_id.empty())
    text = formatted(" copy {},{},{}", view.copy.replica_set_id, view.copy.promise,
                     uint64_t{view.copy.trust});
  for (const SavedWitness& each : view.witnessed) {
    text += formatted(" witness {},{},{},{},{}", each.replica_set_id, each.promise,
                      each.roster_epoch, each.roster_serial, uint64_t{each.has_backups});
  }
  return text;
}

class ConfReader {
 public:
  Status read_line(const Words& words) {
    if (words.empty()) return Ok{};
    return words[0] == "vars" ? read_variables(words) : read_node(words);
  }

  Result<ClusterView> finish() {
    const NodeView& myself = view_.myself();
    if (myself.id.empty()) return Error{"no line has the flag myself"};
    if (!myself.has(node_flag::kMaster) && !indexes_.contains(myself.master_id))
      return Error{"this node is not a master, and no line describes its master"};
    for (const auto& [slot, move] : moves_) {
      const auto other = indexes_.find(move.substr(kImports.size()));
      if (other == indexes_.end())
        return Error{
            formatted("slot {} is migrating to or from a node that no line describes", slot)};
      view_.open_slots.push_back({slot, move.starts_with(kImports), other->second});
    }
    return std::move(view_);
  }

 private:
  Status read_variables(const Words& words) {
    if (words.size() % 2 == 0) return Error{"a variable has no value"};
    for (size_t i = 1; i < words.size(); i += 2) {
      if (words[i] == "copy" && !read_copy(words[i + 1], &view_.copy))
        return is_no(words[i + 1], "replication state");
      if (words[i] == "witness" && !read_witness(words[i + 1], &view_.witnessed.emplace_back()))
        return is_no(words[i + 1], "witness state");
      if (words[i] == "failover") {
        view_.failover = words[i + 1];
        if (!read_membership(view_.failover))
          return is_no(words[i + 1], "state of a failover group");
      }
      if (words[i] != "currentEpoch" && words[i] != "lastVoteEpoch") continue;
      uint64_t* epoch = words[i] == "currentEpoch" ? &view_.current_epoch : &view_.last_vote_epoch;
      if (!read_number(words[i + 1], UINT64_MAX, epoch)) return is_no(words[i + 1], "epoch");
    }
    return Ok{};
  }

  Status read_node(const Words& words) {
    if (words.size() < kWordsBeforeSlots) return Error{"a node needs at least 8 fields"};
    NodeView node = {.id = std::string(words[0])};
    if (!is_node_id(node.id)) return is_no(words[0], "node id");
    if (!read_address(words[1], &node)) return is_no(words[1], "address");
    if (!read_flags(words[2], &node)) return is_no(words[2], "list of flags");
    if (words[3] != "-" && (!is_node_id(words[3]) || words[3] == node.id))
      return is_no(words[3], "id of a master");
    if (words[3] != "-" && node.has(node_flag::kReplica)) node.master_id = words[3];
    if (!read_number(words[6], UINT64_MAX, &node.config_epoch)) return is_no(words[6], "epoch");
    if (node.has(node_flag::kHandshake)) return Ok{};

    const size_t index = node.has(node_flag::kMyself) ? 0 : view_.nodes.size();
    if (index == 0 && !view_.myself().id.empty()) return Error{"a second node has the flag myself"};
    if (index == kNodesMax) return Error{"there are too many nodes"};
    if (!indexes_.emplace(words[0], index).second) return Error{"an earlier line has the same id"};
    if (index != 0) view_.nodes.emplace_back();
    view_.nodes[index] = std::move(node);
    for (size_t i = kWordsBeforeSlots; i < words.size(); i++) {
      Status status = words[i].starts_with('[') ? read_move(words[i]) : read_range(words[i], index);
      if (!status) return status;
    }
    return Ok{};
  }

  // Parses an open slot: "[slot->-id]" if it is migrating, or "[slot-<-id]" if it is importing.
  Status read_move(Bytes word) {
    const size_t dash = std::min(word.find(kMigrates), word.find(kImports));
    uint16_t slot = 0;
    if (dash == Bytes::npos || !word.ends_with(']') ||
        !read_number(word.substr(1, dash - 1), kSlots - 1, &slot))
      return is_no(word, "migrating slot");
    moves_[slot] = word.substr(dash, word.size() - dash - 1);
    return Ok{};
  }

  Status read_range(Bytes word, uint16_t index) {
    const size_t dash = word.find('-');
    SlotRange range{};
    if (!read_number(word.substr(dash == Bytes::npos ? 0 : dash + 1), kSlots - 1, &range.last) ||
        !read_number(word.substr(0, dash), range.last, &range.first))
      return is_no(word, "range of slots");
    if (!view_.nodes[index].has(node_flag::kMaster)) return Error{"only a master can have slots"};
    for (uint32_t slot = range.first; slot <= range.last; slot++)
      if (std::exchange(view_.owners[slot], index) != ClusterView::kNobody)
        return Error{formatted("slot {} has an owner already", slot)};
    view_.nodes[index].slots.push_back(range);
    return Ok{};
  }

  ClusterView view_ = {.nodes = std::vector<NodeView>(1)};  // the first place is for this node
  std::map<Bytes, uint16_t> indexes_;                       // the index in view_.nodes, by node id
  std::map<uint16_t, Bytes> moves_;  // the arrow and the node id of each open slot
};

}  // namespace

bool is_name_text(Bytes text) {
  return text.size() <= kHostNameBytesMax && std::all_of(text.begin(), text.end(), [](char c) {
           return c > ' ' && c <= '~' && Bytes(",=\"'\\").find(c) == Bytes::npos;
         });
}

bool is_host_text(Bytes text) {
  return is_name_text(text) && text.find_first_of("@[]") == Bytes::npos;
}

std::string node_line(const ClusterView& view, const NodeView& node, bool tls) {
  return line_of(view, node, node.port_for(tls), node.hostname.empty() ? "" : "," + node.hostname);
}

std::string nodes_reply(const ClusterView& view, bool tls) {
  std::string text;
  for (const NodeView& node : view.nodes) text += node_line(view, node, tls) + "\n";
  return text;
}

std::string write_nodes_conf(const ClusterView& view) {
  std::string text;
  for (const NodeView& node : view.nodes) {
    if (node.has(node_flag::kHandshake)) continue;
    std::string extras = formatted(",{},tls-port={}", node.hostname, node.tls_port);
    if (!node.name.empty()) extras += ",nodename=" + node.name;
    if (!node.replica_set_id.empty()) extras += ",shard-id=" + node.replica_set_id;
    text += line_of(view, node, node.port, extras) + "\n";
  }
  return formatted("{}vars currentEpoch {} lastVoteEpoch {}{}{}\n", text, view.current_epoch,
                   view.last_vote_epoch, backup_variables(view),
                   view.failover.empty() ? "" : " failover " + view.failover);
}

Result<ClusterView> read_nodes_conf(Bytes text) {
  ConfReader reader;
  for (int64_t number = 1; !text.empty(); number++) {
    const Status status = reader.read_line(split_words<Bytes>(take_until(text, '\n'), " \t\r"));
    if (!status) return Error{formatted("line {}: {}", number, status.error())};
  }
  return reader.finish();
}

}  // namespace cobnut::cluster
