// What src/store does in one simulated process: it takes the stored keys over, fences, sends the
// outbox, and loads rows. src/store/README.md has the rules.
#pragma once

#include <functional>
#include <optional>

#include "cluster/bus_step.h"
#include "tests/simulator/database.h"

namespace cobnut::cluster {

class SimulatedCopy;
struct Machine;

class SimulatedWriter {
 public:
  SimulatedWriter(Network& network, size_t machine);

  void step();  // every few milliseconds, while the process runs
  void change_role();
  void end_session();

  // -- for requests
  // From memory, the outbox or the database. Nothing: the request would have to wait.
  std::optional<Value> value_of(size_t key, bool writes);
  // Calls `reply` when the key has no pending write-through, which may be never.
  void await_row(size_t key, std::function<void()> reply);

  // -- for migrations and operators
  bool has_fenced() const { return role_.has_fenced; }
  bool awaits_fence() const;  // as Stores::awaits_fence()
  bool holds_keys_back() const { return awaits_fence() || !role_.has_taken_over; }
  void hurry() { role_.sweeps_ms = 0; }
  SlotSet drained;                 // writes to their stored keys wait
  std::optional<size_t> in_doubt;  // MIGRATE has sent this key, and the target has not answered

 private:
  struct Ticket {
    size_t key;
    uint64_t number;
    std::function<void()> reply;
  };
  // What ends with a role.
  struct Role {
    uint64_t inherited = 0;  // entries up to this number are a predecessor's
    bool is_first = false;   // this is the first role of its process
    bool has_taken_over = false, has_fenced = false;
    bool forces = true;                   // its next session fences, and does not only claim
    int64_t refused_until_ms = kForever;  // the end of the lease under which it was first refused
    int64_t sweeps_ms = 0, retries_ms = 0;
    SimulatedOutbox batch;
    StreamPosition batch_needs = 0;
    SimulatedOutbox stored;  // to be removed from the outbox
    std::vector<Ticket> tickets;
  };

  Machine& self() const;
  SimulatedCopy& copy() const;
  bool keeps(Safeguard safeguard) const;
  bool leads() const;
  bool is_unanswered(size_t key, const SimulatedEntry& entry) const;
  void take_over();
  void drop_unanswered();
  void ask(SimulatedDatabase::Verb verb);
  void take_answer();
  void fail();
  void collect();
  void remove_stored();

  Network& network_;
  const size_t machine_;
  Role role_;
  SimulatedDatabase::SessionPtr session_;
  std::optional<SimulatedDatabase::Verb> asked_;
  int64_t gives_up_ms_ = 0;
};

}  // namespace cobnut::cluster
