// What a script may do outside of its interpreter. command_host.h implements it.
#pragma once

#include <span>

#include "base/bytes.h"

namespace cobnut {

class ScriptHost {
 public:
  virtual ~ScriptHost() = default;

  // redis.call: runs a command. The reply is in this version of the protocol, and lives until the
  // next call on this thread.
  virtual Bytes call(std::span<const Bytes> argv, int resp) = 0;
  // redis.acl_check_cmd: whether the user may run it; -1: there is no such command.
  virtual int may_run(std::span<const Bytes> argv) = 0;
  // Is asked every few thousand instructions. True: the script has to end now, as it was killed.
  virtual bool is_killed() = 0;
  // The error of a command has ended the script, which has not caught it.
  virtual void note_uncaught(Bytes /*error*/) {}
};

}  // namespace cobnut
