// Turns the views of a failover group into the messages that a Sentinel publishes. It compares each
// view with what it has announced so far, so the caller may skip views. Owner: the port's thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sentinel/instances.h"
#include "sentinel/settings.h"
#include "server_state/failover_group.h"

namespace cobnut::sentinel {

struct Event {
  const char* channel;
  std::string plain_text, tls_text;  // They differ in their ports.
};

class EventSource {
 public:
  std::vector<Event> follow(const GroupView& view, const Settings& settings);

 private:
  void follow_master(const GroupView& view, const Settings& settings, std::vector<Event>& events);
  void follow_others(std::vector<Instance> now, std::vector<Instance>& known,
                     const Settings& settings, std::vector<Event>& events) const;
  Event event_about(const char* channel, const Instance& instance, const Settings& settings) const;

  std::optional<Instance> master_;  // The last one stays here while the group has none.
  std::vector<Instance> replicas_, sentinels_;
};

}  // namespace cobnut::sentinel
