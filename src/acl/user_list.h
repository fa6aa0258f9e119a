// All users by name, and their form in an aclfile: a line "user NAME RULES..." for each. Pure.
#pragma once

#include <map>
#include <span>
#include <string>

#include "acl/user.h"

namespace cobnut::acl {

constexpr size_t kUsersMax = 10'000;

using UserList = std::map<std::string, UserPointer, std::less<>>;

// Applies rules to the user of this name, or to a new one. After an error the list is as it was.
Status change_user(UserList& users, Bytes name, std::span<const Bytes> rules,
                   const RuleContext& context, bool shows_secrets = true);

// Builds a list from the lines of a file, and collects what is wrong with them.
class UserReader {
 public:
  // `requirepass`: the password of `default`, if no line defines that user. A line that leaves it
  // open in spite of `requirepass` is an error.
  UserReader(const RuleContext& context, Bytes requirepass);

  // Each error message starts with `place`: "users.acl:3: user alice".
  void add(Bytes name, std::span<const Bytes> rules, const std::string& place);
  // Reads an aclfile. Lines that are empty or begin with '#' are skipped.
  void add_file(Bytes bytes, const std::string& path);
  // The error has a line for each problem, and no password.
  Result<UserList> finish();

 private:
  void fail(const std::string& place, Bytes why);

  const RuleContext context_;
  UserList users_;
  const bool has_requirepass_;
  bool has_read_default_ = false;
  std::string problems_;
  size_t problem_count_ = 0;
};

std::string user_line(const User& user);  // as in ACL LIST and in an aclfile

}  // namespace cobnut::acl
