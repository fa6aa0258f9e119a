// The task of MAP.CLEAR and MAP.FCALL, which run one request for each key. So records, WATCH,
// blocked clients, stores and BGSAVE see nothing new.
//
// In a cluster it keeps to the slots that the node served at its start, and does not start while a
// slot is open. The first error ends it between two keys. So do a lost slot and a client that
// disconnects. Its reply then says how many keys were done. Owner: the loop of the client.
#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "executor/call.h"
#include "executor/tasks/task.h"
#include "executor/waits/request_wait.h"

namespace cobnut {

class MapTask : public Task {
 public:
  void fail(std::string error) final;

 protected:
  MapTask(Context& cx, Args args);  // REQUIRES: can_yield()

  // for_each_key() for a visit that uses call(). The visit returns false to end the scan.
  void call_for_each_key(KeyScan::Plan plan, const std::function<bool(const ScannedKey&)>& visit);
  // Runs a request that names this key, and returns its reply. Nothing: the reply was an error,
  // which fails the task; or the request waits for a store, and the key is visited again.
  std::optional<Bytes> call(const CommandSpec& spec, std::span<const Bytes> argv,
                            const ScannedKey& at, const Client& caller);
  uint64_t keys_done() const { return keys_done_; }
  bool is_admitted() override;

 private:
  void scan_slice(KeyScan& scan, const KeyScan::Visit& visit) final;
  void await_stores();
  void end_key();
  bool serves(uint32_t slot) const;
  void refuse_open_slots();
  void check_slots(const Keyspace& keyspace);

  std::bitset<kSlots> slots_at_start_;
  const ShardSet* slice_shards_ = nullptr;
  Output call_reply_;
  RequestWait request_wait_;
  bool waits_for_store_ = false;
  uint64_t keys_done_ = 0;
  Awaits awaits_ = kAwaitsNothing;
};

}  // namespace cobnut
