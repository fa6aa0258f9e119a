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
constexpr Bytes kOffersSecret = "COBNUTS1";

enum class Kind : uint8_t { kHello = 1, kChallenge, kProof, kWelcome, kRefusal, kSecret };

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

BusLogin::BusLogin(LoginHello hello, std::string key, std::vector<std::string> secret_keys)
    : hello_(std::move(hello)), key_(std::move(key)), keys_(std::move(secret_keys)) {}

BusLogin::BusLogin(Judge& judge, bool is_optional) : judge_(&judge), is_optional_(is_optional) {}

bool BusLogin::is_skipped_by(Bytes input) const {
  return is_optional_ && stage_ == Stage::kHello && !input.empty() && input[0] != kSignature[0];
}

std::string BusLogin::begin(SocketAddresses ends) {
  ASSERT(!has_begun());
  ends_ = std::move(ends);
  stage_ = judge_ != nullptr ? Stage::kHello : Stage::kChallenge;
  if (judge_ != nullptr) return {};
  hello_.address = ends_.address;
  std::string body = new_nonce();
  if (!keys_.empty()) body.replace(0, kOffersSecret.size(), kOffersSecret);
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
  const bool asks_for_secret = kind == Kind::kSecret && !keys_.empty();
  if (stage_ == Stage::kChallenge && (kind == Kind::kChallenge || asks_for_secret) &&
      body.size() == kNonceBytes)
    return take_challenge(frame, asks_for_secret, reply);
  if (stage_ == Stage::kWelcome && kind == Kind::kWelcome) return take_welcome(body);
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
  hello_.uses_secret =
      frame.substr(kHeadBytes).starts_with(kOffersSecret) && !judge_->secret_keys().empty();
  if (!hello_.uses_secret && !judge_->takes_passwords())
    return refuse(LoginFault::kNeedsSecret, reply);
  const std::string challenge =
      frame_of(hello_.uses_secret ? Kind::kSecret : Kind::kChallenge, new_nonce());
  transcript_ = std::string(frame) + challenge;
  *reply += challenge;
  stage_ = Stage::kProof;
}

void BusLogin::take_challenge(Bytes frame, bool asks_for_secret, std::string* reply) {
  if (!asks_for_secret && key_.empty()) return fail(LoginFault::kLacksSecret);
  if (!asks_for_secret) keys_ = {key_};
  hello_.uses_secret = asks_for_secret;
  transcript_ += frame;
  std::string proofs;
  for (const std::string& key : keys_) {
    key_ = key;
    proofs += mac(kCallerProof);
  }
  *reply += frame_of(Kind::kProof, proofs);
  stage_ = Stage::kWelcome;
}

void BusLogin::take_proof(Bytes proof, std::string* reply) {
  const bool has_two = hello_.uses_secret && proof.size() == 2 * kHmacBytes;
  const Bytes first = has_two ? proof.substr(0, kHmacBytes) : proof;
  const Bytes second = has_two ? proof.substr(kHmacBytes) : proof;
  for (std::string& key :
       hello_.uses_secret ? judge_->secret_keys() : judge_->keys_of(hello_.user)) {
    key_ = std::move(key);
    const std::string expected = mac(kCallerProof);
    if (!same_secret(first, expected) && !same_secret(second, expected)) continue;
    const LoginFault fault = judge_->admit(hello_, ends_.local_address);
    if (fault != LoginFault::kNone) return refuse(fault, reply);
    *reply += frame_of(Kind::kWelcome, mac(kCalleeProof));
    return accept();
  }
  refuse(hello_.uses_secret ? LoginFault::kWrongSecret : LoginFault::kWrongPassword, reply);
}

void BusLogin::take_welcome(Bytes proof) {
  for (const std::string& key : keys_) {
    key_ = key;
    if (same_secret(proof, mac(kCalleeProof))) return accept();
  }
  fail(LoginFault::kUnproven);
}

void BusLogin::take_refusal(Bytes body) {
  const LoginFault fault = body.size() == 1 ? static_cast<LoginFault>(body[0]) : LoginFault::kNone;
  const bool is_known = fault >= LoginFault::kWrongPassword && fault <= LoginFault::kNeedsSecret;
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
