// The rows of the options about cold values on SSD.
#include <array>

#include "config/option_table.h"

namespace cobnut {
namespace {

constexpr std::array<Bytes, 3> kTierDebugNames = {"no", "always", "in-place"};

const Option kTierRows[] = {
    {.name = "tier-dir",
     .field = &Options::tier_dir,
     .ours = true,
     .doc = "A directory on a local SSD, absolute or relative to dir. At a memory limit, maps with "
            "the field tier move cold values there. Empty: there is no tier."},
    {.name = "tier-size",
     .field = &Options::tier_size,
     .unit = OptionUnit::kMemory,
     .ours = true,
     .doc = "Size of the file in tier-dir, from 2gb to 16384gb. The server reserves it at the "
            "start, and a restart does not keep it."},
    {.name = "tier-segment-size",
     .field = &Options::tier_segment_size,
     .unit = OptionUnit::kMemory,
     .min = 256 << 10,
     .max = 16 << 20,
     .power_of_two = true,
     .ours = true,
     .hidden = true,
     .doc = "For tests: the size of the tier's segments. Values above a quarter of it stay in "
            "memory."},
    {.name = "tier-debug",
     .field = &Options::tier_debug,
     .names = kTierDebugNames,
     .ours = true,
     .hidden = true,
     .doc = "For tests: the mode of DEBUG TIER at the start."},
};

}  // namespace

std::span<const Option> tier_rows() { return kTierRows; }

}  // namespace cobnut
