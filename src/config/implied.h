// Options that follow from others: a failover group has the AOF, the AOF keeps the settings, and so
// on. A rule counts only for an option that is not written, and puts its value into the option's
// field. So all other code reads the field, and CONFIG GET shows it. Any thread.
#pragma once

#include <string>
#include <vector>

#include "base/bytes.h"
#include "config/option_table.h"
#include "config/options.h"

namespace cobnut {

bool may_be_implied(const Option& option);  // whether it has a rule

// Gives each option that has a rule, and is not written, its implied value or its default. The
// start may call it again after it has changed `options.found`.
void imply_options(Options& options);

// The same for a running server, whose options have changed from `before` to `after`. Options that
// CONFIG SET cannot change stay as they are.
void follow_implied(const Options& before, Options& after);

// For CONFIG REWRITE: makes `file` differ from `running` only where it needs a line. An option that
// is not written needs none, and a written default needs one if a rule says otherwise.
void imply_as_running(Options& file, const Options& running);

struct ImpliedOption {
  const Option* option;
  std::string value;  // as redis.conf writes it
  Bytes reason;       // It follows the word "because".

  std::string line() const;  // "appendonly yes"
};
std::vector<ImpliedOption> implied_options(const Options& options);

}  // namespace cobnut
