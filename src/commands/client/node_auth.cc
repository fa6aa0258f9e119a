#include "commands/client/node_auth.h"

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "acl/node_user.h"
#include "base/clock.h"
#include "base/random.h"
#include "clients/client_line.h"
#include "clients/session.h"
#include "config/secret_file.h"
#include "peer/login.h"
#include "server_state/cluster.h"
#include "server_state/cluster_secret.h"
#include "server_state/node_login.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

// A client's id is never reused in a process, so the connection need not remember its challenge.
std::string challenge_of_client(Context& cx) {
  static const std::string salt = random_hex(64);
  return cx.server.cluster.cluster->view()->myself().id +
         node_proof(salt, "challenge ", std::to_string(cx.session->info().id), {});
}

void greet_node(Context& cx, const ClusterSecret& secret) {
  if (!secret.keys().empty()) return cx.reply.simple(challenge_of_client(cx));
  if (cx.server.cluster.group == nullptr) return cx.reply.ok();
  cx.reply.simple(std::string(kAsksForPassword) + challenge_of_client(cx));
}

// Returns this server's proof if the caller has proved one of the keys, or else an empty text.
// `words` are the caller's nonce and its proofs.
std::string answer_to_proofs(Context& cx, const std::vector<std::string>& keys,
                             std::span<const Bytes> words) {
  const std::string challenge = challenge_of_client(cx);
  for (const std::string& key : keys) {
    const std::string expected = node_proof(key, kProofOfReplica, challenge, words[0]);
    for (const Bytes proof : words.subspan(1)) {
      if (same_secret(proof, expected)) return node_proof(key, kProofOfMaster, challenge, words[0]);
    }
  }
  return {};
}

// The node does not get the user's other permissions, because it has shown only that it knows the
// password's hash, which an aclfile has too.
void admit_node(Context& cx, Bytes login_name, Bytes answer) {
  const acl::RuleContext context = cx.server.users.rule_context(cx.server.options.current());
  cx.session->client.authenticated = cx.session->client.needs_acl_check = true;
  cx.server.clients.set_user(cx.session->info(), std::make_shared<const acl::User>(
                                                     acl::User::of_node(login_name, context)));
  cx.reply.simple(answer);
}

void refuse_node(Context& cx, ClusterSecret& secret, Bytes login_name, Bytes error) {
  secret.logins_refused++;
  cx.server.users.denials.add(
      acl::Reason::kAuth, "toplevel", "AUTH", login_name,
      client_line(cx.server.clients, cx.session->info(), cx.session, monotonic_clock_ms()),
      wall_clock_ms());
  cx.reply.error(error);
}

void check_proofs_of_secret(Context& cx, ClusterSecret& secret, std::span<const Bytes> words) {
  const std::string answer = answer_to_proofs(cx, secret.keys(), words);
  if (!answer.empty()) return admit_node(cx, acl::kNodeUser, answer);
  refuse_node(cx, secret, acl::kNodeUser,
              "WRONGPASS The two nodes share no secret. Compare their cluster-secret-file");
}

// The rules are those of the bus (cluster/runtime/login_guard.h).
void check_proof_of_password(Context& cx, ClusterSecret& secret, Bytes name,
                             std::span<const Bytes> words) {
  if (secret.is_required()) {
    return refuse_node(cx, secret, name,
                       "WRONGPASS This member requires the secret. Set cluster-secret-file");
  }
  Users& users = cx.server.users;
  const Login own = login_at_nodes(cx.server.options.current());
  const std::string answer =
      answer_to_proofs(cx, users.keys_for_members(name, acl::password_hash(own.password())), words);
  if (answer.empty()) return refuse_node(cx, secret, name, err::kWrongPass);
  const acl::UserPointer user = users.find(name);
  if (user != nullptr && users.may_run(*user, {"psync"})) return admit_node(cx, name, answer);
  refuse_node(cx, secret, name,
              "NOPERM The user may not run PSYNC. Give it the permissions of a replica");
}

}  // namespace

void authenticate_node(Context& cx, Args args) {
  Cluster* const cluster = cx.server.cluster.cluster;
  ClusterSecret* const secret = cluster != nullptr ? cluster->secret() : nullptr;
  if (secret == nullptr || args[1] != acl::kNodeUser) return cx.reply.error(err::kSyntax);
  const std::span<const Bytes> words = args.argv().subspan(3);
  if (args[2] == "CHALLENGE" && words.size() == 1) return greet_node(cx, *secret);
  if (args[2] == "PROOF" && words.size() > 1 && words.size() <= 1 + kSecretsMax)
    return check_proofs_of_secret(cx, *secret, words);
  if (args[2] == "PASSWORD" && words.size() == 3 && cx.server.cluster.group != nullptr)
    return check_proof_of_password(cx, *secret, words[0], words.subspan(1));
  cx.reply.error(err::kSyntax);
}

}  // namespace cobnut
