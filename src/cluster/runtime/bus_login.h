// BusLogin is the login that opens each link of a failover group's bus. A cluster's bus has it only
// with a secret. The "caller" is the side that connects, and the "callee" is the side that accepts.
//
// Both sides prove that they know the password, and neither sends it. The key of the proofs is the
// password's SHA-256 hash as 64 hex digits, because the callee's ACL keeps only that. The caller
// proves first, so a client of the port gets nothing against which it could test guesses.
//
// A frame is "CBLG", u8 version 1, u8 kind, u16 length of the body, and the body. Numbers are big
// endian. A text is a u16 length and its bytes. A nonce and a proof have 32 bytes.
//
//   kind         sender  body
//   1 HELLO      caller  a nonce, and the three texts of LoginHello
//   2 CHALLENGE  callee  a nonce
//   3 PROOF      caller  mac("caller proof")
//   4 WELCOME    callee  mac("callee proof")
//   5 REFUSAL    callee  u8 LoginFault, in place of CHALLENGE or WELCOME
//   6 SECRET     callee  a nonce, in place of CHALLENGE
//
// mac(label) is HMAC-SHA-256(key, label + the frame HELLO + the frame CHALLENGE). The callee closes
// the link without an answer at any other input.
//
// A caller that has a secret (server_state/cluster_secret.h) begins its nonce with "COBNUTS1". A
// callee that has one too answers SECRET. Then PROOF has a mac for each of the caller's secrets,
// and the key is one that both have. Any other callee sees only a nonce, and asks for the password.
//
// After WELCOME, each message of the bus is followed by a tag: HMAC-SHA-256(the sender's link key,
// u64 number of its earlier messages + the message). The link keys are mac("caller tags") and
// mac("callee tags"). So a process that relays a login between two members cannot write on that
// link. It can still read it, since only TLS encrypts.
//
// The class does no I/O. Only one thread may use it at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "io/sockets.h"

namespace cobnut::cluster {

constexpr size_t kLoginFrameBytesMax = 4096;
constexpr size_t kLoginTextBytesMax = 1100;  // A longer text is cut. No user has so long a name.

enum class LoginFault : uint8_t {
  kNone = 0,
  // The callee sends these numbers.
  kWrongPassword = 1,  // also for a user that is unknown or off
  kNoPermission = 2,   // The user may not run PSYNC.
  kProtected = 3,      // Protected mode refuses the caller's address.
  kWrongMember = 4,    // The caller meant to reach another member.
  kWrongSecret = 5,    // Both sides have secrets, but share none.
  kNeedsSecret = 6,    // The callee requires a secret, and the caller has none.
  // These are never sent.
  kNotALogin = 100,
  kUnproven = 101,     // The callee's proof is wrong.
  kLacksSecret = 102,  // The caller requires a secret, and the callee has none.
};

struct LoginHello {
  std::string user;
  std::string entry;         // "host:bus-port", with the host as failover-peers spells it
  std::string address;       // "ip:port", to which the caller's socket is connected
  bool uses_secret = false;  // It is not sent. Both sides set it when they agree on a secret.
};

class BusLogin {
 public:
  // The callee asks this interface whether a caller may log in.
  class Judge {
   public:
    virtual ~Judge() = default;
    virtual bool is_protected(bool is_loopback) = 0;
    // Returns the keys of all passwords of the user. It is empty if the user cannot log in.
    virtual std::vector<std::string> keys_of(Bytes user) = 0;
    virtual std::vector<std::string> secret_keys() = 0;
    virtual bool takes_passwords() = 0;
    // Decides whether the caller may use the bus. It is called only after a correct proof.
    virtual LoginFault admit(const LoginHello& hello, Bytes own_address) = 0;
  };

  // Makes the caller's side. begin() fills in `hello.address`. With an empty `key`, it logs in only
  // by a secret.
  BusLogin(LoginHello hello, std::string key, std::vector<std::string> secret_keys = {});
  // Makes the callee's side. The judge must outlive it. If the login `is_optional`, the caller may
  // begin with a message of the bus instead.
  explicit BusLogin(Judge& judge, bool is_optional = false);

  // Call it once, with the two ends of the connected socket. Returns the bytes to send.
  std::string begin(SocketAddresses ends);
  // Consumes whole frames from the front of `input` until the login is over, and returns how many
  // bytes it has consumed. It appends its answer to `reply`, which must be sent even after a fault.
  size_t take(Bytes input, std::string* reply);

  // Returns true if the caller's first bytes show that it leaves out an optional login.
  bool is_skipped_by(Bytes input) const;

  bool is_accepted() const { return stage_ == Stage::kAccepted; }
  bool has_begun() const { return stage_ != Stage::kNew; }
  LoginFault fault() const { return fault_; }
  // At the callee, this is what the caller claims.
  const LoginHello& hello() const { return hello_; }
  const SocketAddresses& ends() const { return ends_; }

  // -- These make and check the authentication tags of messages.
  // REQUIRES: is_accepted(), and the messages are passed in their order on the wire.
  std::string tag_of(Bytes sent);
  bool is_genuine(Bytes received, Bytes tag);

 private:
  enum class Stage : uint8_t { kNew, kHello, kChallenge, kProof, kWelcome, kAccepted, kFailed };

  void take_frame(Bytes frame, std::string* reply);
  void take_hello(Bytes frame, std::string* reply);
  void take_challenge(Bytes frame, bool asks_for_secret, std::string* reply);
  void take_proof(Bytes proof, std::string* reply);
  void take_welcome(Bytes proof);
  void take_refusal(Bytes body);
  void accept();
  void refuse(LoginFault fault, std::string* reply);
  void fail(LoginFault fault);
  std::string mac(Bytes label) const;

  Judge* const judge_ = nullptr;  // nullptr at the caller
  const bool is_optional_ = false;
  Stage stage_ = Stage::kNew;  // During the login, it names the frame that is awaited.
  LoginFault fault_ = LoginFault::kNone;
  LoginHello hello_;
  SocketAddresses ends_;
  std::string key_, transcript_;
  // The caller keeps its secrets here, and after the challenge the keys that it has proved.
  std::vector<std::string> keys_;
  std::string sending_key_, receiving_key_;
  uint64_t sent_ = 0, received_ = 0;  // the numbers of messages sent and received so far
};

}  // namespace cobnut::cluster
