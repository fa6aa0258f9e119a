// The rows of the options that keep changed settings.
#include "config/option_table.h"

namespace cobnut {
namespace {

constexpr Option kSettingsRows[] = {
    {.table = "process",
     .name = "keep-settings",
     .field = &Options::keep_settings,
     .ours = true,
     .doc = "Changes of users, maps and options outlive a restart, and reach all members of a "
            "failover group."},
    {.table = "process",
     .name = "load-kept-settings",
     .field = &Options::load_kept_settings,
     .ours = true,
     .doc = "With no, a start ignores the kept settings, and renames their file. Give it only as a "
            "flag."},
};

}  // namespace

std::span<const Option> settings_rows() { return kSettingsRows; }

}  // namespace cobnut
