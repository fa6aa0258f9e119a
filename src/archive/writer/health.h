// The errors and counters of the archive's threads, for INFO and the server log (L9). Any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string>

#include "base/mutex.h"

namespace cobnut::archive {

class Health {
 public:
  // Each source has one error at a time, and the first that has one is shown.
  enum Source : uint8_t { kTransfer, kHistory, kPruning, kSources };

  void fail(Source source, const std::string& error);  // It logs a lasting one once a minute.
  void recover(Source source);
  std::string error() const;

  std::atomic<uint64_t> sent_bytes{0}, bases{0}, errors{0}, gaps{0}, compression_us{0};

 private:
  struct Failure {
    std::string error;
    int64_t logs_from_ms = 0;  // monotonic
  };

  mutable Mutex mutex_;
  std::array<Failure, kSources> failures_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::archive
