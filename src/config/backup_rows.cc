// The rows of the options about backups on other nodes of a cluster.
#include <array>
#include <climits>

#include "config/option_table.h"

namespace cobnut {
namespace {

constexpr int64_t kBackupsMax = 6;
constexpr std::array<Bytes, 3> kPopsWait = {"auto", "yes", "no"};

const Option kBackupRows[] = {
    {.name = "backup-count",
     .field = &Options::backup_count,
     .max = kBackupsMax,
     .runtime = Runtime::kShared,
     .ours = true,
     .doc = "Synchronous replicas in a cluster: how many replicas must have a write before it is "
            "acknowledged. This many nodes of a shard can fail without losing an acknowledged "
            "write. With cluster-seeds it is 1 by default."},
    {.name = "min-backup-count",
     .field = &Options::min_backup_count,
     .min = -1,
     .max = kBackupsMax,
     .runtime = Runtime::kShared,
     .ours = true,
     .doc =
         "Synchronous replicas that a master keeps waiting for when they are late or gone; 0: it "
         "goes on alone; -1: 1 in a shard with more replicas than backup-count, and in a failover "
         "group as many as remain after the loss of a minority."},
    {.name = "async-backup-count",
     .field = &Options::async_backup_count,
     .max = kBackupsMax,
     .runtime = Runtime::kShared,
     .ours = true,
     .doc = "In a cluster: how many replicas a master should have beyond backup-count. No reply "
            "waits for them."},
    {.name = "fail-on-indeterminate",
     .field = &Options::fail_on_indeterminate,
     .runtime = Runtime::kShared,
     .ours = true,
     .doc = "After 5 seconds without confirmation from enough synchronous replicas, waiting "
            "replies become errors and writes are refused. Off: they are acknowledged without it."},
    {.name = "pops-wait-for-backups",
     .field = enum_field<&Options::pops_wait_for_backups>(),
     .names = kPopsWait,
     .runtime = Runtime::kShared,
     .ours = true,
     .doc = "Whether the reply of a pop waits until synchronous replicas have that pop. If it does "
            "not, a failover repeats a job instead of losing it; auto: blocking pops such as BRPOP "
            "do not wait, and others do."},
    {.name = "failover-after",
     .field = &Options::failover_after,
     .unit = OptionUnit::kMilliseconds,
     .max = INT_MAX,
     .runtime = Runtime::kShared,
     .ours = true,
     .doc = "Milliseconds after which an election stops waiting for unreachable nodes, which may "
            "lose acknowledged writes; 0: never."},
};

}  // namespace

std::span<const Option> backup_rows() { return kBackupRows; }

}  // namespace cobnut
