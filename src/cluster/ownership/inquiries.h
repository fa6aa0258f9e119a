// A claim on the bus may be stale, so a master gives up recorded slots only for a statement. This
// class asks other masters for theirs, and makes those of this master. The bus thread.
//
// A master makes a statement only after a write that followed the inquiry is acknowledged. So the
// statement is newer than the inquiry, and no successor of that master can know better.
#pragma once

#include <map>

#include "cluster/ownership/inquiry.h"
#include "cluster/state/context.h"

namespace cobnut::cluster {

// Whether this node is a master that may answer writes, as far as it knows.
bool leads(const BusContext& bus);
// Returns the number of the write that is_proved() waits for.
uint64_t ask_for_proof(BusContext& bus);
// Whether that write is acknowledged, so this master still led when it asked for the proof.
bool is_proved(const BusContext& bus, uint64_t write);

class Inquiries {
 public:
  void take(BusContext& bus, Node& sender, const Inquiry& inquiry);
  // In each step of a master, before and after it writes its record.
  void ask(BusContext& bus);
  void answer(BusContext& bus);

 private:
  struct Sent {
    uint64_t number = 0;
    uint64_t record_version = 0;  // a statement is void if the record has changed since
    int64_t began_ms = 0, sent_ms = kNever;
  };

  void pursue(BusContext& bus, const Node& master, Sent sent, int64_t delay_ms);
  void take_statement(BusContext& bus, Node& sender, const Statement& statement) const;

  // Both have at most one entry for each node in the table.
  std::map<NodeId, Sent> sent_;
  std::map<NodeId, uint64_t> received_;  // the numbers of inquiries that wait for a statement
};

}  // namespace cobnut::cluster
