#include "cluster/bus_message.h"

#include <utility>

#include "base/assert.h"
#include "config/map_definition.h"

namespace cobnut::cluster {
namespace {

constexpr Bytes kSignature = "RCmb";
constexpr uint16_t kBusVersion = 1;
constexpr size_t kGossipBytes = 104;
constexpr size_t kAddressBytes = 46;
// Redis and Valkey leave 30 bytes of the header unused. Cobnut puts a mark, a version, flags, the
// backup count and the zone there.
constexpr size_t kReservedBytes = 30;
constexpr Bytes kOwnMark = "CBNT\1";
constexpr uint8_t kLacksData = 1, kSyncs = 2, kDisowns = 16;
// Valkey also has messages with a short header, whose types are unknown here. It sends them to a
// node that has replaced a Valkey node, until it has seen that node's new flags.
constexpr size_t kShortHeaderBytes = 16;
constexpr size_t kExtensionHeaderBytes = 8;

template <typename Number>
Number number_at(Bytes raw, size_t at) {  // big endian
  Number value = 0;
  for (size_t i = 0; i < sizeof(Number); i++)
    value = static_cast<Number>(value << 8 | static_cast<uint8_t>(raw[at + i]));
  return value;
}

Bytes text_at(Bytes raw, size_t at, size_t bytes) { return before_zero(raw.substr(at, bytes)); }

// Writes the fields of a message into a buffer whose size is known in advance.
class MessageWriter {
 public:
  explicit MessageWriter(size_t bytes) : out_(bytes, '\0') {}

  template <typename Number>
  void number(Number value) {
    for (size_t i = sizeof(Number); i-- > 0;) out_[at_++] = static_cast<char>(value >> (8 * i));
  }
  void text(Bytes text, size_t padded_bytes) {
    if (!text.empty()) text.copy(&out_[at_], padded_bytes);
    at_ += padded_bytes;
  }
  void bytes(Bytes bytes) { text(bytes, bytes.size()); }
  std::string finish() {
    ASSERT(at_ == out_.size());
    return std::move(out_);
  }

