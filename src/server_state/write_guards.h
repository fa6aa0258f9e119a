// The conditions that may refuse a write. The guards share one atomic word, so a write checks
// for all with one load. executor/admission/admission.cc asks them for a refusal. Any thread.
#pragma once

#include <atomic>
#include <cstdint>

namespace cobnut {

enum class WriteGuard : uint8_t {
  kSaver,        // the last save has failed
  kLog,          // the disk of the append-only log is full or has failed
  kReplication,  // this server is a read-only replica, or lacks replicas
  kBackups,      // the backups have not answered for too long
  kMaps,         // some map has a limit
  kStores,       // some map has a store
  kTier,         // values may be cold. It refuses no write, but shares the test for stores
};

class WriteGuards {
 public:
  bool any() const {
    return (word_.load(std::memory_order_relaxed) & ~bit_of(WriteGuard::kTier)) != 0;
  }
  // Whether a request may have to wait for a value.
  bool has_gates() const {
    return (word_.load() & (bit_of(WriteGuard::kStores) | bit_of(WriteGuard::kTier))) != 0;
  }
  bool has(WriteGuard guard) const { return (word_.load() & bit_of(guard)) != 0; }
  void set(WriteGuard guard, bool on) {
    on ? word_.fetch_or(bit_of(guard)) : word_.fetch_and(~bit_of(guard));
  }

 private:
  static constexpr uint32_t bit_of(WriteGuard guard) { return 1U << static_cast<int>(guard); }

  std::atomic<uint32_t> word_{0};
};

}  // namespace cobnut
