// The messages of the cluster bus of Redis and Valkey: bytes to fields and back. README.md has the
// format. Any thread, no state.
//
// A message that was read is a view: its texts point into the bytes that it was read from.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"

namespace cobnut::cluster {

constexpr size_t kNodesMax = 10'000;  // in a table; a heartbeat counts its entries in 16 bits
constexpr size_t kNodeIdBytes = 40;
constexpr size_t kSlotMapBytes = kSlots / 8;
constexpr size_t kHeaderBytes = 208 + kSlotMapBytes;

// A slot map is the form that messages have: kSlotMapBytes, with one bit a slot.
inline bool has_slot(Bytes map, uint32_t slot) { return (map[slot / 8] >> (slot % 8) & 1) != 0; }
inline void add_slot(std::string& map, uint32_t slot) {
  map[slot / 8] = static_cast<char>(map[slot / 8] | 1 << (slot % 8));
}

template <typename Visit>
void for_each_slot(Bytes map, const Visit& visit) {
  static_assert(std::endian::native == std::endian::little);
  for (uint32_t first = 0; first < kSlots; first += 64) {
    uint64_t bits = 0;
    std::memcpy(&bits, map.data() + first / 8, sizeof(bits));
    for (; bits != 0; bits &= bits - 1)
      visit(static_cast<uint16_t>(first + std::countr_zero(bits)));
  }
}

enum class MessageType : uint16_t {
  kPing = 0,
  kPong = 1,
  kMeet = 2,
  kFail = 3,
  kPublish = 4,
  kVoteRequest = 5,
  kVote = 6,
  kUpdate = 7,
  kPauseRequest = 8,  // MFSTART: a replica asks its master to stop writes, for CLUSTER FAILOVER
  kModule = 9,
  kPublishShard = 10,
};
inline bool is_heartbeat(MessageType type) { return type <= MessageType::kMeet; }

namespace message_flag {
constexpr uint8_t kPaused = 1;  // the master has stopped writes, and its offset is final
constexpr uint8_t kForced = 2;  // vote although the master lives
constexpr uint8_t kExtensions = 4;
}  // namespace message_flag

// What a node of Cobnut shows of its part in state/scaling.h.
namespace scaling_flag {
constexpr uint8_t kBalances = 4;
constexpr uint8_t kBacked = 8;     // its roster has all the backups that it wants
constexpr uint8_t kMigrates = 32;  // slots move from or to it
constexpr uint8_t kLeaves = 64;
constexpr uint8_t kHasLeft = 128;  // the others shall forget it
constexpr uint8_t kAll = kBalances | kBacked | kMigrates | kLeaves | kHasLeft;
}  // namespace scaling_flag

// Type 4 is never sent or read: it is a secret to Redis 8, and an address to Valkey.
enum class ExtensionType : uint16_t {
  kHostname = 0,      // text, ended by a zero
  kNodeName = 1,      // the same
  kForgotten = 2,     // see Forgotten
  kReplicaSetId = 3,  // 40 hex digits
};

struct Extension {
  ExtensionType type;
  Bytes data;  // on the wire, zeros pad it to a multiple of 8
};

// What the sender knows of a third node.
struct Gossip {
  Bytes id;
  uint32_t ping_sent_s = 0;      // Unix time; 0: every ping was answered
  uint32_t pong_received_s = 0;  // Unix time
  Bytes ip;
  uint16_t port = 0, bus_port = 0;
  uint16_t flags = 0;
  uint16_t other_port = 0;  // a node with TLS has two ports for clients
};

struct BusMessage {
  MessageType type = MessageType::kPing;
  Bytes sender;
  Bytes master;  // empty: the sender is a master
  Bytes ip;      // empty: the address of the socket counts
  uint16_t port = 0, bus_port = 0, other_port = 0;
  uint64_t current_epoch = 0;
  uint64_t config_epoch = 0;  // a replica sends its master's
  uint64_t offset = 0;        // in the replication stream
  Bytes slots;                // kSlotMapBytes; a replica sends its master's
  uint16_t flags = 0;         // node_flag
  uint8_t message_flags = 0;
  bool is_down = false;     // the cluster, as the sender sees it
  bool is_cobnut = false;   // write_message() always says so, in bytes that the others ignore
  bool lacks_data = false;  // only Cobnut says this
  bool syncs = false;       // the same: it receives or loads a snapshot
  uint8_t scaling_flags = 0;
  std::optional<uint8_t> backup_count;  // Cobnut says it if it keeps a SlotRecord; at most 254
  uint64_t zone = 0;                    // a checksum of Cobnut's availability-zone; 0: none

  std::vector<Gossip> gossip;         // in heartbeats
  std::vector<Extension> extensions;  // the same
  Bytes data;                         // in all other types
};

enum class ReadError : uint8_t {
  kNone,
  kNotABus,  // close the link, because the next message cannot be found
  kIgnored,  // it has another version or an unknown type: skip it
  kBroken,   // its lengths or ids are wrong: skip it, and log that
};

// The length of the message that begins here. 0: more bytes must come first. Nothing: this is no
// message.
std::optional<size_t> message_bytes(Bytes begin);
// `raw` is one whole message. Without an error, all ids are valid and `data` fits the type.
ReadError read_message(Bytes raw, BusMessage* message);
std::string write_message(const BusMessage& message);

// The data of kUpdate.
struct SlotsOfNode {
  uint64_t config_epoch;
  Bytes id;
  Bytes slots;
};
std::optional<SlotsOfNode> read_update(Bytes data);
std::string write_update(const SlotsOfNode& update);

// The data of kPublish and kPublishShard.
struct Publication {
  Bytes channel;
  Bytes message;
};
std::optional<Publication> read_publication(Bytes data);
std::string write_publication(const Publication& publication);

// The data of the extension kForgotten: gossip must not bring this node back for some time.
struct Forgotten {
  Bytes id;
  uint64_t seconds;
};
std::optional<Forgotten> read_forgotten(Bytes data);
std::string write_forgotten(const Forgotten& forgotten);

bool is_node_id(Bytes id);  // 40 of 0-9 and a-f. Redis 7.0 aborts on any other id.
inline Bytes before_zero(Bytes padded) { return padded.substr(0, padded.find('\0')); }

// The numbers in the MODULE messages that Cobnut nodes send each other. They are big endian.
constexpr size_t kModuleHeadBytes = 13;  // u64 module, u32 bytes after the kind, u8 kind

inline void put_number(std::string& to, uint64_t number, size_t bytes) {
  while (bytes-- > 0) to += static_cast<char>(number >> (8 * bytes));
}

// REQUIRES: `from` has that many bytes.
inline uint64_t take_number(Bytes& from, size_t bytes) {
  uint64_t number = 0;
  for (const char byte : from.substr(0, bytes)) number = number << 8 | static_cast<uint8_t>(byte);
  from.remove_prefix(bytes);
  return number;
}

}  // namespace cobnut::cluster