 private:
  std::string out_;
  size_t at_ = 0;
};

size_t padded_bytes(const Extension& extension) { return (extension.data.size() + 7) / 8 * 8; }

void write_header(const BusMessage& message, size_t bytes, MessageWriter& out) {
  out.bytes(kSignature);
  out.number(static_cast<uint32_t>(bytes));
  out.number(kBusVersion);
  out.number(message.port);
  out.number(static_cast<uint16_t>(message.type));
  out.number(static_cast<uint16_t>(message.gossip.size()));
  out.number(message.current_epoch);
  out.number(message.config_epoch);
  out.number(message.offset);
  out.text(message.sender, kNodeIdBytes);
  out.text(message.slots, kSlotMapBytes);
  out.text(message.master, kNodeIdBytes);
  out.text(message.ip, kAddressBytes);
  out.number(static_cast<uint16_t>(message.extensions.size()));
  out.bytes(kOwnMark);
  out.number(static_cast<uint8_t>((message.lacks_data ? kLacksData : 0) |
                                  (message.syncs ? kSyncs : 0) | (message.disowns ? kDisowns : 0) |
                                  message.scaling_flags));
  out.number(static_cast<uint8_t>(message.backup_count ? *message.backup_count + 1 : 0));
  out.number(message.zone);
  out.text({}, kReservedBytes - kOwnMark.size() - 2 - sizeof(message.zone));
  out.number(message.other_port);
  out.number(message.bus_port);
  out.number(message.flags);
  out.number(static_cast<uint8_t>(message.is_down));
  out.number(message.message_flags);
  out.number(uint16_t{0});
}

void read_own_fields(Bytes reserved, BusMessage* message) {
  message->is_cobnut = reserved.starts_with(kOwnMark);
  if (!message->is_cobnut) return;
  const auto flags = number_at<uint8_t>(reserved, kOwnMark.size());
  message->lacks_data = (flags & kLacksData) != 0;
  message->syncs = (flags & kSyncs) != 0;
  message->disowns = (flags & kDisowns) != 0;
  message->scaling_flags = flags & scaling_flag::kAll;
  const auto count = number_at<uint8_t>(reserved, kOwnMark.size() + 1);
  if (count != 0) message->backup_count = count - 1;
  message->zone = number_at<uint64_t>(reserved, kOwnMark.size() + 2);
}

ReadError read_heartbeat(Bytes raw, uint16_t gossip, uint16_t extensions, BusMessage* message) {
  size_t at = kHeaderBytes;
  if ((raw.size() - at) / kGossipBytes < gossip) return ReadError::kBroken;
  message->gossip.reserve(gossip);
  for (; gossip > 0; gossip--, at += kGossipBytes) {
    const Gossip entry = {.id = raw.substr(at, kNodeIdBytes),
                          .ping_sent_s = number_at<uint32_t>(raw, at + 40),
                          .pong_received_s = number_at<uint32_t>(raw, at + 44),
                          .ip = text_at(raw, at + 48, kAddressBytes),
                          .port = number_at<uint16_t>(raw, at + 94),
                          .bus_port = number_at<uint16_t>(raw, at + 96),
                          .flags = number_at<uint16_t>(raw, at + 98),
                          .other_port = number_at<uint16_t>(raw, at + 100)};
    if (!is_node_id(entry.id)) return ReadError::kBroken;
    message->gossip.push_back(entry);
  }
  for (; extensions > 0; extensions--) {
    if (raw.size() - at < kExtensionHeaderBytes) return ReadError::kBroken;
    const size_t bytes = number_at<uint32_t>(raw, at);
    if (bytes < kExtensionHeaderBytes || bytes % 8 != 0 || bytes > raw.size() - at)
      return ReadError::kBroken;
    message->extensions.push_back(
        {static_cast<ExtensionType>(number_at<uint16_t>(raw, at + 4)),
         raw.substr(at + kExtensionHeaderBytes, bytes - kExtensionHeaderBytes)});
    at += bytes;
  }
  return at == raw.size() ? ReadError::kNone : ReadError::kBroken;
}

// Returns whether `data` has the length that this type of message requires.
bool is_whole(MessageType type, Bytes data) {
  switch (type) {
    case MessageType::kFail:
      return is_node_id(data);
    case MessageType::kPublish:
    case MessageType::kPublishShard:
      return read_publication(data).has_value();
    case MessageType::kUpdate:
      return read_update(data).has_value();
    case MessageType::kModule:
      return data.size() >= 13 && data.size() - 13 == number_at<uint32_t>(data, 8);
    default:
      return data.empty();
  }
}

}  // namespace

bool is_node_id(Bytes id) {
  if (id.size() != kNodeIdBytes) return false;
  // The digits are random, so a branch for each of them would often be mispredicted.
  uint8_t digits = 0;
  for (const char c : id)
    digits += (static_cast<uint8_t>(c - '0') < 10) + (static_cast<uint8_t>(c - 'a') < 6);
  return digits == kNodeIdBytes;
}

std::optional<size_t> message_bytes(Bytes begin) {
  if (begin.size() < 8) return 0;
  const size_t bytes = number_at<uint32_t>(begin, 4);
  if (!begin.starts_with(kSignature) || bytes < kShortHeaderBytes) return std::nullopt;
  return bytes;
}

ReadError read_message(Bytes raw, BusMessage* message) {
  if (raw.empty() || message_bytes(raw) != raw.size()) return ReadError::kNotABus;
  *message = {.type = static_cast<MessageType>(number_at<uint16_t>(raw, 12))};
  if (number_at<uint16_t>(raw, 8) != kBusVersion || message->type > MessageType::kPublishShard)
    return ReadError::kIgnored;
  if (raw.size() < kHeaderBytes) return ReadError::kNotABus;
  message->port = number_at<uint16_t>(raw, 10);
  message->current_epoch = number_at<uint64_t>(raw, 16);
  message->config_epoch = number_at<uint64_t>(raw, 24);
  message->offset = number_at<uint64_t>(raw, 32);
  message->sender = raw.substr(40, kNodeIdBytes);
  message->slots = raw.substr(80, kSlotMapBytes);
  const Bytes rest = raw.substr(80 + kSlotMapBytes);
  message->master = text_at(rest, 0, kNodeIdBytes);
  message->ip = text_at(rest, 40, kAddressBytes);
  read_own_fields(rest.substr(88), message);
  message->other_port = number_at<uint16_t>(rest, 118);
  message->bus_port = number_at<uint16_t>(rest, 120);
  message->flags = number_at<uint16_t>(rest, 122);
  message->is_down = rest[124] != 0;
  message->message_flags = static_cast<uint8_t>(rest[125]);
  if (!is_node_id(message->sender) || !(message->master.empty() || is_node_id(message->master)))
    return ReadError::kBroken;
  if (is_heartbeat(message->type))
    return read_heartbeat(raw, number_at<uint16_t>(raw, 14), number_at<uint16_t>(rest, 86),
                          message);
  message->data = raw.substr(kHeaderBytes);
  return is_whole(message->type, message->data) ? ReadError::kNone : ReadError::kBroken;
}

std::string write_message(const BusMessage& message) {
  size_t bytes = kHeaderBytes + message.gossip.size() * kGossipBytes + message.data.size();
  for (const Extension& extension : message.extensions)
    bytes += kExtensionHeaderBytes + padded_bytes(extension);
  MessageWriter out(bytes);
  write_header(message, bytes, out);
  for (const Gossip& entry : message.gossip) {
    out.text(entry.id, kNodeIdBytes);
    out.number(entry.ping_sent_s);
    out.number(entry.pong_received_s);
    out.text(entry.ip, kAddressBytes);
    out.number(entry.port);
    out.number(entry.bus_port);
    out.number(entry.flags);
    out.number(entry.other_port);
    out.number(uint16_t{0});
  }
  for (const Extension& extension : message.extensions) {
    const size_t padded = padded_bytes(extension);
    out.number(static_cast<uint32_t>(kExtensionHeaderBytes + padded));
    out.number(static_cast<uint16_t>(extension.type));
    out.number(uint16_t{0});
    out.text(extension.data, padded);
  }
  out.bytes(message.data);
  return out.finish();
}

std::optional<SlotsOfNode> read_update(Bytes data) {
  if (data.size() != 8 + kNodeIdBytes + kSlotMapBytes) return std::nullopt;
  const SlotsOfNode update = {number_at<uint64_t>(data, 0), data.substr(8, kNodeIdBytes),
                              data.substr(8 + kNodeIdBytes)};
  if (!is_node_id(update.id)) return std::nullopt;
  return update;
}

std::string write_update(const SlotsOfNode& update) {
  MessageWriter out(8 + kNodeIdBytes + kSlotMapBytes);
  out.number(update.config_epoch);
  out.text(update.id, kNodeIdBytes);
  out.text(update.slots, kSlotMapBytes);
  return out.finish();
}

std::optional<Publication> read_publication(Bytes data) {
  if (data.size() < 8) return std::nullopt;
  const size_t channel = number_at<uint32_t>(data, 0);
  const size_t message = number_at<uint32_t>(data, 4);
  if (data.size() - 8 != channel + message) return std::nullopt;
  return Publication{data.substr(8, channel), data.substr(8 + channel)};
}

std::string write_publication(const Publication& publication) {
  MessageWriter out(8 + publication.channel.size() + publication.message.size());
  out.number(static_cast<uint32_t>(publication.channel.size()));
  out.number(static_cast<uint32_t>(publication.message.size()));
  out.bytes(publication.channel);
  out.bytes(publication.message);
  return out.finish();
}

std::optional<Forgotten> read_forgotten(Bytes data) {
  const Bytes id = data.substr(0, kNodeIdBytes);
  if (data.size() != kNodeIdBytes + 8 || !is_node_id(id)) return std::nullopt;
  return Forgotten{id, number_at<uint64_t>(data, kNodeIdBytes)};
}

std::string write_forgotten(const Forgotten& forgotten) {
  MessageWriter out(kNodeIdBytes + 8);
  out.text(forgotten.id, kNodeIdBytes);
  out.number(forgotten.seconds);
  return out.finish();
}

std::vector<FollowedMap> read_followed_maps(Bytes data) {
  std::vector<FollowedMap> maps;
  while (data.size() >= 5 && maps.size() < kMapsMax) {
    const uint64_t kind = take_number(data, 1);
    const uint64_t length = take_number(data, 4);
    if ((kind != 1 && kind != 2) || length > data.size()) break;
    maps.push_back({std::string(data.substr(0, length)), kind == 2});
    data.remove_prefix(length);
  }
  return maps;
}

std::string write_followed_maps(const std::vector<FollowedMap>& maps) {
  std::string data;
  for (const FollowedMap& map : maps) {
    put_number(data, map.is_mirrored ? 2 : 1, 1);
    put_number(data, map.name.size(), 4);
    data += map.name;
  }
  return data;
}

}  // namespace cobnut::cluster
