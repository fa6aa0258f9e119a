// The clients that forwarders have brought to this master. They are dismissed when their forwarder
// ends their route, and when the bus loses that forwarder. A machine without power closes no
// connection, so its blocked clients would otherwise swallow jobs for minutes.
// Owner: the thread of master-port.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "clients/clients.h"
#include "server_state/failover_group.h"

namespace cobnut::master_port {

class ForwardedClients {
 public:
  void add(std::string route, const std::shared_ptr<ClientInfo>& client);

  // These two return whether they have dismissed a client. The caller then kicks the loops.
  bool dismiss_routes(Bytes prefix);
  // A forwarder is lost when it has been silent for a node timeout, has restarted, or has left the
  // view. Clients that it brings afterwards stay, because it evidently runs.
  bool dismiss_lost(const GroupView& before, const GroupView& after);

 private:
  struct Entry {
    std::string route;
    std::weak_ptr<ClientInfo> client;
  };

  std::vector<Entry> entries_;
  size_t pruned_size_ = 0;  // the size of entries_ after the departed were last removed
};

}  // namespace cobnut::master_port
