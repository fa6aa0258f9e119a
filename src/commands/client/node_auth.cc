#include "commands/client/node_auth.h"

#include <memory>
#include <string>
#include <utility>

#include "acl/node_user.h"
#include "base/clock.h"
#include "base/random.h"
#include "clients/client_line.h"
#include "clients/session.h"
#include "config/secret_file.h"
#include "server_state/cluster.h"
#include "server_state/cluster_secret.h"
#include "server_state/node_login.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

constexpr size_t kFirstProofIndex = 4;

// A client's id is never reused in a process, so the connection need not remember its challenge.
std::string challenge_of_client(Context& cx) {
  static const std::string salt = random_hex(64);
  return cx.server.cluster.cluster->view()->myself().id +
         node_proof(salt, "challenge ", std::to_string(cx.session->info().id), {});
}

void become_node_user(Context& cx) {
  constexpr Bytes kRules[] = {"on", "+ping", "+replconf", "+psync", "+sync"};
  Result<acl::User> user =
      acl::User(acl::kNodeUser, false)
          .with_rules(kRules, cx.server.users.rule_context(cx.server.options.current()));
  cx.session->client.authenticated = cx.session->client.needs_acl_check = true;
  cx.server.clients.set_user(cx.session->info(),
                             std::make_shared<const acl::User>(std::move(*user)));
}

void check_node_proofs(Context& cx, Args args, ClusterSecret& secret) {
  const std::string challenge = challenge_of_client(cx);
  const Bytes nonce = args[kFirstProofIndex - 1];
  for (const std::string& key : secret.keys()) {
    const std::string expected = node_proof(key, kProofOfReplica, challenge, nonce);
    for (size_t i = kFirstProofIndex; i < args.size(); i++) {
      if (!same_secret(args[i], expected)) continue;
      become_node_user(cx);
      return cx.reply.simple(node_proof(key, kProofOfMaster, challenge, nonce));
    }
  }
  secret.logins_refused++;
  cx.server.users.denials.add(
      acl::Reason::kAuth, "toplevel", "AUTH", acl::kNodeUser,
      client_line(cx.server.clients, cx.session->info(), cx.session, monotonic_clock_ms()),
      wall_clock_ms());
  cx.reply.error("WRONGPASS The two nodes share no secret. Compare their cluster-secret-file");
}

}  // namespace

void authenticate_node(Context& cx, Args args) {
  Cluster* const cluster = cx.server.cluster.cluster;
  ClusterSecret* const secret = cluster != nullptr ? cluster->secret() : nullptr;
  if (secret == nullptr || args[1] != acl::kNodeUser) return cx.reply.error(err::kSyntax);
  if (args[2] == "CHALLENGE" && args.size() == 4)
    return secret->keys().empty() ? cx.reply.ok() : cx.reply.simple(challenge_of_client(cx));
  const size_t proofs = args.size() - kFirstProofIndex;
  if (args[2] != "PROOF" || proofs == 0 || proofs > kSecretsMax)
    return cx.reply.error(err::kSyntax);
  check_node_proofs(cx, args, *secret);
}

}  // namespace cobnut
