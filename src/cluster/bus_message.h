// Parses and serializes the messages of the cluster bus of Redis and Valkey. README.md describes
// the wire format. The functions have no state, so any thread may call them.
//
// A parsed message owns no memory for its strings: they point into the bytes that it was read from.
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
#include "server_state/cluster_view.h"

namespace cobnut::cluster {

// A node table has at most this many nodes. A heartbeat counts its gossip entries in 16 bits.
constexpr size_t kNodesMax = 10'000;
constexpr size_t kNodeIdBytes = 40;
constexpr size_t kSlotMapBytes = kSlots / 8;
constexpr size_t kHeaderBytes = 208 + kSlotMapBytes;

// A slot map is a set of slots as messages carry it: kSlotMapBytes bytes, with one bit per slot.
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
constexpr uint8_t kForced = 2;  // the voter shall vote although the master is alive
constexpr uint8_t kExtensions = 4;
}  // namespace message_flag

// A Cobnut node reports its part in automatic scaling (state/scaling.h) with these flags.
namespace scaling_flag {
// The sender takes part in the automatic rebalancing of slots.
constexpr uint8_t kBalances = 4;
constexpr uint8_t kBacked = 8;     // The sender is a master that has all its synchronous replicas.
constexpr uint8_t kMigrates = 32;  // Slots are migrating from or to the sender.
constexpr uint8_t kLeaves = 64;
constexpr uint8_t kHasLeft = 128;  // The sender has left the cluster, so the others forget it.
constexpr uint8_t kAll = kBalances | kBacked | kMigrates | kLeaves | kHasLeft;
}  // namespace scaling_flag

// Type 4 is never sent or read, because Redis 8 uses it for a secret and Valkey for an address.
enum class ExtensionType : uint16_t {
  kHostname = 0,           // a zero-terminated string
  kNodeName = 1,           // a zero-terminated string
  kForgotten = 2,          // the fields of struct Forgotten
  kReplicaSetId = 3,       // 40 hex digits
  kFollowedMaps = 0x4342,  // Only Cobnut nodes get it. See read_followed_maps().
};

struct Extension {
  ExtensionType type;
  Bytes data;  // on the wire, zeros pad it to a multiple of 8
};

// One entry of a heartbeat's gossip, which tells what the sender knows about a third node.
struct Gossip {
  Bytes id;
  uint32_t ping_sent_s = 0;      // Unix time of the unanswered ping, or 0 if there is none
  uint32_t pong_received_s = 0;  // Unix time
  Bytes ip;
  uint16_t port = 0, bus_port = 0;
  uint16_t flags = 0;
  uint16_t other_port = 0;  // a node with TLS has two ports for clients
};

struct BusMessage {
  MessageType type = MessageType::kPing;
  Bytes sender;
  Bytes master;  // the id of the sender's master, or empty if the sender is a master
  Bytes ip;      // the sender's announced IP; if it is empty, the receiver uses the socket's
  uint16_t port = 0, bus_port = 0, other_port = 0;
  uint64_t current_epoch = 0;
  uint64_t config_epoch = 0;  // The epoch of the claim to `slots`. A replica sends its master's.
  uint64_t offset = 0;        // the sender's replication offset
  Bytes slots;                // The sender's slots as a slot map. A replica sends its master's.
  uint16_t flags = 0;         // the bits of node_flag that describe the sender
  uint8_t message_flags = 0;
  bool is_down = false;  // The sender considers the cluster down.
  // The sender is a Cobnut node. write_message() always marks this, in bytes that Redis and Valkey
  // ignore. Only Cobnut nodes send the six fields after this one.
  bool is_cobnut = false;
  // The sender is a replica without keys, or a master that started without keys.
  bool lacks_data = false;
  bool syncs = false;  // The sender is receiving or loading a snapshot.
  // The sender of this PONG has forgotten the master that has asked, or knows its successor.
  bool disowns = false;
  uint8_t scaling_flags = 0;
  // The sender's backup-count, at most 254.
  std::optional<uint8_t> backup_count;
  uint64_t zone = 0;  // the checksum of the sender's availability-zone, or 0 if it has none

  std::vector<Gossip> gossip;         // only in heartbeats (PING, PONG and MEET)
  std::vector<Extension> extensions;  // only in heartbeats
  Bytes data;                         // the body of every other type of message
};

enum class ReadError : uint8_t {
  kNone,
  kNotABus,  // close the link, because the next message cannot be found
  kIgnored,  // it has another version or an unknown type: skip it
  kBroken,   // its lengths or ids are wrong: skip it, and log that
};

// Returns the length of the message at the start of `begin`. Returns 0 if more bytes are needed to
// tell, and nullopt if these bytes do not begin a bus message.
std::optional<size_t> message_bytes(Bytes begin);
// Parses `raw`, which must be one whole message. If the result is kNone, all node ids are valid and
// `data` has the right length for the type.
ReadError read_message(Bytes raw, BusMessage* message);
std::string write_message(const BusMessage& message);

// The body of an UPDATE message, which tells the receiver the slots and the epoch of one node.
struct SlotsOfNode {
  uint64_t config_epoch;
  Bytes id;
  Bytes slots;
};
std::optional<SlotsOfNode> read_update(Bytes data);
std::string write_update(const SlotsOfNode& update);

// The body of a PUBLISH or PUBLISHSHARD message.
struct Publication {
  Bytes channel;
  Bytes message;
};
std::optional<Publication> read_publication(Bytes data);
std::string write_publication(const Publication& publication);

// The body of the extension kForgotten. Gossip must not add the node `id` again for `seconds`.
struct Forgotten {
  Bytes id;
  uint64_t seconds;
};
std::optional<Forgotten> read_forgotten(Bytes data);
std::string write_forgotten(const Forgotten& forgotten);

// The body of the extension kFollowedMaps has for each map a u8 (1: follow, 2: mirror), a u32
// length and the name. The list ends at the first entry that is not of this form.
std::vector<FollowedMap> read_followed_maps(Bytes data);
std::string write_followed_maps(const std::vector<FollowedMap>& maps);

// Returns whether `id` consists of 40 lowercase hex digits. Redis 7.0 aborts on any other id.
bool is_node_id(Bytes id);
inline Bytes before_zero(Bytes padded) { return padded.substr(0, padded.find('\0')); }

// Cobnut nodes send each other their own messages inside MODULE messages. These begin with a head
// of this size. put_number() and take_number() write and read their big-endian numbers.
constexpr size_t kModuleHeadBytes = 13;  // u64 module, u32 bytes after the kind, u8 kind

inline void put_number(std::string& to, uint64_t number, size_t bytes) {
  while (bytes-- > 0) to += static_cast<char>(number >> (8 * bytes));
}

// Removes a number from the front of `from`, and returns it.
// REQUIRES: `from` has at least `bytes` bytes.
inline uint64_t take_number(Bytes& from, size_t bytes) {
  uint64_t number = 0;
  for (const char byte : from.substr(0, bytes)) number = number << 8 | static_cast<uint8_t>(byte);
  from.remove_prefix(bytes);
  return number;
}

}  // namespace cobnut::cluster
