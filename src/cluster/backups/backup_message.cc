#include "cluster/backups/backup_message.h"

#include "cluster/bus_message.h"

namespace cobnut::cluster {
namespace {

constexpr Bytes kModuleId("COBNUT\0\1", 8);
// The size of the fields after `kind`, in the order of the layout in backup_message.h.
constexpr size_t kNoteBytes = kNodeIdBytes + 5 * sizeof(uint64_t) + 2 + (1 + 4 + 8);
constexpr uint8_t kCaughtUp = 1, kGranted = 2, kHeard = 4, kHasBackups = 8, kWantsOut = 16,
                  kLoads = 32, kResigned = 64, kRelay = 128;

}  // namespace

std::string write_backup_message(const BackupMessage& message) {
  std::string data(kModuleId);
  put_number(data, kNoteBytes, 4);
  put_number(data, static_cast<uint8_t>(message.kind), 1);
  data += message.replica_set.bytes();
  const DataVersion& data_version = message.data_version;
  for (const uint64_t number : {message.epoch, message.promise, data_version.roster.epoch,
                                data_version.roster.serial, data_version.offset})
    put_number(data, number, 8);
  put_number(data, static_cast<uint8_t>(message.role), 1);
  put_number(data,
             (data_version.is_whole ? kCaughtUp : 0) | (message.is_granted ? kGranted : 0) |
                 (message.is_heard ? kHeard : 0) | (message.has_backups ? kHasBackups : 0) |
                 (message.wants_out ? kWantsOut : 0) | (message.loads ? kLoads : 0) |
                 (message.has_resigned ? kResigned : 0) | (message.is_relay ? kRelay : 0),
             1);
  put_number(data, static_cast<uint8_t>(message.fitness), 1);
  put_number(data, message.priority, 4);
  put_number(data, message.resigned_term, 8);
  return data;
}

std::optional<BackupMessage> read_backup_message(Bytes data) {
  if (data.size() < kModuleHeadBytes + kNoteBytes || !data.starts_with(kModuleId))
    return std::nullopt;
  data.remove_prefix(kModuleHeadBytes - 1);
  BackupMessage message = {.kind = static_cast<BackupMessage::Kind>(take_number(data, 1)),
                           .replica_set = NodeId(data)};
  data.remove_prefix(kNodeIdBytes);
  DataVersion& data_version = message.data_version;
  for (uint64_t* number : {&message.epoch, &message.promise, &data_version.roster.epoch,
                           &data_version.roster.serial, &data_version.offset})
    *number = take_number(data, 8);
  message.role = static_cast<BackupMessage::Role>(take_number(data, 1));
  const uint64_t flags = take_number(data, 1);
  data_version.is_whole = (flags & kCaughtUp) != 0;
  message.is_granted = (flags & kGranted) != 0;
  message.is_heard = (flags & kHeard) != 0;
  message.has_backups = (flags & kHasBackups) != 0;
  message.wants_out = (flags & kWantsOut) != 0;
  message.loads = (flags & kLoads) != 0;
  message.has_resigned = (flags & kResigned) != 0;
  message.is_relay = (flags & kRelay) != 0;
  const auto fitness = static_cast<Fitness>(take_number(data, 1));
  message.fitness = fitness <= Fitness::kLacksDescriptors ? fitness : Fitness::kUnknown;
  message.priority = static_cast<uint32_t>(take_number(data, 4));
  message.resigned_term = take_number(data, 8);
  if (message.kind > BackupMessage::Kind::kStored || message.role > BackupMessage::Role::kDeposed ||
      !is_node_id(message.replica_set.bytes()))
    return std::nullopt;
  return message;
}

}  // namespace cobnut::cluster
