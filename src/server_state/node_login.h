// The login of a node on another node's client port, for replication and for shared settings. Both
// sides prove a key, and neither sends it. Any thread.
//
//   caller   AUTH (node) CHALLENGE ?
//   callee   +ID followed by digits that no other connection gets, if it has a secret
//            +PASSWORD ID and such digits, if it is a member of a group without a secret
//            +OK otherwise
//   caller   AUTH (node) PROOF nonce proof [proof]      one proof for each of its secrets
//            AUTH (node) PASSWORD user nonce proof      if one of two members has no secret
//   callee   +proof, or an error
//
// The key of PASSWORD is the password's SHA-256 hash as 64 hex digits, because the callee's ACL
// keeps only that. A proof fits only its connection, and the challenge has the callee's node id, so
// a listener can use a proof neither later nor at another node.
//
// Any other server answers the first request with a syntax error.
#pragma once

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "acl/node_user.h"
#include "acl/user.h"
#include "base/bytes.h"
#include "base/hmac.h"
#include "base/random.h"
#include "base/text.h"
#include "peer/login.h"

namespace cobnut {

// The first request, as it is on the wire.
constexpr Bytes kNodeGreeting =
    "*4\r\n$4\r\nAUTH\r\n$6\r\n(node)\r\n$9\r\nCHALLENGE\r\n$1\r\n?\r\n";
constexpr Bytes kNodeGreetingWords[] = {"AUTH", acl::kNodeUser, "CHALLENGE", "?"};

constexpr Bytes kAsksForPassword = "PASSWORD ";
constexpr Bytes kProofOfReplica = "replica proof ", kProofOfMaster = "master proof ";

// Returns HMAC-SHA-256(key, label + challenge + " " + nonce) as hex digits.
inline std::string node_proof(Bytes key, Bytes label, Bytes challenge, Bytes nonce) {
  const std::string mac = hmac_sha256(key, {label, challenge, " ", nonce});
  return hex_digits({reinterpret_cast<const uint8_t*>(mac.data()), mac.size()});
}

// The callee's reply to the greeting.
struct NodeChallenge {
  static constexpr size_t kIdBytes = 40;

  Bytes text;
  bool has_secret = false;

  // Returns nothing if the reply is no challenge. The result points into `line`.
  static std::optional<NodeChallenge> of(Bytes line) {
    if (!line.starts_with('+')) return std::nullopt;
    line.remove_prefix(1);
    const bool has_secret = !line.starts_with(kAsksForPassword);
    if (!has_secret) line.remove_prefix(kAsksForPassword.size());
    if (line.size() <= kIdBytes) return std::nullopt;
    return NodeChallenge{line, has_secret};
  }
  Bytes node_id() const { return text.substr(0, kIdBytes); }
};

// The caller's side of one login.
class NodeProofs {
 public:
  NodeProofs(std::span<const std::string> secret_keys, Bytes challenge)
      : request{"AUTH", std::string(acl::kNodeUser), "PROOF"} {
    prove(secret_keys, challenge);
  }
  NodeProofs(const Login& login, Bytes challenge)
      : request{"AUTH", std::string(acl::kNodeUser), "PASSWORD", std::string(login.user())} {
    const std::string keys[] = {acl::password_hash(login.password())};
    prove(keys, challenge);
  }
  // Whether this reply to the request proves one of the keys.
  bool accept(Bytes line) const {
    return std::ranges::any_of(replies_, [&](Bytes proof) { return same_secret(line, proof); });
  }

  std::vector<std::string> request;

 private:
  void prove(std::span<const std::string> keys, Bytes challenge) {
    const std::string nonce = random_hex(64);
    request.push_back(nonce);
    for (const std::string& key : keys) {
      request.push_back(node_proof(key, kProofOfReplica, challenge, nonce));
      replies_.push_back("+" + node_proof(key, kProofOfMaster, challenge, nonce));
    }
  }

  std::vector<std::string> replies_;
};

}  // namespace cobnut
