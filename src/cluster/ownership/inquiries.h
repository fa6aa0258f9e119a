// A claim on the bus may be stale. So a master gives up a slot in its SlotRecord only when the new
// owner confirms it in a statement. Inquiries asks other masters for their statements, and makes
// those of this master. Only the bus thread uses it.
//
// A master makes a statement only after a write that followed the inquiry is acknowledged. So the
// statement is newer than the inquiry, and no successor of that master can know better.
//
// With an inquiry, one master asks another which slots its replica set holds. Inquiries and
// statements travel in MODULE messages, which are sent only to nodes that keep a SlotRecord.
//
//   u64  "COBNUT\0\2", the module      u32  bytes after the kind      u8  0: inquiry, 1: statement
//   u64  number      u64  gained-ms      a slot map: held      a slot map: given
//
// An inquiry ends after its number. Numbers are big endian. A reader ignores any further bytes.
#pragma once

#include <map>

#include "cluster/state/context.h"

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

// Returns whether this node is a master that may acknowledge writes, as far as it knows.
bool leads(const BusContext& bus);
// Asks for a write of the SlotRecord whose acknowledgement proves that this master still leads.
// Returns the number of that write, for is_proved().
uint64_t ask_for_proof(BusContext& bus);
// Returns whether that write is acknowledged. If so, this master still led when it asked for the
// proof.
bool is_proved(const BusContext& bus, uint64_t write);

class Inquiries {
 public:
  void take(BusContext& bus, Node& sender, const Inquiry& inquiry);
  // A master calls ask() before it writes its record, and answer() afterwards, in each step.
  void ask(BusContext& bus);
  void answer(BusContext& bus);

 private:
  struct Sent {
    uint64_t number = 0;
    uint64_t record_version = 0;  // The statement is ignored if the record has changed since.
    int64_t began_ms = 0, sent_ms = kNever;
  };

  void pursue(BusContext& bus, const Node& master, Sent sent, int64_t delay_ms);
  void take_statement(BusContext& bus, Node& sender, const Statement& statement) const;

  // Both maps have at most one entry for each node in the table.
  std::map<NodeId, Sent> sent_;
  std::map<NodeId, uint64_t> received_;  // the numbers of inquiries that wait for a statement
};

}  // namespace cobnut::cluster
