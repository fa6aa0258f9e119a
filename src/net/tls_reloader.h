// Makes the TLS contexts of the process from the options, and again when CONFIG SET names one of
// them or when their files have changed. A context that cannot be made leaves the old one in force.
// Any thread.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "base/mutex.h"
#include "config/options.h"
#include "io/current_tls.h"
#include "io/tls.h"

namespace cobnut {

class TlsReloader {
 public:
  explicit TlsReloader(CurrentTls& in_force) : in_force_(in_force) {}

  // At the start, and for each CONFIG SET. After an error everything is as before.
  Status follow(const Options& options);
  void undo();  // the last follow(), which has succeeded
  void tick();  // the main thread: tls-reload-seconds

 private:
  using Stamps = std::vector<std::array<int64_t, 4>>;  // one per file; it changes with the file
  struct State {
    uint64_t version = UINT64_MAX;  // Options::tls_version
    TlsSettings settings;
    bool for_clients = false, for_replication = false, for_cluster = false;
    int64_t reload_ms = 0;  // 0: never
    Stamps stamps;
    TlsContexts contexts;
  };

  static Stamps stamps_of(const TlsSettings& settings);
  static Status load(State& state);

  CurrentTls& in_force_;
  Mutex mutex_;
  State state_ GUARDED_BY(mutex_);
  State before_ GUARDED_BY(mutex_);
  Stamps refused_ GUARDED_BY(mutex_);  // the log has told that these files are of no use
  int64_t looked_ms_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut
