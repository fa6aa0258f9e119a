#include "replication/replica/part_disk_use.h"

#include <algorithm>
#include <span>

#include "base/text.h"
#include "executor/admission/disk_use.h"
#include "executor/replay.h"
#include "replication/replica/hidden_command.h"

namespace cobnut::replication {
namespace {

DiskUse disk_use_of_request(std::span<const Bytes> argv) {
  const CommandSpec* const spec = replayed_row(argv);
  if (spec == nullptr || (spec->flags & kWrite) == 0) return DiskUse::kNothing;
  return spec->flags & kDenyOom ? DiskUse::kGrow : disk_use_of_command(*spec);
}

}  // namespace

DiskUse disk_use_of_part(const StreamPart& part) {
  DiskUse use = DiskUse::kNothing;
  const auto add = [&](std::span<const Bytes> argv) {
    use = std::max(use, disk_use_of_request(argv));
  };
  for (size_t i = 0; i < part.requests.size() && use != DiskUse::kGrow; i++) {
    const std::span<const Bytes> argv = part.argv_of(part.requests[i]);
    equal_ignore_case(argv[0], "echo") ? with_hidden_command(argv, add) : add(argv);
  }
  return use;
}

}  // namespace cobnut::replication
