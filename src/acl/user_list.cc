#include "acl/user_list.h"

#include <algorithm>

#include "base/format.h"
#include "base/text_file.h"

namespace cobnut::acl {
namespace {

constexpr size_t kProblemsToldMax = 100;  // a file of another kind has one in each line
constexpr size_t kNameShownMax = 64;      // bytes
constexpr Bytes kNoBreakSpace = "\u00a0";

// A lone CR ends a line too. Otherwise a comment could hide the users after it.
Bytes take_line(Bytes& text) {
  const Bytes line = text.substr(0, text.find_first_of("\r\n"));
  text.remove_prefix(line.size());
  text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<size_t>(text.size(), 1));
  return line;
}

// What an editor or the habits of another format have done to an aclfile's line, or nothing.
Bytes slip_in_line(Bytes line, std::span<const Bytes> words) {
  if (words.size() < 2 || !equal_ignore_case(words[0], "user")) {
    if (line.find('\0') != Bytes::npos) return kHoldsZeroBytes;
    return line.find(kNoBreakSpace) != Bytes::npos
               ? "it has a no-break space (U+00A0): type a plain blank"
               : "a line has the form: user NAME RULES...";
  }
  const auto is_quoted = [](Bytes rule) { return rule[0] == '"' || rule[0] == '\''; };
  return std::ranges::any_of(words.subspan(2), is_quoted) ? "write the rules without quotes" : "";
}

}  // namespace

Status change_user(UserList& users, Bytes name, std::span<const Bytes> rules,
                   const RuleContext& context, bool shows_secrets) {
  if (const Bytes wrong = name_error(name); !wrong.empty()) return Error{std::string(wrong)};
  const auto old = users.find(name);
  if (old == users.end() && users.size() >= kUsersMax)
    return Error{formatted("There may be at most {} users", kUsersMax)};
  const User fresh(name, context.all_channels);
  Result<User> changed =
      (old == users.end() ? fresh : *old->second).with_rules(rules, context, shows_secrets);
  RETURN_IF_ERROR(changed);
  users[std::string(name)] = std::make_shared<const User>(std::move(*changed));
  return Ok{};
}

UserReader::UserReader(const RuleContext& context, Bytes requirepass)
    : context_(context), has_requirepass_(!requirepass.empty()) {
  users_.emplace(kDefaultUser, std::make_shared<const User>(User::initial(requirepass)));
}

void UserReader::add(Bytes name, std::span<const Bytes> rules, const std::string& place) {
  if (name == kDefaultUser && !std::exchange(has_read_default_, true)) {
    users_.erase(std::string(name));  // its line says all about it
  } else if (users_.contains(name)) {
    return fail(place, "Duplicate user '" + printable(name, kNameShownMax) +
                           "' found: give each user one line");
  }
  if (std::ranges::find(rules, "#") != rules.end())
    return fail(place, "a comment needs a line of its own");
  const Status changed = change_user(users_, name, rules, context_, false);
  if (!changed.ok()) return fail(place, changed.error());
  if (name == kDefaultUser && has_requirepass_ && users_.find(name)->second->is_open()) {
    fail(place,
         "nopass lets anyone in as the user default, although requirepass is set. Remove this "
         "line, replace nopass by >PASSWORD, or remove requirepass");
  }
}

void UserReader::add_file(Bytes bytes, const std::string& path) {
  Result<std::string> decoded = decode_text_file(bytes);
  if (!decoded) return fail(path, decoded.error());
  Bytes text = *decoded;
  for (size_t number = 1; !text.empty(); number++) {
    const Bytes line = take_line(text);
    const std::vector<Bytes> words = rule_words(line);
    if (words.empty() || words[0].starts_with('#')) continue;
    const std::string place = formatted("{}:{}", path, number);
    if (const Bytes slip = slip_in_line(line, words); !slip.empty()) {
      fail(place, slip);
    } else {
      add(words[1], std::span(words).subspan(2), place);
    }
  }
}

void UserReader::fail(const std::string& place, Bytes why) {
  if (++problem_count_ > kProblemsToldMax) return;
  problems_ += (problems_.empty() ? "" : "\n") + printable(place) + ": " + std::string(why);
}

Result<UserList> UserReader::finish() {
  if (problem_count_ == 0) return std::move(users_);
  if (problem_count_ > kProblemsToldMax)
    problems_ += formatted("\n... and {} more", problem_count_ - kProblemsToldMax);
  return Error{problems_};
}

std::string user_line(const User& user) { return "user " + user.name() + " " + user.text(); }

}  // namespace cobnut::acl
