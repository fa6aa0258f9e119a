// No rules may crash their reader. A user that they make comes back the same from its line in a
// file, and a pattern matches what the pattern of KEYS matches.
#include <string>
#include <vector>

#include "acl/testing/test_catalog.h"
#include "acl/user_list.h"

using namespace cobnut;
using namespace cobnut::acl;

// Random bytes never make a rule: most of them stand for a piece of one. A '$' ends a word.
static std::string spelled(const uint8_t* data, size_t size) {
  const std::vector<Bytes> pieces = rule_words(
      "$on $off $nopass $reset $>a $<a $+get $-get $+config $-config|set $+select|0 $-@fast "
      "$+@string $+@all $-@all $~a $%R~ $%W~ $~ $& $resetkeys $allchannels $clearselectors $( $) "
      "$alldbs $-@array $+ft. $(~b) ) * ? a b | \\ [");
  std::string text;
  for (size_t i = 0; i < size; i++) {
    text += data[i] < 240 ? pieces[data[i] % pieces.size()]
                          : Bytes(reinterpret_cast<const char*>(data) + size - 1 - i, 1);
  }
  return text;
}

static void check_same_rights(const Selector& a, const Selector& b) {
  for (size_t number = 0; number <= testing::kConfigSet + 1; number++) {
    ASSERT(a.allows_command(number) == b.allows_command(number));
    ASSERT(a.allows_first_argument(number, "0") == b.allows_first_argument(number, "0"));
  }
  for (const Bytes name : {"", "a", "ab"}) {
    ASSERT(a.allows_channel(name) == b.allows_channel(name));
    for (KeyNeeds needs = 0; needs <= kReadsAndWrites; needs++)
      ASSERT(a.allows_key(name, needs) == b.allows_key(name, needs));
  }
}

static void check_rules(Bytes text, bool all_channels) {
  UserList users;
  for (size_t begin = 0, end = 0; begin < text.size(); begin = end + 1) {
    end = std::min(text.find('$', begin), text.size());
    const Bytes rule = text.substr(begin, end - begin);
    static_cast<void>(change_user(users, "u", {&rule, 1}, {testing::catalog(), all_channels}));
  }
  if (users.empty()) return;
  const User& user = *users.at("u");
  UserReader reader({testing::catalog(), !all_channels}, "");
  reader.add_file(user_line(user), "fuzz");
  const UserPointer again = reader.finish()->at("u");
  ASSERT(again->text() == user.text());
  check_same_rights(again->root(), user.root());
}

static void check_pattern(const uint8_t* data, size_t size) {
  constexpr Bytes kSigns = "aab**?[]\\^-";
  std::string text;
  for (size_t i = 0; i < size && i < 10; i++) text += kSigns[data[i] % kSigns.size()];
  for (size_t cut = 0; cut <= text.size(); cut++) {
    const Bytes pattern = Bytes(text).substr(0, cut), name = Bytes(text).substr(cut);
    ASSERT(Pattern(pattern).matches(name) == glob_match(pattern, name));
  }
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string text = spelled(data, size);
  check_rules(text, size % 2 == 0);
  check_pattern(data, size);
  for (char& c : text) c = c == '$' ? ' ' : c == '?' ? '\n' : c;
  UserReader reader({testing::catalog()}, "");
  reader.add_file("user u " + text, "fuzz");
  static_cast<void>(reader.finish());
  return 0;
}
