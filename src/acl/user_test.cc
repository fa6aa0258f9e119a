#include <doctest/doctest.h>

#include "acl/denial_log.h"
#include "acl/testing/test_catalog.h"
#include "acl/user_list.h"

namespace cobnut::acl::testing {
namespace {

Result<User> after(Bytes rules) {
  return User("u", false).with_rules(rule_words(rules), {catalog()});
}

std::string text_after(Bytes rules) {
  Result<User> user = after(rules);
  return user.ok() ? user->text() : user.error();
}

TEST_CASE("the later rule wins, and a command brings its subcommands") {
  const Selector rights = after("+@string -set +config -config|set +select|0")->root();
  CHECK(rights.allows_command(kGet));
  CHECK(!rights.allows_command(kSet));
  CHECK(rights.allows_command(kConfigGet));
  CHECK(!rights.allows_command(kConfigSet));
  CHECK(!rights.allows_command(kSelect));
  CHECK(rights.allows_first_argument(kSelect, "0"));
  CHECK(!rights.allows_first_argument(kSelect, "1"));
  CHECK(!after("+select|0 -@fast")->root().allows_first_argument(kSelect, "0"));
}

TEST_CASE("rules are shown in their order, without those that a later one overrides") {
  CHECK(after("+GET +@fast -get +config|get +config")->root().commands_text() ==
        "-@all +@fast -get +config");
  CHECK(after("+get allcommands -set")->root().commands_text() == "+@all -set");
  CHECK(text_after("on nopass %R~a %W~a %W~b &c ( +get ~d )") ==
        "on nopass sanitize-payload ~a %W~b resetchannels &c -@all (~d resetchannels -@all +get)");
  CHECK(text_after("on >a ~* skip-sanitize-payload (+get) reset") == text_after(""));
}

TEST_CASE("a prefix is allowed by a literal beginning of it and a star") {
  const auto allows = [](Bytes rules, Bytes prefix, KeyNeeds needs = kReadsAndWrites) {
    return after(rules)->root().allows_prefix(prefix, needs);
  };
  for (const Bytes rules : {"allkeys", "~*", "~u*", "~other ~user:*", "~us\\er*"})
    CHECK_MESSAGE(allows(rules, "user:"), rules);
  for (const Bytes rules : {"", "~user:", "~user:?", "~user:1*", "~user:\\*", "~user:*1", "~[u]*",
                            "%R~user:*", "%R~user:* %W~u*"})
    CHECK_MESSAGE(!allows(rules, "user:"), rules);
  CHECK(allows("%R~*", "", kReads));
  CHECK(!allows("~u*", "", kReads));
  CHECK(!allows("~a?*", "a?"));
  CHECK(allows("~a\\?*", "a?"));
}

TEST_CASE("one pattern must give all that a command needs") {
  const Selector rights = after("%R~a* %W~*z ~b?")->root();
  CHECK(rights.allows_key("a", kReads));
  CHECK(rights.allows_key("z", 0));
  CHECK(!rights.allows_key("a", kWrites));
  CHECK(!rights.allows_key("az", kReadsAndWrites));
  CHECK(rights.allows_key("b1", kReadsAndWrites));
  CHECK(!rights.allows_key("b12", 0));
  CHECK(after("~* &* +@all")->may_do_everything());
  for (const Bytes rules : {"~* +@all", "%R~* &* +@all", "~* &* +@all -get", "~* &* (+@all)"})
    CHECK(!after(rules)->may_do_everything());
}

TEST_CASE("passwords") {
  const std::string abc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
  CHECK(password_hash("abc") == abc);
  CHECK(after("on >x #" + abc)->accepts(abc));
  CHECK(after("on nopass")->accepts(abc));
  for (const Bytes rules : {">abc", "on", "on >abc <abc", "on nopass >x", "on >abc resetpass"})
    CHECK(!after(rules)->accepts(abc));
}

TEST_CASE("a wrong rule is named") {
  for (const Bytes rule : {"x", "+nosuch", "-@nosuch", "-select|0", "+select|", "+config|x",
                           "+config|get|x", "%~a", "%X~a", "#12", "<a", "(on)", "(~a))"})
    CHECK(text_after(rule).starts_with("Error in ACL SETUSER modifier '" + std::string(rule)));
  CHECK(text_after("(+get").starts_with("Unmatched parenthesis"));
  CHECK(!after("~* ~a").ok());
  CHECK(!after("&* &a").ok());
  const Bytes two_lines[] = {"+select|0\nuser"};
  CHECK(!User("u", false).with_rules(two_lines, {catalog()}).ok());
}

TEST_CASE("the limits of users and of rules are named") {
  const std::string half = "~" + std::string(kRulesBytesMax / 2, 'a');
  UserList users;
  CHECK(change_user(users, "u", rule_words(half), {catalog()}).ok());
  CHECK(change_user(users, "u", rule_words(half + "b"), {catalog()}).error() ==
        "The rules of a user may take at most 65536 bytes");
  while (users.size() < kUsersMax) users.emplace(std::to_string(users.size()), users.at("u"));
  CHECK(change_user(users, "v", {}, {catalog()}).error() == "There may be at most 10000 users");
  CHECK(change_user(users, "u", {}, {catalog()}).ok());
}

TEST_CASE("a file's problems are all told, and without passwords") {
  UserReader reader({catalog()}, "");
  reader.add_file("user a on\r\n# b\ruser a\nb\nuser c (>secret)\nuser default\nuser default", "f");
  CHECK(reader.finish().error() ==
        "f:3: Duplicate user 'a' found: give each user one line\n"
        "f:4: a line has the form: user NAME RULES...\n"
        "f:5: Error in ACL SETUSER modifier '(>...': Syntax error\n"
        "f:7: Duplicate user 'default' found: give each user one line");
}

TEST_CASE("the log joins equal entries for a minute, and keeps the newest") {
  DenialLog log;
  log.set_length_max(2);
  const auto add = [&](Bytes key, int64_t now_ms) {
    log.add(Reason::kKey, "toplevel", key, "u", "", now_ms);
  };
  add("a", 0);
  add("b", 1);
  add("a", 60'000);
  CHECK(log.newest(1).at(0).count == 2);
  CHECK(log.newest(1).at(0).id == 0);
  add("a", 120'001);
  CHECK(log.newest(9).size() == 2);
  CHECK(log.newest(1).at(0).id == 2);
  add(std::string(5000, 'k'), 120'002);
  CHECK(log.newest(1).at(0).object.size() == DenialLog::kTextBytesMax);
  CHECK(log.count(Reason::kKey) == 5);
}

}  // namespace
}  // namespace cobnut::acl::testing
