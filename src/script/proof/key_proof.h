// Proves from its bytecode that a script uses no keys other than its KEYS. README.md says how.
//
// A proof holds for each ARGV that meets its conditions, for all KEYS and replies, and whatever ran
// in the interpreter before. It says of each command that the script calls:
//   - `script-keys declared` admits it, and each of its keys is an element of KEYS;
//   - it needs no other shard and no other database.
// "Not proven" says nothing about the script. The time and memory of a proof have fixed limits.
// Any thread.
#pragma once

#include <vector>

#include "base/bytes.h"
#include "script/proof/condition.h"

struct lua_State;

namespace cobnut {

class CommandTable;

struct KeyProof {
  Bytes obstacle;           // a static text that says why there is no proof; empty if there is one
  int line = 0;             // the obstacle's line; 0 if it concerns the whole script
  bool calls_time = false;  // the script may call TIME; valid only if there is a proof
  std::vector<ProofCondition> conditions;  // empty for most proofs, and if there is no proof

  bool is_proven() const { return obstacle.empty(); }
};

// Leaves Lua's stack as it is, takes none of Lua's memory and raises no Lua error.
// REQUIRES: the compiled script is on top of the stack. No command will be renamed any more.
KeyProof prove_keys(lua_State* lua, const CommandTable& commands);

}  // namespace cobnut
