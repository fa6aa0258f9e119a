// `cobnut --list-archive`: the restorable spans, their flushes, and the gaps between them.
#pragma once

#include <cstdint>
#include <string>

#include "archive/bucket.h"

namespace cobnut::archive {

struct Listing {
  std::string text;
  bool has_problems = false;
};
// It finds objects that are missing. Only a restore reads the pieces.
Result<Listing> list_archive(Bucket& bucket);

std::string size_text(uint64_t bytes);  // "12.3 MB"

}  // namespace cobnut::archive
