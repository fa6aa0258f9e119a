#include "cli/trial/try_cluster.h"

#include <string>
#include <vector>

#include "base/format.h"
#include "base/hash.h"
#include "base/numbers.h"
#include "base/text.h"
#include "cli/trial/trial.h"
#include "cli/trial/trial_node.h"

namespace cobnut::cli {
namespace {

Status order(const TrialNode& node, const Words& command) {
  const std::string reply = node.ask(command);
  if (reply.starts_with("+OK")) return Ok{};
  return Error{node.name() + " did not do " + join(command, " ") + ": " +
               (reply.empty() ? "no reply" : reply.substr(0, reply.find('\r')))};
}

class TrialOfCluster final : public Trial {
 public:
  explicit TrialOfCluster(const ClusterTrial& asked) : Trial(asked, "cluster") {}

 private:
  std::string shape() const override {
    return formatted("--try-cluster {} --replicas {} --port {}", asked().masters, asked().replicas,
                     asked().first_port);
  }

  std::vector<std::string> flags_of(const TrialNode&) const override {
    return {"--cluster-enabled", "yes", "--cluster-node-timeout", "5000"};
  }

  Status complete(bool is_new) override {
    RETURN_IF_ERROR(is_new ? form() : Ok{});
    for (const TrialNode& node : nodes()) {
      RETURN_IF_ERROR(await(node, {"CLUSTER", "INFO"}, "cluster_state:ok"));
    }
    return Ok{};
  }

  std::string advice() const override {
    return formatted("Try it in another terminal:\n\n  redis-cli -c -p {}{}\n", asked().first_port,
                     asked().password.empty() ? "" : " --askpass");
  }

  // Gives out the slots and epochs, lets each node meet those before it, and attaches the replicas.
  Status form() {
    const auto masters = static_cast<size_t>(asked().masters);
    for (size_t i = 0; i < nodes().size(); i++) {
      const TrialNode& node = nodes()[i];
      RETURN_IF_ERROR(order(node, {"CLUSTER", "SET-CONFIG-EPOCH", std::to_string(i + 1)}));
      if (i < masters) {
        const std::string first = std::to_string(i * kSlots / masters);
        const std::string last = std::to_string((i + 1) * kSlots / masters - 1);
        RETURN_IF_ERROR(order(node, {"CLUSTER", "ADDSLOTSRANGE", first, last}));
      }
      for (size_t other = 0; other < i; other++) {
        const std::string port = to_text(nodes()[other].port());
        RETURN_IF_ERROR(order(node, {"CLUSTER", "MEET", TrialNode::kHost, port}));
      }
    }
    for (size_t i = masters; i < nodes().size(); i++) {
      RETURN_IF_ERROR(attach(nodes()[i], nodes()[i % masters]));
    }
    return Ok{};
  }

  // ENSURES: the replica has synced, and all nodes know its role. So it can take over at once.
  Status attach(const TrialNode& replica, const TrialNode& master) {
    const std::string id = master.ask({"CLUSTER", "MYID"});
    RETURN_IF_ERROR(await(replica, {"CLUSTER", "NODES"}, id));
    RETURN_IF_ERROR(order(replica, {"CLUSTER", "REPLICATE", id}));
    const std::string address = formatted(":{}@", replica.port());
    for (const TrialNode& node : nodes()) {
      RETURN_IF_ERROR(await(node, {"CLUSTER", "REPLICAS", id}, address));
    }
    return await(replica, {"INFO", "replication"}, "master_link_status:up");
  }
};

}  // namespace

int try_cluster(const ClusterTrial& asked) { return TrialOfCluster(asked).run(); }

}  // namespace cobnut::cli
