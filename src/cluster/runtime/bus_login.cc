#include "cluster/runtime/bus_login.h"

#include <utility>

#include "base/assert.h"
#include "base/hmac.h"
#include "base/random.h"
#include "cluster/bus_message.h"

namespace cobnut::cluster {
namespace {

constexpr Bytes kSignature = "CBLG\1";  // its last byte is the version
constexpr size_t kHeadBytes = 8, kNonceBytes = 32;
static_assert(kHeadBytes + kNonceBytes + 3 * (2 + kLoginTextBytesMax) <= kLoginFrameBytesMax);

constexpr Bytes kCallerProof = "caller proof", kCalleeProof = "callee proof";
constexpr Bytes kCallerTags = "caller tags", kCalleeTags = "callee tags";

enum class Kind : uint8_t { kHello = 1, kChallenge, kProof, kWelcome, kRefusal };

std::string frame_of(Kind kind, Bytes body) {
  std::string frame(kSignature);
  frame += static_cast<char>(kind);
  put_number(frame, body.size(), 2);
  return frame.append(body);
}

std::string new_nonce() {
  std::string nonce;
  while (nonce.size() < kNonceBytes) put_number(nonce, secure_random(), 8);
  return nonce;
}

void put_text(std::string& to, Bytes text) {
  text = text.substr(0, kLoginTextBytesMax);
  put_number(to, text.size(), 2);
  to += text;
}

bool take_text(Bytes& from, std::string* text) {
  if (from.size() < 2) return false;
  const size_t bytes = take_number(from, 2);
  if (bytes > from.size() || bytes > kLoginTextBytesMax) return false;
  *text = from.substr(0, bytes);
  from.remove_prefix(bytes);
  return true;
}

std::string tag_by(Bytes key, uint64_t number, Bytes message) {
  std::string counter;
  put_number(counter, number, 8);
  return hmac_sha256(key, {counter, message});
}

}  // namespace

BusLogin::BusLogin(LoginHello hello, std::string key)
    : hello_(std::move(hello)), key_(std::move(key)) {}

BusLogin::BusLogin(Judge& judge) : judge_(&judge) {}

std::string BusLogin::begin(SocketAddresses ends) {
  ASSERT(!has_begun());
  ends_ = std::move(ends);
  stage_ = judge_ != nullptr ? Stage::kHello : Stage::kChallenge;
  if (judge_ != nullptr) return {};
  hello_.address = ends_.address;
  std::string body = new_nonce();
  for (const std::string* text : {&hello_.user, &hello_.entry, &hello_.address})
    put_text(body, *text);
  transcript_ = frame_of(Kind::kHello, body);
  return transcript_;
}

size_t BusLogin::take(Bytes input, std::string* reply) {
  size_t used = 0;
  while (stage_ < Stage::kAccepted && input.size() - used >= kHeadBytes) {
    const Bytes left = input.substr(used);
    Bytes length = left.substr(kHeadBytes - 2);
    const size_t bytes = kHeadBytes + take_number(length, 2);
    if (!left.starts_with(kSignature) || bytes > kLoginFrameBytesMax) fail(LoginFault::kNotALogin);
    if (stage_ == Stage::kFailed || bytes > left.size()) break;
    take_frame(left.substr(0, bytes), reply);
    used += bytes;
  }
  return used;
}

void BusLogin::take_frame(Bytes frame, std::string* reply) {
  const auto kind = static_cast<Kind>(frame[kSignature.size()]);
  const Bytes body = frame.substr(kHeadBytes);
  if (stage_ == Stage::kHello && kind == Kind::kHello) return take_hello(frame, reply);
  if (stage_ == Stage::kProof && kind == Kind::kProof) return take_proof(body, reply);
  if (stage_ == Stage::kChallenge && kind == Kind::kChallenge && body.size() == kNonceBytes) {
    transcript_ += frame;
    *reply += frame_of(Kind::kProof, mac(kCallerProof));
    stage_ = Stage::kWelcome;
    return;
  }
  if (stage_ == Stage::kWelcome && kind == Kind::kWelcome)
    return same_secret(body, mac(kCalleeProof)) ? accept() : fail(LoginFault::kUnproven);
  if (judge_ == nullptr && kind == Kind::kRefusal) return take_refusal(body);
  fail(LoginFault::kNotALogin);
}

// Every user gets a challenge, so the answer does not show which users exist.
void BusLogin::take_hello(Bytes frame, std::string* reply) {
  if (frame.size() < kHeadBytes + kNonceBytes) return fail(LoginFault::kNotALogin);
  Bytes texts = frame.substr(kHeadBytes + kNonceBytes);
  if (!take_text(texts, &hello_.user) || !take_text(texts, &hello_.entry) ||
      !take_text(texts, &hello_.address) || !texts.empty())
    return fail(LoginFault::kNotALogin);
  if (judge_->is_protected(ends_.loopback)) return refuse(LoginFault::kProtected, reply);
  const std::string challenge = frame_of(Kind::kChallenge, new_nonce());
  transcript_ = std::string(frame) + challenge;
  *reply += challenge;
  stage_ = Stage::kProof;
}

void BusLogin::take_proof(Bytes proof, std::string* reply) {
  for (std::string& key : judge_->keys_of(hello_.user)) {
    key_ = std::move(key);
    if (!same_secret(proof, mac(kCallerProof))) continue;
    const LoginFault fault = judge_->admit(hello_, ends_.local_address);
    if (fault != LoginFault::kNone) return refuse(fault, reply);
    *reply += frame_of(Kind::kWelcome, mac(kCalleeProof));
    return accept();
  }
  refuse(LoginFault::kWrongPassword, reply);
}

void BusLogin::take_refusal(Bytes body) {
  const LoginFault fault = body.size() == 1 ? static_cast<LoginFault>(body[0]) : LoginFault::kNone;
  const bool is_known = fault >= LoginFault::kWrongPassword && fault <= LoginFault::kWrongMember;
  fail(is_known ? fault : LoginFault::kNotALogin);
}

void BusLogin::accept() {
  sending_key_ = mac(kCallerTags);
  receiving_key_ = mac(kCalleeTags);
  if (judge_ != nullptr) sending_key_.swap(receiving_key_);
  stage_ = Stage::kAccepted;
}

void BusLogin::refuse(LoginFault fault, std::string* reply) {
  *reply += frame_of(Kind::kRefusal, std::string(1, static_cast<char>(fault)));
  fail(fault);
}

void BusLogin::fail(LoginFault fault) {
  fault_ = fault;
  stage_ = Stage::kFailed;
}

std::string BusLogin::mac(Bytes label) const { return hmac_sha256(key_, {label, transcript_}); }

std::string BusLogin::tag_of(Bytes sent) {
  ASSERT(is_accepted());
  return tag_by(sending_key_, sent_++, sent);
}

bool BusLogin::is_genuine(Bytes received, Bytes tag) {
  ASSERT(is_accepted());
  return same_secret(tag, tag_by(receiving_key_, received_++, received));
}

}  // namespace cobnut::cluster
