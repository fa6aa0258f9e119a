// The rows of the options about backups on other nodes of a cluster.
#include <climits>

#include "config/option_table.h"

namespace cobnut {
namespace {

constexpr int64_t kBackupsMax = 6;

const Option kBackupRows[] = {
    {.table = "backups",
     .name = "backup-count",
     .field = &Options::backup_count,
     .max = kBackupsMax,
     .runtime = true,
     .ours = true,
     .doc = "In a cluster: how many replicas must have a write before it is answered. So many "
            "nodes of a group may fail without the loss of an answered write."},
    {.table = "backups",
     .name = "async-backup-count",
     .field = &Options::async_backup_count,
     .max = kBackupsMax,
     .runtime = true,
     .ours = true,
     .doc = "In a cluster: how many replicas a master should have beyond backup-count. No reply "
            "waits for them."},
    {.table = "backups",
     .name = "fail-on-indeterminate",
     .field = &Options::fail_on_indeterminate,
     .runtime = true,
     .ours = true,
     .doc = "After 5 seconds without enough backups, waiting replies become errors and writes are "
            "refused. Off: they are answered without a backup."},
    {.table = "backups",
     .name = "failover-after",
     .field = &Options::failover_after,
     .unit = OptionUnit::kMilliseconds,
     .max = INT_MAX,
     .runtime = true,
     .ours = true,
     .doc = "Milliseconds after which an election stops waiting for copies that do not answer, "
            "which may lose answered writes; 0: never."},
};

}  // namespace

std::span<const Option> backup_rows() { return kBackupRows; }

}  // namespace cobnut
