// The command and category names that ACL rules may use. This directory knows no command: its
// caller fills a Catalog in.
#pragma once

#include <bitset>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace cobnut::acl {

constexpr size_t kCommandBits = 1024;  // one for each command and subcommand: 128 bytes
using CommandSet = std::bitset<kCommandBits>;

struct Catalog {
  struct Command {
    size_t number = 0;         // its index in a CommandSet
    CommandSet family;         // itself and its subcommands
    CommandSet synonyms = {};  // other commands that a rule with this name covers too
  };
  // Names are in lower case: "get", "client|list"; "read", without the '@'.
  std::map<std::string, Command, std::less<>> commands;
  std::map<std::string, CommandSet, std::less<>> categories;

  // Some commands that only Cobnut has can do what commands of Redis do. Rules that deny one of
  // `of_redis` deny all of `of_cobnut` too, except those that a rule allows by their own names.
  struct Counterparts {
    CommandSet of_redis, of_cobnut;
  };
  std::vector<Counterparts> counterparts;
};

// The settings that affect the meaning of a rule.
struct RuleContext {
  const Catalog& catalog;
  bool all_channels = false;  // acl-pubsub-default: what a new user or selector may use
};

}  // namespace cobnut::acl
