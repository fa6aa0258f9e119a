// A note is refused, or it is the same after it was written and read again.

#include "cluster/backups/backup_message.h"
#include "cluster/testing/test_fuzzing.h"

namespace cobnut::cluster {
namespace {

void read_twice(Bytes data) {
  const std::optional<Note> note = read_note(data);
  if (!note) return;
  ASSERT(note->kind <= Note::Kind::kStored && note->role <= Note::Role::kDeposed);
  ASSERT(is_node_id(note->group.bytes()));
  ASSERT(read_note(write_note(*note)) == note);
}

void fuzz(Bytes input) {
  read_twice(input);
  FuzzChoices choices(input);
  const auto number = [&] { return uint64_t{choices.below(65536)} << choices.below(49); };
  const Note note = {.kind = static_cast<Note::Kind>(choices.below(7)),
                     .group = NodeId(choices.id()),
                     .epoch = number(),
                     .promise = number(),
                     .holding = {{number(), number()}, number(), choices.flip()},
                     .role = static_cast<Note::Role>(choices.below(4)),
                     .is_granted = choices.flip(),
                     .is_heard = choices.flip(),
                     .has_backups = choices.flip(),
                     .wants_out = choices.flip()};
  std::string data = write_note(note);
  ASSERT(read_note(data) == note);
  ASSERT(read_note(data + std::string(input)) == note);  // a later version may add fields
  ASSERT(!read_note(data.substr(0, choices.below(data.size()))));
  for (int edits = 1 + choices.below(3); edits > 0; edits--) choices.damage(data);
  read_twice(data);
}

}  // namespace
}  // namespace cobnut::cluster

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cobnut::cluster::fuzz({reinterpret_cast<const char*>(data), size});
  return 0;
}
