// The rows of the options about users. TOML files have them in [security], or in the table that
// the row names.
#include <array>

#include "config/option_table.h"

namespace cobnut {
namespace {

constexpr std::array<Bytes, 2> kNewChannels = {"allchannels", "resetchannels"};

constexpr Option kUserRows[] = {
    {.table = "redis",
     .name = "aclfile",
     .field = &Options::aclfile,
     .doc = "File with the users. It is read at startup and by ACL LOAD, and written by ACL SAVE; "
            "empty: none."},
    {.table = "redis",
     .name = "acl-pubsub-default",
     .field = enum_field<&Options::acl_pubsub_default>(),
     .names = kNewChannels,
     .runtime = Runtime::kShared,
     .doc = "Whether a new user may use all channels, or none."},
    {.table = "redis",
     .name = "acllog-max-len",
     .field = &Options::acllog_max_len,
     .runtime = Runtime::kShared,
     .doc = "Entries that ACL LOG keeps."},
};

}  // namespace

std::span<const Option> user_rows() { return kUserRows; }

}  // namespace cobnut
