// The login of a replica that has the cluster's secret, on its master's client port. Both sides
// prove a key, and neither sends it. Any thread.
//
//   replica   AUTH (node) CHALLENGE ?
//   master    +ID followed by digits that no other connection gets, or +OK if it has no secret
//   replica   AUTH (node) PROOF nonce proof [proof]      one proof for each of its keys
//   master    +proof, or -WRONGPASS
//
// Any other server answers the first request with a syntax error, and the replica goes on with its
// password. The challenge has the master's node id, so a proof is of no use at another node.
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include "acl/node_user.h"
#include "base/bytes.h"
#include "base/hmac.h"
#include "base/random.h"
#include "base/text.h"

namespace cobnut {

// The first request, as it is on the wire.
constexpr Bytes kNodeGreeting =
    "*4\r\n$4\r\nAUTH\r\n$6\r\n(node)\r\n$9\r\nCHALLENGE\r\n$1\r\n?\r\n";
constexpr Bytes kNodeGreetingWords[] = {"AUTH", acl::kNodeUser, "CHALLENGE", "?"};

constexpr Bytes kProofOfReplica = "replica proof ", kProofOfMaster = "master proof ";

// Returns HMAC-SHA-256(key, label + challenge + " " + nonce) as hex digits.
inline std::string node_proof(Bytes key, Bytes label, Bytes challenge, Bytes nonce) {
  const std::string mac = hmac_sha256(key, {label, challenge, " ", nonce});
  return hex_digits({reinterpret_cast<const uint8_t*>(mac.data()), mac.size()});
}

// The caller's side of one login.
class NodeProofs {
 public:
  NodeProofs(std::span<const std::string> keys, Bytes challenge) {
    const std::string nonce = random_hex(64);
    request = {"AUTH", std::string(acl::kNodeUser), "PROOF", nonce};
    for (const std::string& key : keys) {
      request.push_back(node_proof(key, kProofOfReplica, challenge, nonce));
      replies_.push_back("+" + node_proof(key, kProofOfMaster, challenge, nonce));
    }
  }
  // Whether this reply to the request proves one of the keys.
  bool accept(Bytes line) const {
    return std::ranges::any_of(replies_, [&](Bytes proof) { return same_secret(line, proof); });
  }

  std::vector<std::string> request;

 private:
  std::vector<std::string> replies_;
};

}  // namespace cobnut
