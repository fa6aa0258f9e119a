// One master asks another which slots its group holds, and gets a statement. Both are the data of a
// MODULE message, which is sent only to nodes that keep a SlotRecord. Any thread, no state.
//
//   u64  "COBNUT\0\2", the module      u32  bytes after the kind      u8  0: inquiry, 1: statement
//   u64  number      u64  gained-ms      a slot map: held      a slot map: given
//
// An inquiry ends after its number. Numbers are big endian. A reader passes over further bytes.
#pragma once

#include <optional>
#include <string>

#include "cluster/slot_sets.h"

namespace cobnut::cluster {

// What a master says of its group, after the group's backups have confirmed that it still leads.
struct Statement {
  int64_t gained_ms = 0;  // as in SlotRecord; 0: the group has no backups
  SlotSet held, given;
  bool operator==(const Statement&) const = default;
};

struct Inquiry {
  uint64_t number = 0;                 // the statement repeats it
  std::optional<Statement> statement;  // nothing: this message asks for one
  bool operator==(const Inquiry&) const = default;
};

std::string write_inquiry(const Inquiry& inquiry);
std::optional<Inquiry> read_inquiry(Bytes data);  // nothing: it is of another module, or malformed

}  // namespace cobnut::cluster
