// The rows of the options about data on disk.
#include <array>
#include <climits>

#include "config/durations.h"
#include "config/option_checks.h"
#include "config/option_table.h"

namespace cobnut {
namespace {

std::string check_warm_restart(std::string& text) {
  return parse_duration_ms(text, 365 * kDayMs) ? ""
                                               : "argument must be a duration such as 5m, or none";
}

constexpr std::array<Bytes, 3> kFsync = {"everysec", "always", "no"};
constexpr std::array<Bytes, 3> kRdbReaders = {"redis-7.0", "redis-8.8", "valkey-9.1"};
constexpr std::array<Bytes, 3> kLogCorrupt = {"stop", "cut", "skip"};

const Option kPersistenceTable[] = {
    {.name = "save",
     .field = &Options::save,
     .runtime = Runtime::kLocal,
     .is_multi_arg = true,
     .check = check_save,
     .doc =
         "Save all keys to dbfilename from time to time. \"900 1 300 10\": after 900 seconds if at "
         "least one key has changed, after 300 if ten have; empty: only when asked. A redis.conf "
         "without a save line has Redis's: \"3600 1 300 100 60 10000\"."},
    {.name = "dbfilename",
     .field = &Options::dbfilename,
     .runtime = Runtime::kLocal,
     .guarded = true,
     .check = check_dbfilename,
     .doc = "The RDB snapshot file in dir. It is read at startup if it exists. Empty: none, and "
            "SAVE fails."},
    {.name = "rdbcompression",
     .field = &Options::rdbcompression,
     .runtime = Runtime::kLocal,
     .doc = "Compress long strings in the RDB file."},
    {.name = "rdbchecksum",
     .field = &Options::rdbchecksum,
     .doc = "End the RDB file with a checksum, which is verified at startup."},
    {.name = "rdb-reader",
     .field = enum_field<&Options::rdb_reader>(),
     .names = kRdbReaders,
     .runtime = Runtime::kShared,
     .ours = true,
     .doc = "The server that is to read the RDB file and DUMP, and the version of Redis replicas. "
            "It changes only streams with a field or value of 16378, 2097146 or 268435450 bytes. "
            "redis-7.0 also suits Redis up to 8.6, and Valkey other than 9.1."},
    {.name = "stop-writes-on-bgsave-error",
     .field = &Options::stop_writes_on_bgsave_error,
     .runtime = Runtime::kLocal,
     .doc = "Refuse writes while the last save has failed and there are save points."},
    {.name = "key-load-delay",
     .field = &Options::key_load_delay,
     .min = INT_MIN,
     .max = INT_MAX,
     .runtime = Runtime::kUnkept,
     .hidden = true,
     .doc = "For tests: the start waits this many microseconds before each key; negative: one "
            "microsecond for this many keys."},
    {.name = "warm-restart",
     .field = &Options::warm_restart,
     .runtime = Runtime::kLocal,
     .ours = true,
     .check = check_warm_restart,
     .doc = "Without the AOF, a graceful stop leaves the keys for one start within this time, such "
            "as 5m; none: it does not."},
    {.name = "appendonly",
     .field = &Options::appendonly,
     .runtime = Runtime::kLocal,
     .doc = "Keep every change on disk. It goes to the append-only log (AOF), the directory `log` "
            "in dir, which is read at startup."},
    {.name = "appendfsync",
     .field = enum_field<&Options::appendfsync>(),
     .names = kFsync,
     .runtime = Runtime::kShared,
     .doc =
         "When changes are synced to the disk: everysec: a power cut costs about a second; always: "
         "replies wait for it; no: after every 8 MB."},
    {.name = "appenddirname",
     .field = &Options::appenddirname,
     .check = check_appenddirname,
     .doc = "Directory in dir with the append-only files of Redis, which the first start with "
            "appendonly imports."},
    {.name = "appendfilename",
     .field = &Options::appendfilename,
     .check = check_appendfilename,
     .doc = "The prefix of the file names in appenddirname."},
    {.name = "auto-aof-rewrite-min-size",
     .field = &Options::auto_aof_rewrite_min_size,
     .unit = OptionUnit::kMemory,
     .runtime = Runtime::kLocal,
     .doc = "The AOF is compacted automatically only when it has at least this size."},
    {.name = "auto-aof-rewrite-percentage",
     .field = &Options::auto_aof_rewrite_percentage,
     .max = INT_MAX,
     .runtime = Runtime::kLocal,
     .doc = "The AOF is compacted when it exceeds its live data by this percentage; 0: only by "
            "BGREWRITEAOF."},
    {.name = "aof-load-truncated",
     .field = &Options::aof_load_truncated,
     .runtime = Runtime::kLocal,
     .doc =
         "Start even if the AOF is truncated, as after a power cut, and drop its incomplete end."},
    {.name = "skip-unsupported-keys",
     .field = &Options::skip_unsupported_keys,
     .runtime = Runtime::kLocal,
     .ours = true,
     .doc = "Load the data of Redis or Valkey without the keys whose types Cobnut lacks, such as "
            "vector sets. A replica also skips its master's writes to them."},
    {.name = "log-corrupt",
     .field = enum_field<&Options::log_corrupt>(),
     .names = kLogCorrupt,
     .ours = true,
     .doc = "What to do if the AOF is damaged before its end. stop: do not start; cut: drop all "
            "that follows; skip: drop only the damaged part."},
    {.name = "min-free-disk",
     .field = &Options::min_free_disk,
     .unit = OptionUnit::kMemory,
     .runtime = Runtime::kLocal,
     .ours = true,
     .doc =
         "With less free space on the disk of the AOF, commands that need space are refused. "
         "Below a quarter of it, only removals are served; 0: only when the disk is nearly full."},
};

}  // namespace

std::span<const Option> persistence_rows() { return kPersistenceTable; }

}  // namespace cobnut
