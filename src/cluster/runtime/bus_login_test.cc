#include "cluster/runtime/bus_login.h"

#include <doctest/doctest.h>

#include "cluster/testing/test_login.h"

namespace cobnut::cluster {
namespace {

void check_refused(LoginPair& pair, LoginFault fault) {
  pair.run();
  CHECK(pair.caller.fault() == fault);
  CHECK(pair.callee.fault() == fault);
}

TEST_CASE("each password of the user logs in, and no frame shows its key") {
  for (const std::string key : {"old key", "new key"}) {
    LoginPair pair(key);
    for (const std::string& frame : pair.run()) CHECK(frame.find(key) == std::string::npos);
    CHECK((pair.caller.is_accepted() && pair.callee.is_accepted()));
    CHECK(pair.callee.hello().entry == "b:16379");
    CHECK(pair.callee.hello().address == "10.0.0.2:16379");
  }
}

TEST_CASE("both sides of a login learn why it was refused") {
  LoginPair wrong("guess"), unknown("new key", std::string(5000, 'u')), remote, forbidden;
  remote.judge.protects = true;
  forbidden.judge.verdict = wrong.judge.verdict = LoginFault::kNoPermission;
  check_refused(wrong, LoginFault::kWrongPassword);
  check_refused(unknown, LoginFault::kWrongPassword);
  check_refused(remote, LoginFault::kProtected);
  check_refused(forbidden, LoginFault::kNoPermission);
}

TEST_CASE("any shared secret logs in, whatever the password is, and no frame shows it") {
  using Keys = std::vector<std::string>;
  for (const Keys& ours : {Keys{"shared"}, Keys{"shared", "ours"}, Keys{"ours", "shared"}}) {
    for (const Keys& theirs : {Keys{"shared"}, Keys{"theirs", "shared"}}) {
      LoginPair pair("guess", "nobody", ours);
      pair.judge.secrets = theirs;
      for (const std::string& frame : pair.run()) CHECK(frame.find("shared") == std::string::npos);
      REQUIRE((pair.caller.is_accepted() && pair.callee.is_accepted()));
      CHECK(pair.callee.is_genuine("vote", pair.caller.tag_of("vote")));
    }
  }
}

TEST_CASE("the password counts only if one side has no secret, and the other requires none") {
  LoginPair offers("new key", "repl", {"ours"}), lacks;
  lacks.judge.secrets = {"theirs"};
  for (LoginPair* pair : {&offers, &lacks}) {
    pair->run();
    CHECK(pair->caller.is_accepted());
    CHECK(!pair->callee.hello().uses_secret);
  }
  LoginPair differs("new key", "repl", {"ours"}), unwelcome, insists("", "repl", {"ours"});
  differs.judge.secrets = unwelcome.judge.secrets = {"theirs"};
  unwelcome.judge.requires_secret = true;
  check_refused(differs, LoginFault::kWrongSecret);
  check_refused(unwelcome, LoginFault::kNeedsSecret);
  CHECK(insists.run()[2].empty());
  CHECK(insists.caller.fault() == LoginFault::kLacksSecret);
}

TEST_CASE("a recorded login convinces neither a callee nor a caller") {
  const std::vector<std::string> frames = LoginPair().run();
  LoginPair pair;
  LoginPair::reply_of(pair.callee, frames[0] + frames[2]);
  CHECK(pair.callee.fault() == LoginFault::kWrongPassword);
  LoginPair::reply_of(pair.caller, frames[1] + frames[3]);
  CHECK(pair.caller.fault() == LoginFault::kUnproven);
}

TEST_CASE("a callee cannot return the caller's proof as its own") {
  LoginPair pair;
  std::string proof =
      LoginPair::reply_of(pair.caller, LoginPair::reply_of(pair.callee, pair.hello));
  proof[5] = 4;  // the kind WELCOME
  LoginPair::reply_of(pair.caller, proof);
  CHECK(pair.caller.fault() == LoginFault::kUnproven);
}

TEST_CASE("input that is no login gets no answer") {
  const std::vector<std::string> inputs = {"*1\r\n$4\r\nPING\r\n", "RCmb\1\1\1\1",
                                           "CBLG\1\1\xff\xff", LoginPair().run()[2]};
  for (const std::string& input : inputs) {
    LoginPair pair;
    CHECK(LoginPair::reply_of(pair.callee, input).empty());
    CHECK(pair.callee.fault() == LoginFault::kNotALogin);
  }
}

TEST_CASE("a tag fits one message, at one place, in one direction of one link") {
  const auto is_taken = [](const auto& deliver) {
    LoginPair pair;
    pair.run();
    return deliver(pair, pair.caller.tag_of("vote"));
  };
  CHECK(is_taken([](LoginPair& p, Bytes tag) { return p.callee.is_genuine("vote", tag); }));
  CHECK(!is_taken([](LoginPair& p, Bytes tag) { return p.callee.is_genuine("fail", tag); }));
  CHECK(!is_taken([](LoginPair& p, Bytes tag) { return p.caller.is_genuine("vote", tag); }));
  CHECK(!is_taken([](LoginPair& p, Bytes tag) {
    return p.callee.is_genuine("vote", tag) && p.callee.is_genuine("vote", tag);
  }));
  CHECK(!is_taken([](LoginPair&, Bytes tag) {
    LoginPair other;
    other.run();
    return other.callee.is_genuine("vote", tag);
  }));
}

}  // namespace
}  // namespace cobnut::cluster
