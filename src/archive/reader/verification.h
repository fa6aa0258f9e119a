// verify_archive() carries out `cobnut --verify-archive`. It reads every manifest, base and piece,
// and verifies their checksums.
#pragma once

#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

#include "archive/reader/piece_reader.h"

namespace cobnut::archive {

struct Verification {
  uint64_t objects = 0, bytes = 0;
  std::vector<std::string> problems;
};

// A master may prune meanwhile, so an object that has gone is no problem here. list_archive() finds
// those that a point needs.
Result<Verification> verify_archive(const OpenBucket& open, FILE* progress);

}  // namespace cobnut::archive
