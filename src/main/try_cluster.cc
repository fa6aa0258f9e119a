#include "main/try_cluster.h"

#include <string>
#include <vector>

#include "base/hash.h"
#include "base/numbers.h"
#include "main/trial.h"
#include "main/trial_node.h"
#include "resp/reply_parser.h"

namespace cobnut {
namespace {

constexpr size_t kIdSize = 40;

// Empty: the reply to CLUSTER MYID has not come.
std::string trial_node_id(const TrialNode& node) {
  const std::string received = node.ask("CLUSTER MYID");
  Bytes unread = received;
  ParsedReply reply;
  ReplyParser::parse(&unread, {.bulk_bytes_max = kIdSize}, &reply);
  return std::string(reply.text);
}

Status order(const TrialNode& node, const std::string& command) {
  const std::string reply = node.ask(command);
  if (reply.starts_with("+OK")) return Ok{};
  return Error{node.name() + " did not do " + command + ": " +
               (reply.empty() ? "no reply" : reply.substr(0, reply.find('\r')))};
}

class TrialOfCluster final : public Trial {
 public:
  explicit TrialOfCluster(const ClusterTrial& asked) : Trial(asked, "cluster") {}

 private:
  std::string shape() const override {
    return "--try-cluster " + to_text(asked().masters) + " --replicas " +
           to_text(asked().replicas) + " --port " + to_text(asked().first_port);
  }

  std::vector<std::string> flags_of(const TrialNode&) const override {
    return {"--cluster-enabled", "yes", "--cluster-node-timeout", "5000"};
  }

  Status complete(bool is_new) override {
    RETURN_IF_ERROR(is_new ? form() : Ok{});
    for (const TrialNode& node : nodes()) {
      RETURN_IF_ERROR(await(node, "CLUSTER INFO", "cluster_state:ok"));
    }
    return Ok{};
  }

  std::string advice() const override {
    return "Try it in another terminal:\n\n  redis-cli -c -p " + to_text(asked().first_port) +
           (asked().password.empty() ? "" : " --askpass") + "\n";
  }

  // Gives out the slots and epochs, lets each node meet those before it, and attaches the replicas.
  Status form() {
    const auto masters = static_cast<size_t>(asked().masters);
    for (size_t i = 0; i < nodes().size(); i++) {
      std::vector<std::string> commands = {"SET-CONFIG-EPOCH " + std::to_string(i + 1)};
      if (i < masters) {
        commands.push_back("ADDSLOTSRANGE " + std::to_string(i * kSlots / masters) + " " +
                           std::to_string((i + 1) * kSlots / masters - 1));
      }
      for (size_t other = 0; other < i; other++)
        commands.push_back(std::string("MEET ") + TrialNode::kHost + " " +
                           to_text(nodes()[other].port()));
      for (const std::string& command : commands) {
        RETURN_IF_ERROR(order(nodes()[i], "CLUSTER " + command));
      }
    }
    for (size_t i = masters; i < nodes().size(); i++) {
      RETURN_IF_ERROR(attach(nodes()[i], nodes()[i % masters]));
    }
    return Ok{};
  }

  // ENSURES: the replica has synced, and all nodes know its role. So it can take over at once.
  Status attach(const TrialNode& replica, const TrialNode& master) {
    const std::string id = trial_node_id(master);
    RETURN_IF_ERROR(await(replica, "CLUSTER NODES", id));
    RETURN_IF_ERROR(order(replica, "CLUSTER REPLICATE " + id));
    const std::string address = ":" + to_text(replica.port()) + "@";
    for (const TrialNode& node : nodes()) {
      RETURN_IF_ERROR(await(node, "CLUSTER REPLICAS " + id, address));
    }
    return await(replica, "INFO replication", "master_link_status:up");
  }
};

}  // namespace

int try_cluster(const ClusterTrial& asked) { return TrialOfCluster(asked).run(); }

}  // namespace cobnut
