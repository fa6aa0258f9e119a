// list_archive() carries out `cobnut --list-archive`. It lists the spans of time that can be
// restored, their flushes, and the gaps between them.
#pragma once

#include <cstdint>
#include <string>

#include "archive/bucket.h"
#include "archive/format/objects.h"

namespace cobnut::archive {

struct Listing {
  std::string text;
  bool has_problems = false;
};
// The listing reports missing objects as problems. It reads no piece, so it finds no damaged one.
Result<Listing> list_archive(Bucket& bucket);

std::string flush_line(const Flush& flush, const std::string& point);
std::string size_text(uint64_t bytes);  // It returns a text such as "12.3 MB".

}  // namespace cobnut::archive
