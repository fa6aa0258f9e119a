// A condition of a proof, for a redis.call that takes its command from ARGV. Any thread.
#pragma once

#include <cstddef>
#include <span>
#include <string>

#include "base/bytes.h"
#include "script/proof/abstract_value.h"

namespace cobnut {

class CommandTable;

// ARGV[n] must name a command that the proof would accept as a constant in the same place.
class ProofCondition {
 public:
  // REQUIRES: argv[0] is an element of ARGV.
  explicit ProofCondition(const proof::AbstractList& argv);

  // `arguments` is the ARGV of a call. REQUIRES: the proof was made with these commands.
  bool holds(std::span<const Bytes> arguments, const CommandTable& commands) const;
  // For the server log: "ARGV[2] names a command with keys only at 1, 3".
  std::string text() const;

  bool operator==(const ProofCondition&) const = default;

 private:
  size_t position_;  // in ARGV, from 1
  // It only tells keys from other values, so that similar calls have equal conditions.
  proof::AbstractList argv_;
};

}  // namespace cobnut
