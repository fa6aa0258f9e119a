// Helpers for tests of the bus login: a judge with fixed rules, and both sides of one login.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cluster/runtime/bus_login.h"

namespace cobnut::cluster {

// This judge knows only the user "repl".
struct FixedJudge final : BusLogin::Judge {
  bool is_protected(bool is_loopback) override { return protects && !is_loopback; }
  std::vector<std::string> keys_of(Bytes user) override {
    return user == "repl" ? keys : std::vector<std::string>();
  }
  LoginFault admit(const LoginHello&, Bytes) override { return verdict; }
  std::vector<std::string> secret_keys() override { return secrets; }
  bool takes_passwords() override { return !requires_secret; }

  std::vector<std::string> keys = {"old key", "new key"};
  std::vector<std::string> secrets;
  bool protects = false, requires_secret = false;
  LoginFault verdict = LoginFault::kNone;
};

// Both sides of a login that has just begun. `hello` is the caller's first frame, which the callee
// has not received yet.
struct LoginPair {
  explicit LoginPair(std::string key = "new key", std::string user = "repl",
                     std::vector<std::string> secrets = {})
      : caller({std::move(user), "b:16379", ""}, std::move(key), std::move(secrets)),
        hello(caller.begin({"10.0.0.2:16379", "10.0.0.1:50000", false})) {
    callee.begin({"10.0.0.1:50000", "10.0.0.2:16379", false});
  }

  static std::string reply_of(BusLogin& side, Bytes input) {
    std::string reply;
    side.take(input, &reply);
    return reply;
  }

  // Runs the login to its end. Returns all four frames, of which some may be empty.
  std::vector<std::string> run() {
    std::vector<std::string> frames = {hello};
    for (BusLogin* side : {&callee, &caller, &callee})
      frames.push_back(reply_of(*side, frames.back()));
    reply_of(caller, frames.back());
    return frames;
  }

  FixedJudge judge;
  BusLogin caller, callee{judge};
  const std::string hello;
};

}  // namespace cobnut::cluster
