// Brings a server into a failover group and out of it. The server founds a group with its peers,
// joins theirs, or founds one alone by FAILOVER TAKEOVER. README.md has the rules.
// Owner: the bus thread.
#pragma once

#include <string>

#include "base/result.h"
#include "cluster/state/context.h"

namespace cobnut::cluster {

// Says why a member must not go on with the data that it has loaded, or returns an empty text.
std::string reason_to_refuse_data(const BusContext& bus, bool is_snapshot);

// Takes REPLICAOF, which a server accepts only until its group has formed.
Status take_replicaof(BusContext& bus, const admin_request::ReplicaOf& request);

// Carries out FAILOVER TAKEOVER. REQUIRES: the group has formed, and knows no master.
Status found_group_alone(BusContext& bus);

// Makes this node a new server that keeps its data, and has promised nothing. A member leaves its
// group, and may join it again. REQUIRES: the data are loaded.
void take_new_id(BusContext& bus);

class Forming {
 public:
  // Takes the next step into or out of a group. REQUIRES: the data are loaded.
  void advance(BusContext& bus);

  // Returns a sentence that says why this server is in no group yet.
  const std::string& obstacle() const { return obstacle_; }

 private:
  void seek_group(BusContext& bus);
  void approach(BusContext& bus, const Peer& member);
  void agree_on_founder(BusContext& bus);
  bool should_start_over(const BusContext& bus);

  std::string obstacle_;
  // The group has had neither a master nor a key since this time.
  int64_t void_since_ms_ = kForever;
};

}  // namespace cobnut::cluster
