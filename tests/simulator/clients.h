// The clients of a simulated cluster, and the operator who migrates a slot key by key. They reach
// every machine, whatever is cut between machines.
#pragma once

#include <bitset>

#include "tests/simulator/judge.h"
#include "tests/simulator/network.h"

namespace cobnut::cluster {

// Each request goes to every machine that would run it, as with clients whose slot maps are stale.
class Clients {
 public:
  explicit Clients(Network& network) : network_(network) {}

  void request(size_t key, bool writes);
  void request_at(size_t machine, size_t key, bool writes);  // only at this machine
  Judge& judge() { return judge_; }
  // The keys for which a write was acknowledged that began after the last forget_writes().
  const std::bitset<kSimulatedKeys>& written() const { return written_; }
  void forget_writes();

  std::optional<std::pair<size_t, uint16_t>> migrating;  // MIGRATE holds up this machine's slot

 private:
  struct Request {
    size_t key;
    bool writes, is_asking;
    Value acknowledged;  // when it began
    uint64_t round;
  };

  void send(size_t machine, const Request& request);
  void run(size_t machine, const Request& request);
  void redirect(size_t machine, Request request);
  void take_reply(size_t machine, const Request& request, Value shown);

  Network& network_;
  Judge judge_;
  std::bitset<kSimulatedKeys> written_;
  uint64_t round_ = 0;
};

// The replica set of a machine, and the master of a replica set with the highest epoch. Nothing:
// none lives.
std::string replica_set_of(Network& network, size_t machine);
std::optional<size_t> master_of(Network& network, const std::string& replica_set);

// The steps of `redis-cli --cluster reshard` for one slot. After an error or a timeout it begins
// again with the masters of that time, as `--cluster fix` does.
class Reshard {
 public:
  Reshard(Network& network, Clients& clients) : network_(network), clients_(clients) {}

  bool is_idle() const { return step_ == Step::kIdle; }
  void begin(size_t key, size_t source, size_t target);  // for the slot of this key
  void advance();                                        // every few milliseconds

 private:
  enum class Step : uint8_t {
    kImporting,
    kMigrating,
    kKeys,
    kNodeAtTarget,
    kNodeAtSource,
    kIdle,
    kStable,  // the source no longer has the slot, and no key has moved
  };

  std::function<void()> on_reply(Step next);
  void set_slot(size_t machine, admin_request::SetSlot::How how, size_t other, Step next);
  bool awaits_store(size_t source, size_t key);
  void migrate_key(size_t source, size_t target);

  Network& network_;
  Clients& clients_;
  Step step_ = Step::kIdle;
  size_t first_key_ = 0;
  std::string source_replica_set_, target_replica_set_;
  bool is_open_ = false;  // the source may have the slot open
  bool has_sent_key_ = false;
  // MIGRATE waits until the backups of the source have this change, and its place.
  std::optional<std::pair<uint64_t, StreamPosition>> awaited_;
  uint64_t request_ = 0;  // replies to earlier ones are ignored
  int64_t waits_until_ms_ = 0;
};

}  // namespace cobnut::cluster
