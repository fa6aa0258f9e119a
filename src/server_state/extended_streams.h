// Whether this process has had a stream with idempotent producers or released entries (I39). From
// then on the log has format 6, and a snapshot for a replica that lacks them causes a warning.
// Any thread.
#pragma once

#include <atomic>

namespace cobnut {

class ExtendedStreams {
 public:
  void note_one() {
    if (!were_made()) were_made_.store(true);
  }
  bool were_made() const { return were_made_.load(); }

 private:
  std::atomic<bool> were_made_{false};
};

}  // namespace cobnut
