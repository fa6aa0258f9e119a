// The keys of a dump file. The census loads and drops each value, so it finds the damage that a
// start would find.
//
// Cost: large lists, sets, sorted sets and hashes are read in parts. Any other value is in memory
// whole while it is read.
#pragma once

#include <memory>
#include <string>

#include "cli/check/keys/census.h"
#include "persist/file_bytes.h"

namespace cobnut::cli::check {

class DumpKeys final : public ValueReader {
 public:
  // Call it once, before fetch().
  Result<rdb::FileInfo> take_census(const std::string& path, Census& census);
  Result<std::vector<FetchedValue>> fetch(std::span<const SampledKey* const> keys) override;

 private:
  std::unique_ptr<FileBytes> file_;
};

}  // namespace cobnut::cli::check
