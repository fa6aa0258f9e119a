// Copies what FLUSHALL or FUNCTION FLUSH drops beside keys: libraries of functions, and the
// definitions of search indexes. An index that exists is never replaced, but gets the aliases and
// synonyms that it lacks. Main thread.
#pragma once

#include <set>
#include <span>
#include <string>

#include "cli/into/source_server.h"
#include "cli/into/tally.h"
#include "cli/into/target.h"
#include "config/flags.h"

namespace cobnut::cli::into {

class DefinitionCopy {
 public:
  DefinitionCopy(Target& target, const RestoreFlags& flags, Tally& tally)
      : target_(target), flags_(flags), tally_(tally) {}

  Status copy(SourceServer& source);

 private:
  Status copy_library(const std::string& name, const std::string& code);
  Status copy_index(const std::vector<Answer>& commands);
  Status complete_index(const std::string& name, std::span<const Words> additions);
  Result<bool> lacks_alias(const std::string& index, const std::string& alias);
  Status send(const std::string& index, std::span<const Words> commands);

  Target& target_;
  const RestoreFlags& flags_;
  Tally& tally_;
  // Each shard of a cluster has the same definitions, and only the first one's count.
  std::set<std::string> seen_libraries_, seen_indexes_;
};

}  // namespace cobnut::cli::into
