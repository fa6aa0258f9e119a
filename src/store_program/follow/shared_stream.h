// Lets all subscribers with the same address share one stream. The first one starts the stream's
// thread, and the last one that leaves ends it. Each subscriber's own thread serves its socket.
#pragma once

#include <memory>
#include <vector>

#include "store_program/follow/feed.h"

namespace cobnut::store_program {

// The subscribers of a stream, as its thread sees them.
class Subscribers {
 public:
  virtual ~Subscribers() = default;

  // It is readable when a subscriber has come, pinged or left. It has POLLRDHUP when all have left.
  virtual int wake_fd() const = 0;
  // Drains wake_fd(), and returns the subscribers that have come since the last call.
  virtual std::vector<std::shared_ptr<Feed>> take_new_feeds() = 0;
};

// It runs until the stream fails, and gets the settings of the first subscriber.
Failure run_postgres_stream(const Settings& settings, Subscribers& subscribers);

}  // namespace cobnut::store_program
