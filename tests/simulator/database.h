// The database behind the stored keys. It keeps the history of each row, and has the sessions by
// which writers fence each other.
//
// The requests of one session keep their order. They may arrive long after their sender has given
// up, or has died.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "tests/simulator/data.h"

namespace cobnut::cluster {

class Network;

class SimulatedDatabase {
 public:
  struct Session {
    size_t machine;
    std::string name;  // the replica set's name
    uint64_t number;
    int64_t last_arrival_ms = 0;
    std::optional<bool> answer;  // whether its last request has succeeded
  };
  using SessionPtr = std::shared_ptr<Session>;
  enum class Verb : uint8_t {
    kFence,  // takes the name, whoever has it
    kClaim,  // takes it unless another machine has it
    kWrite,  // fails unless the session has the name
    kEnd,
  };

  explicit SimulatedDatabase(Network& network) : network_(network) {}

  SessionPtr connect(size_t machine, std::string name);
  void send(const SessionPtr& session, Verb verb, SimulatedOutbox batch = {});
  void advance();  // carries out the requests that have arrived

  bool is_reached_by(size_t machine) const;
  Value row(size_t key) const { return histories_[key].empty() ? 0 : histories_[key].back(); }
  const std::vector<Value>& history(size_t key) const { return histories_[key]; }
  uint64_t rows_written() const { return rows_written_; }
  uint64_t batches_fenced() const { return batches_fenced_; }

  // -- faults
  void cut(size_t machine, int64_t ms);    // holds back all that the machine sends
  void stall(size_t machine, int64_t ms);  // the same for its open sessions alone
  void end_sessions(size_t machine);

 private:
  struct Request {
    SessionPtr session;
    Verb verb;
    SimulatedOutbox batch;
  };
  struct Delay {
    int64_t until_ms;
    uint64_t last_session;
  };

  bool carry_out(const Request& request);

  Network& network_;
  std::multimap<int64_t, Request> requests_;  // by their arrival
  std::map<size_t, Delay> delays_;            // by machine
  std::map<std::string, SessionPtr> holders_;
  std::array<std::vector<Value>, kSimulatedKeys> histories_;
  uint64_t sessions_ = 0, rows_written_ = 0, batches_fenced_ = 0;
};

}  // namespace cobnut::cluster
