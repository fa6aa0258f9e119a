// Derives the flag names, ACL categories and key specifications of a command from its row, by the
// rules of Redis 7.0 and in its order. COMMAND INFO and the manual's table print them. Pure.
#pragma once

#include <string_view>
#include <vector>

#include "command_api/command.h"

namespace cobnut {

std::vector<std::string_view> flag_names(const CommandSpec& spec);
std::vector<std::string_view> flag_names(KeyFlags flags);

// Returns all categories: "keyspace", "read", ...
std::span<const std::string_view> acl_categories();
// The categories of one command, without the '@'.
std::vector<std::string_view> acl_categories(const CommandSpec& spec);

// One category, to test many commands against it.
class AclCategory {
 public:
  explicit AclCategory(std::string_view name);  // in lower case; it must outlive the object
  bool includes(const CommandSpec& spec) const;

 private:
  std::string_view name_;
  bool is_slow_;
  uint64_t flag_ = 0;  // the command flag that implies the category, if any
};

// Its key specifications: key_uses, or else the one that keys and key_flags give.
std::vector<KeyUse> key_uses(const CommandSpec& spec);

}  // namespace cobnut
