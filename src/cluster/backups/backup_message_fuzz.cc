// Checks that a message is either refused, or unchanged after it is written and read again.

#include "cluster/backups/backup_message.h"
#include "cluster/testing/test_fuzzing.h"

namespace cobnut::cluster {
namespace {

void read_twice(Bytes data) {
  const std::optional<BackupMessage> message = read_backup_message(data);
  if (!message) return;
  ASSERT(message->kind <= BackupMessage::Kind::kStored &&
         message->role <= BackupMessage::Role::kDeposed);
  ASSERT(is_node_id(message->replica_set.bytes()));
  ASSERT(read_backup_message(write_backup_message(*message)) == message);
}

void fuzz(Bytes input) {
  read_twice(input);
  FuzzChoices choices(input);
  const auto number = [&] { return uint64_t{choices.below(65536)} << choices.below(49); };
  const BackupMessage message = {.kind = static_cast<BackupMessage::Kind>(choices.below(7)),
                                 .replica_set = NodeId(choices.id()),
                                 .epoch = number(),
                                 .promise = number(),
                                 .data_version = {{number(), number()}, number(), choices.flip()},
                                 .role = static_cast<BackupMessage::Role>(choices.below(4)),
                                 .is_granted = choices.flip(),
                                 .is_heard = choices.flip(),
                                 .has_backups = choices.flip(),
                                 .wants_out = choices.flip(),
                                 .loads = choices.flip(),
                                 .has_resigned = choices.flip(),
                                 .is_relay = choices.flip(),
                                 .fitness = static_cast<Fitness>(choices.below(9)),
                                 .priority = static_cast<uint32_t>(number()),
                                 .resigned_term = number()};
  std::string data = write_backup_message(message);
  ASSERT(read_backup_message(data) == message);
  ASSERT(read_backup_message(data + std::string(input)) ==
         message);  // a later version may add fields
  ASSERT(!read_backup_message(data.substr(0, choices.below(data.size()))));
  for (int edits = 1 + choices.below(3); edits > 0; edits--) choices.damage(data);
  read_twice(data);
}

}  // namespace
}  // namespace cobnut::cluster

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cobnut::cluster::fuzz({reinterpret_cast<const char*>(data), size});
  return 0;
}
