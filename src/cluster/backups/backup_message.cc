#include "cluster/backups/backup_message.h"

#include "cluster/module_data.h"

namespace cobnut::cluster {
namespace {

constexpr Bytes kModuleId("COBNUT\0\1", 8);
constexpr size_t kNoteBytes = kNodeIdBytes + 5 * sizeof(uint64_t) + 2;
constexpr uint8_t kCaughtUp = 1, kGranted = 2, kHeard = 4, kHasBackups = 8, kWantsOut = 16;

}  // namespace

std::string write_note(const Note& note) {
  std::string data(kModuleId);
  put_number(data, kNoteBytes, 4);
  put_number(data, static_cast<uint8_t>(note.kind), 1);
  data += note.group.bytes();
  const Holding& holding = note.holding;
  for (const uint64_t number :
       {note.epoch, note.promise, holding.roster.epoch, holding.roster.serial, holding.offset})
    put_number(data, number, 8);
  put_number(data, static_cast<uint8_t>(note.role), 1);
  put_number(data,
             (holding.is_whole ? kCaughtUp : 0) | (note.is_granted ? kGranted : 0) |
                 (note.is_heard ? kHeard : 0) | (note.has_backups ? kHasBackups : 0) |
                 (note.wants_out ? kWantsOut : 0),
             1);
  return data;
}

std::optional<Note> read_note(Bytes data) {
  if (data.size() < kModuleHeadBytes + kNoteBytes || !data.starts_with(kModuleId))
    return std::nullopt;
  data.remove_prefix(kModuleHeadBytes - 1);
  Note note = {.kind = static_cast<Note::Kind>(take_number(data, 1)), .group = NodeId(data)};
  data.remove_prefix(kNodeIdBytes);
  Holding& holding = note.holding;
  for (uint64_t* number :
       {&note.epoch, &note.promise, &holding.roster.epoch, &holding.roster.serial, &holding.offset})
    *number = take_number(data, 8);
  note.role = static_cast<Note::Role>(take_number(data, 1));
  const uint64_t flags = take_number(data, 1);
  holding.is_whole = (flags & kCaughtUp) != 0;
  note.is_granted = (flags & kGranted) != 0;
  note.is_heard = (flags & kHeard) != 0;
  note.has_backups = (flags & kHasBackups) != 0;
  note.wants_out = (flags & kWantsOut) != 0;
  if (note.kind > Note::Kind::kStored || note.role > Note::Role::kDeposed ||
      !is_node_id(note.group.bytes()))
    return std::nullopt;
  return note;
}

}  // namespace cobnut::cluster
