// With an inquiry, one master asks another which slots its replica set holds. The answer is called
// a statement. Both travel in MODULE messages, which are sent only to nodes that keep a SlotRecord.
// The functions have no state, so any thread may call them.
//
//   u64  "COBNUT\0\2", the module      u32  bytes after the kind      u8  0: inquiry, 1: statement
//   u64  number      u64  gained-ms      a slot map: held      a slot map: given
//
// An inquiry ends after its number. Numbers are big endian. A reader ignores any further bytes.
#pragma once

#include <optional>
#include <string>

#include "cluster/slot_sets.h"

namespace cobnut::cluster {

// A master's answer about the slots of its replica set. The master makes it only after its backups
// have confirmed that it still leads.
struct Statement {
  int64_t gained_ms = 0;  // Unix time at which the replica set last got a slot; 0 without backups
  SlotSet held, given;
  bool operator==(const Statement&) const = default;
};

struct Inquiry {
  uint64_t number = 0;                 // The answer repeats the number of its inquiry.
  std::optional<Statement> statement;  // nullopt in a message that asks for a statement
  bool operator==(const Inquiry&) const = default;
};

std::string write_inquiry(const Inquiry& inquiry);
// Returns nullopt if the message belongs to another module, or is malformed.
std::optional<Inquiry> read_inquiry(Bytes data);

}  // namespace cobnut::cluster
