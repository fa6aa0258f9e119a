#include "main/try_failover.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "base/numbers.h"
#include "main/trial.h"
#include "main/trial_node.h"

namespace cobnut {
namespace {

class TrialOfGroup final : public Trial {
 public:
  explicit TrialOfGroup(const ClusterTrial& asked) : Trial(asked, "group") {}

 private:
  std::string master_port_of(const TrialNode& node) const {
    return to_text(node.port() + asked().nodes());
  }
  std::string sentinel_port_of(const TrialNode& node) const {
    return to_text(node.port() + 2 * asked().nodes());
  }

  std::string shape() const override {
    return "--try-failover --port " + to_text(asked().first_port);
  }

  std::vector<std::string> flags_of(const TrialNode& node) const override {
    return {"--failover-peers",   asked().failover_peers, "--master-port",
            master_port_of(node), "--sentinel-port",      sentinel_port_of(node)};
  }

  // The members form their group by themselves. ENSURES: the user may kill the master at once.
  Status complete(bool) override {
    for (const char* field : {"failover_ready:1", "failover_can_lose_one:1"}) {
      for (const TrialNode& node : nodes()) {
        RETURN_IF_ERROR(await(node, "INFO failover", field));
      }
    }
    return Ok{};
  }

  std::string ports_text(const TrialNode& node) const override {
    return "  master-port " + master_port_of(node) + "  sentinel-port " + sentinel_port_of(node);
  }

  std::string advice() const override {
    const auto found = std::ranges::find_if(nodes(), &TrialNode::is_master);
    const TrialNode& master = found != nodes().end() ? *found : nodes().front();
    const TrialNode& other = &master == &nodes().back() ? nodes().front() : nodes().back();
    const std::string client =
        "  redis-cli -p " + master_port_of(other) + (asked().password.empty() ? "" : " --askpass");
    return "Every master-port leads to the master. In another terminal, write a key, kill the\n"
           "master, and read the key from the replica that takes over:\n\n" +
           client + " SET cart:1 paid\n  kill -9 " + to_text(master.pid()) + "\n" + client +
           " GET cart:1\n\nClients that know Sentinel ask a sentinel-port for the master named " +
           asked().master_name + ".\n";
  }
};

}  // namespace

int try_failover(const ClusterTrial& asked) { return TrialOfGroup(asked).run(); }

}  // namespace cobnut
