// The notation of CommandSpec::syntax: the arguments of a command in one line, much as redis-cli's
// help shows them. COMMAND DOCS makes its tree of arguments from it, and redis-cli its hints from
// that tree. tests/differ/command_rows.py prints the line of any command that redis-server has.
//
//   key  value  count          an argument. syntax.cc lists the types that follow from a name; all
//                              others are strings, unless the type is written: increment:double
//   [a]                        optional
//   a...                       once or more
//   NX                         this word itself, a "pure token". It is called nx; change=CH is a
//                              token CH that is called change
//   EX seconds                 an argument after a word of its own
//   GET... pattern             the same, where the word is repeated with each argument
//   when{NX | XX}              one of several
//   pair{field value}...       several that belong together, here once or more
//   LIMIT limit{offset count}  the same after a word
//   destination:key#1          a key that the command's key specification 1 describes; without a
//                              number it is specification 0
//   GET@6.2.0                  an argument that is newer than its command
//   ip:string!2.8              an argument that is deprecated since this version
//
// What follows a name or token comes in this order:
//
//   =token :type #specification @since !until {...} ...
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut {

struct ArgumentDoc {
  std::string name;
  Bytes type;                  // "key", "string", "oneof", "block", ... as COMMAND DOCS writes it
  std::optional<Bytes> token;  // may be empty: MIGRATE's ""
  Bytes since, deprecated_since;
  int key_spec = -1;
  bool optional = false, multiple = false, multiple_token = false;
  std::vector<ArgumentDoc> arguments;  // only oneof and block have some
};

// The views point into `text`. An error says what is wrong and where: a mistake in a row.
Result<std::vector<ArgumentDoc>> parse_syntax(Bytes text);

}  // namespace cobnut
