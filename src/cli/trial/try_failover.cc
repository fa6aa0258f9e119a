#include "cli/trial/try_failover.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "base/format.h"
#include "base/numbers.h"
#include "cli/trial/trial.h"
#include "cli/trial/trial_node.h"

namespace cobnut::cli {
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
        RETURN_IF_ERROR(await(node, {"INFO", "failover"}, field));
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
    return formatted(
        "Every master-port leads to the master. In another terminal, write a key, kill "
        "the\nmaster, and read the key from the replica that takes over:\n\n{} SET cart:1 paid\n  "
        "kill -9 {}\n{} GET cart:1\n\nClients that know Sentinel ask a sentinel-port for the "
        "master named {}.\n",
        client, master.pid(), client, asked().master_name);
  }
};

}  // namespace

int try_failover(const ClusterTrial& asked) { return TrialOfGroup(asked).run(); }

}  // namespace cobnut::cli
