// The part of MasterLink that logs in with the cluster's secret (server_state/node_login.h).
#include <vector>

#include "rdb/origin.h"
#include "replication/replica/master_link.h"
#include "resp/request_encoder.h"
#include "server_state/cluster_secret.h"
#include "server_state/node_login.h"

namespace cobnut::replication {

// A plain replica follows a server outside of its group, which has no secret. A member greets even
// without a secret, because that admits it beyond maxclients (net/spare_connections.h).
void MasterLink::begin_handshake() {
  const bool greets = options_.has_failover_group() || !options_.cluster_secret_file.empty();
  if (master_.id.empty() || !greets) return ask(Stage::kPing);
  stage_ = Stage::kChallenge;
  socket_->send(kNodeGreeting);
}

void MasterLink::challenge_answered(const std::string& line) {
  if (line.starts_with("-DENIED") || line.starts_with("-ERR max number"))
    return fail("it answered AUTH with " + line);
  const ClusterSecret& secret = home_.cluster_secret();
  const std::vector<std::string> keys = secret.keys();
  const Bytes challenge = line.starts_with('+') ? Bytes(line).substr(1) : Bytes();
  const Bytes id = challenge.substr(0, master_.id.size());
  if (keys.empty() || !rdb::Origin::is_id(id)) {
    if (!secret.is_required()) return ask(Stage::kPing);
    return fail("it has no cluster-secret-file, and cluster-require-secret is yes here");
  }
  if (!may_sync_from(master_.id, id)) return check_id(id);

  const std::vector<std::string>& words = proofs_.emplace(keys, challenge).request;
  stage_ = Stage::kProof;
  socket_->send(encode_request(std::vector<Bytes>(words.begin(), words.end())));
}

void MasterLink::proof_answered(const std::string& line) {
  if (proofs_->accept(line)) return ask(Stage::kPort);
  home_.cluster_secret().logins_failed++;
  fail(line.starts_with('-') ? "it refuses the secret: " + line
                             : "it does not know the secret, so it is not the master");
}

}  // namespace cobnut::replication
