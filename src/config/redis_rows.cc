// The options of Redis and Valkey that have no effect here, or whose use is refused: those of Redis
// 7.0 to 8.8 with its modules, and of Valkey 8 to 9.1. A feature that comes takes its rows to
// option_rows.cc. Names, ranges, defaults and what CONFIG SET may change are those of the first
// release that has the option. For modules, CONFIG SET takes every option, and the default of a
// fixed setting of search is the value in force here.
#include <array>
#include <climits>

#include "config/option_checks.h"
#include "config/option_table.h"

namespace cobnut {
namespace {

// Why there is no effect.
constexpr Bytes kOwnLog = "the AOF has files and a pace of its own";
constexpr Bytes kOwnRepair = "log-corrupt says what to do about damage to the AOF";
constexpr Bytes kKnownFiles = "a file is read if all that it holds is known";
constexpr Bytes kSyncsInPieces = "a file always goes to the disk in pieces of 4 MB";
constexpr Bytes kSanitizesAlways = "payloads are always validated in full";
constexpr Bytes kRestsForDisk = "a replica takes no more changes than its disk does";
constexpr Bytes kOneSync = "there is one way to sync, through a file";
constexpr Bytes kFollowsMaster = "a replica removes a key only when its master does";
constexpr Bytes kOneAddress = "clients get the address that other nodes get, or the hostname";
constexpr Bytes kOwnDhGroups = "OpenSSL chooses the parameters of Diffie-Hellman by itself";
constexpr Bytes kNoSamples = "eviction tracks the age of every key, and sizes its own samples";
constexpr Bytes kWholeEntries = "defragmentation moves whole keys, and skips large collections";
constexpr Bytes kFreedInSlices = "large values are always freed in the background";
constexpr Bytes kOwnPace = "expiry and table growth set their own pace";
constexpr Bytes kOwnPages = "nothing is forked; the pools decide about their pages";
constexpr Bytes kOwnBanner = "the banner is always the same";
constexpr Bytes kOwnThreads = "the option threads decides";
constexpr Bytes kOneCrashReport =
    "a crash logs one stack trace, and then its signal ends the process";
constexpr Bytes kNoWatchdog = "there is no watchdog: /health/live reports a stalled thread";
constexpr Bytes kNoSystemCheck = "the system is not checked at start";
constexpr Bytes kNoOomScore = "the kernel's OOM score is left alone";
constexpr Bytes kNoTitle = "the process keeps its title, without any secret";
constexpr Bytes kNoSocketMark = "sockets are not marked";
constexpr Bytes kByteOrder = "texts are compared byte by byte, on every machine";
constexpr Bytes kAcceptsAll = "connections are accepted as they come";
constexpr Bytes kRepliesAsRedis = "replies are always those of Redis";
constexpr Bytes kOwnMoves = "slot migrations set their own pace and limits";
constexpr Bytes kSavesNodes = "nodes.conf is always on disk before other nodes hear of a change";
constexpr Bytes kOwnGossip = "gossip sets its own pace";
constexpr Bytes kNoSampling = "commands and keys are not sampled for statistics";
constexpr Bytes kOwnReload = "the option tls-reload-seconds decides";
constexpr Bytes kNoArrays = "there are no arrays and no vector sets";
constexpr Bytes kOwnSlowlog = "the slow log always cuts a command at the same length";
constexpr Bytes kOneLua = "scripts always have the same Lua functions";
constexpr Bytes kNoMultipath = "there is no Multipath TCP";
constexpr Bytes kOwnTests = "it serves the tests of Redis itself";
constexpr Bytes kNoTimeSeries = "there are no time series";
constexpr Bytes kNoCuckoo = "there are no Cuckoo filters";
constexpr Bytes kFixedSearchLimits = "the limits of search are fixed";
constexpr Bytes kWholeResults = "a query returns its whole result, or an error";
constexpr Bytes kFixedTextRules = "the rules for words and scores are fixed";
constexpr Bytes kOwnSearchThreads = "the options threads and search-threads decide";
constexpr Bytes kOwnIndexes = "search indexes have structures and a pace of their own";

// Why a value is refused: who asks for it relies on it.
constexpr Bytes kOneDatabase = "a cluster has only database 0";
constexpr Bytes kOwnSeed = "the order of SCAN cannot be chosen";
constexpr Bytes kNoRdma = "there is no RDMA";
constexpr Bytes kNoExtensions = "search cannot load extensions";

constexpr std::array<Bytes, 3> kSanitize = {"no", "yes", "clients"};
constexpr std::array<Bytes, 4> kDisklessLoad = {"disabled", "on-empty-db", "swapdb",
                                                "flush-before-load"};
constexpr std::array<Bytes, 2> kVersionCheck = {"strict", "relaxed"};
constexpr std::array<Bytes, 2> kSaveBehaviors = {"sync", "best-effort"};
constexpr std::array<Bytes, 4> kOomScore = {"no", "yes", "relative", "absolute"};
constexpr std::array<Bytes, 2> kSearchOnTimeout = {"return", "fail"};
constexpr std::array<Bytes, 3> kSearchOnOom = {"return", "fail", "ignore"};
constexpr std::array<Bytes, 2> kSeriesEncodings = {"compressed", "uncompressed"};
constexpr std::array<Bytes, 6> kSeriesDuplicates = {"block", "first", "last", "min", "max", "sum"};

// What a row has beside its name, its default and the reason.
struct RowExtras {
  Bytes alias;
  bool start_only = false, guarded = false, secret = false, hidden = false, is_multi_arg = false;
  std::string (*check)(std::string& text) = nullptr;
};

constexpr Option row(StoredKind kind, Bytes name, Bytes initial, Bytes missing,
                     const RowExtras& more) {
  return {.name = name,
          .field = StoredField{kind, initial},
          .runtime = more.start_only ? Runtime::kNo : Runtime::kLocal,
          .guarded = more.guarded,
          .secret = more.secret,
          .hidden = more.hidden,
          .is_multi_arg = more.is_multi_arg,
          .alias = more.alias,
          .missing = missing,
          .check = more.check};
}
constexpr Option yes_no(Bytes name, Bytes initial, Bytes missing, const RowExtras& more = {}) {
  return row(StoredKind::kYesNo, name, initial, missing, more);
}
constexpr Option text(Bytes name, Bytes initial, Bytes missing, const RowExtras& more = {}) {
  return row(StoredKind::kText, name, initial, missing, more);
}
constexpr Option one_of_names(std::span<const Bytes> names, Bytes name, Bytes initial,
                              Bytes missing, const RowExtras& more = {}) {
  Option option = row(StoredKind::kName, name, initial, missing, more);
  option.names = names;
  return option;
}
constexpr Option number(Bytes name, Bytes initial, int64_t min, uint64_t max, Bytes missing,
                        const RowExtras& more = {}) {
  Option option = row(StoredKind::kNumber, name, initial, missing, more);
  option.min = min;
  option.max = max;
  return option;
}
constexpr Option memory(Bytes name, Bytes initial, int64_t min, uint64_t max, Bytes missing,
                        const RowExtras& more = {}) {
  Option option = number(name, initial, min, max, missing, more);
  option.unit = OptionUnit::kMemory;
  return option;
}
// No value but the default is taken.
constexpr Option refused(Option option) {
  option.refused = option.missing;
  option.missing = {};
  return option;
}

const Option kRedisTable[] = {
    // -- redis: persistence
    yes_no("aof-disable-auto-gc", "no", kOwnLog),
    memory("aof-load-corrupt-tail-max-size", "0", 0, INT64_MAX, kOwnRepair),
    yes_no("aof-rewrite-incremental-fsync", "yes", kOwnLog),
    yes_no("aof-timestamp-enabled", "no", kOwnLog),
    yes_no("aof-use-rdb-preamble", "yes", kOwnLog),
    memory("loading-process-events-interval-bytes", "2097152", 1024, INT_MAX, kOwnTests,
           {.hidden = true}),
    yes_no("no-appendfsync-on-rewrite", "no", kOwnLog),
    yes_no("rdb-del-sync-files", "no", kOneSync),
    one_of_names(kVersionCheck, "rdb-version-check", "strict", kKnownFiles),
    yes_no("rdb-save-incremental-fsync", "yes", kSyncsInPieces),
    one_of_names(kSanitize, "sanitize-dump-payload", "no", kSanitizesAlways),
    // -- redis: replication
    yes_no("dual-channel-replication-enabled", "no", kOneSync),
    one_of_names(kDisklessLoad, "repl-diskless-load", "disabled", kOneSync),
    yes_no("repl-diskless-sync", "yes", kOneSync),
    number("repl-diskless-sync-delay", "5", 0, INT_MAX, kOneSync),
    number("repl-diskless-sync-max-replicas", "0", 0, INT_MAX, kOneSync),
    yes_no("repl-mptcp", "no", kNoMultipath),
    yes_no("repl-rdb-channel", "yes", kOneSync, {.hidden = true}),
    memory("replica-full-sync-buffer-limit", "0", 0, INT64_MAX, kOneSync),
    yes_no("replica-ignore-disk-write-errors", "no", kRestsForDisk),
    yes_no("replica-ignore-maxmemory", "yes", kFollowsMaster, {.alias = "slave-ignore-maxmemory"}),
    yes_no("replica-lazy-flush", "no", kOneSync, {.alias = "slave-lazy-flush"}),
    // -- redis: cluster
    text("cluster-announce-client-ipv4", "", kOneAddress, {.check = check_ip4}),
    text("cluster-announce-client-ipv6", "", kOneAddress, {.check = check_ip6}),
    number("cluster-announce-client-port", "0", 0, 65535, kOneAddress),
    number("cluster-announce-client-tls-port", "0", 0, 65535, kOneAddress),
    number("cluster-compatibility-sample-ratio", "0", 0, 100, kNoSampling),
    one_of_names(kSaveBehaviors, "cluster-config-save-behavior", "sync", kSavesNodes),
    refused(number("cluster-databases", "1", 1, INT_MAX, kOneDatabase)),
    number("cluster-message-gossip-perc", "10", 1, 100, kOwnGossip, {.hidden = true}),
    memory("cluster-slot-migration-handoff-max-lag-bytes", "1048576", 0, INT64_MAX, kOwnMoves),
    number("cluster-slot-migration-log-max-len", "1000", 0, INT64_MAX, kOwnMoves),
    number("cluster-slot-migration-max-archived-tasks", "32", 1, INT_MAX, kOwnMoves,
           {.hidden = true}),
    number("cluster-slot-migration-sync-buffer-drain-timeout", "60000", 0, INT64_MAX, kOwnMoves,
           {.hidden = true}),
    number("cluster-slot-migration-write-pause-timeout", "10000", 0, INT64_MAX, kOwnMoves),
    text("slot-migration-max-failover-repl-bytes", "0", kOwnMoves),  // a size, or -1
    // -- redis: TLS and users
    number("tls-auto-reload-interval", "0", 0, INT_MAX, kOwnReload),
    text("tls-dh-params-file", "", kOwnDhGroups),
    // -- redis: types and scripts
    number("array-slice-size", "4096", 256, 65536, kNoArrays),
    number("array-sparse-kmax", "10", 0, 256, kNoArrays),
    number("array-sparse-kmin", "5", 0, 256, kNoArrays),
    yes_no("vset-force-single-threaded-execution", "no", kNoArrays),
    refused(text("hash-seed", "", kOwnSeed)),
    yes_no("lua-enable-insecure-api", "no", kOneLua,
           {.alias = "lua-enable-deprecated-api", .hidden = true}),
    // -- redis: memory, expiry and eviction
    yes_no("key-memory-histograms", "no", kNoSampling),
    yes_no("lazyexpire-nested-arbitrary-keys", "yes", kOwnPace, {.hidden = true}),
    number("maxmemory-samples", "5", 1, INT_MAX, kNoSamples),
    number("active-defrag-max-scan-fields", "1000", 1, INT64_MAX, kWholeEntries),
    yes_no("lazyfree-lazy-eviction", "no", kFreedInSlices),
    yes_no("lazyfree-lazy-expire", "no", kFreedInSlices),
    yes_no("lazyfree-lazy-server-del", "no", kFreedInSlices),
    yes_no("lazyfree-lazy-user-del", "no", kFreedInSlices),
    yes_no("lazyfree-lazy-user-flush", "no", kFreedInSlices),
    number("active-expire-effort", "1", 1, 10, kOwnPace),
    yes_no("activerehashing", "yes", kOwnPace),
    yes_no("dynamic-hz", "yes", kOwnPace),
    number("hz", "10", 0, INT_MAX, kOwnPace, {.check = check_hz}),
    yes_no("disable-thp", "yes", kOwnPages, {.start_only = true}),
    yes_no("jemalloc-bg-thread", "yes", kOwnPages),
    // -- redis: the logs of commands
    number("slowlog-entry-max-argc", "32", 2, INT_MAX, kOwnSlowlog),
    memory("slowlog-entry-max-string-len", "128", 1, INT64_MAX, kOwnSlowlog),
    // -- redis: process and network
    yes_no("always-show-logo", "no", kOwnBanner, {.start_only = true}),
    yes_no("crash-memcheck-enabled", "yes", kOneCrashReport),
    number("client-default-resp", "2", 2, 3, kOwnTests, {.start_only = true, .hidden = true}),
    text("debug-context", "", kOwnTests, {.hidden = true}),
    yes_no("enable-debug-assert", "no", kOwnTests, {.start_only = true, .hidden = true}),
    text("req-res-logfile", "", kOwnTests, {.start_only = true, .hidden = true}),
    number("events-per-io-thread", "2", 0, INT_MAX, kOwnThreads, {.hidden = true}),
    yes_no("extended-redis-compatibility", "no", kRepliesAsRedis),
    text("ignore-warnings", "", kNoSystemCheck),
    number("io-threads", "1", 1, 128, kOwnThreads, {.start_only = true}),
    yes_no("io-threads-always-active", "no", kOwnThreads, {.hidden = true}),
    yes_no("io-threads-do-reads", "no", kOwnThreads, {.start_only = true}),
    text("locale-collate", "", kByteOrder),
    number("lookahead", "16", 1, INT_MAX, kOwnThreads),
    number("max-new-connections-per-cycle", "10", 1, 1000, kAcceptsAll),
    number("min-io-threads-avoid-copy-reply", "7", 0, INT_MAX, kOwnThreads, {.hidden = true}),
    number("min-string-size-avoid-copy-reply", "16384", 0, INT_MAX, kOwnThreads, {.hidden = true}),
    number("min-string-size-avoid-copy-reply-threaded", "65536", 0, INT_MAX, kOwnThreads,
           {.hidden = true}),
    yes_no("mptcp", "no", kNoMultipath),
    one_of_names(kOomScore, "oom-score-adj", "no", kNoOomScore),
    text("oom-score-adj-values", "0 200 800", kNoOomScore,
         {.is_multi_arg = true, .check = check_oom_values}),
    number("prefetch-batch-max-size", "16", 0, 128, kOwnThreads),
    text("proc-title-template", "{title} {listen-addr} {server-mode}", kNoTitle,
         {.check = check_title_template}),
    refused(text("rdma-bind", "", kNoRdma, {.is_multi_arg = true})),
    number("rdma-completion-vector", "-1", -1, 1024, kNoRdma, {.start_only = true}),
    refused(number("rdma-port", "0", 0, 65535, kNoRdma)),
    number("rdma-rx-size", "1048576", 65536, 16 << 20, kNoRdma, {.start_only = true}),
    yes_no("set-proc-title", "yes", kNoTitle, {.start_only = true}),
    number("socket-mark-id", "0", 0, UINT_MAX, kNoSocketMark, {.start_only = true}),
    yes_no("use-exit-on-panic", "no", kOneCrashReport, {.hidden = true}),
    number("watchdog-period", "0", 0, INT_MAX, kNoWatchdog, {.hidden = true}),
    // -- redis: search. A maximum of -1 means that there is none
    number("search-cursor-max-idle", "300000", 0, INT64_MAX, kFixedSearchLimits),
    number("search-cursor-read-size", "1000", 0, INT64_MAX, kFixedSearchLimits),
    number("search-index-cursor-limit", "128", 0, INT64_MAX, kFixedSearchLimits),
    number("search-max-aggregate-results", "1000000", -1, INT64_MAX, kFixedSearchLimits),
    number("search-max-prefix-expansions", "100000", -1, INT64_MAX, kFixedSearchLimits,
           {.alias = "search-max-expansions"}),
    number("search-max-search-results", "1000000", -1, INT64_MAX, kFixedSearchLimits),
    one_of_names(kSearchOnOom, "search-on-oom", "fail", kWholeResults),
    one_of_names(kSearchOnTimeout, "search-on-timeout", "fail", kWholeResults),
    text("search-default-scorer", "BM25STD", kFixedTextRules),
    text("search-friso-ini", "", kFixedTextRules),
    number("search-min-phonetic-term-len", "3", 1, INT64_MAX, kFixedTextRules),
    number("search-min-stem-len", "4", 2, UINT_MAX, kFixedTextRules),
    number("search-multi-text-slop", "100", 0, UINT_MAX, kFixedTextRules),
    refused(text("search-ext-load", "", kNoExtensions)),
    yes_no("search-concurrent-write-mode", "no", kOwnSearchThreads),
    number("search-io-threads", "1", 1, INT64_MAX, kOwnSearchThreads),
    number("search-min-operation-workers", "4", 0, 8192, kOwnSearchThreads),
    number("search-workers", "0", 0, 8192, kOwnSearchThreads),
    number("search-workers-priority-bias-threshold", "1", 0, INT64_MAX, kOwnSearchThreads),
    yes_no("search-_free-resource-on-thread", "yes", kOwnIndexes, {.hidden = true}),
    yes_no("search-_numeric-compress", "no", kOwnIndexes, {.hidden = true}),
    number("search-_numeric-ranges-parents", "0", 0, 2, kOwnIndexes, {.hidden = true}),
    yes_no("search-_print-profile-clock", "yes", kOwnTests, {.hidden = true}),
    yes_no("search-_prioritize-intersect-union-children", "no", kOwnIndexes, {.hidden = true}),
    number("search-bg-index-sleep-gap", "100", 1, UINT_MAX, kOwnIndexes),
    number("search-conn-per-shard", "0", 0, INT64_MAX, kOwnIndexes),
    number("search-cursor-reply-threshold", "1", 1, INT64_MAX, kOwnIndexes),
    yes_no("search-fork-gc-clean-numeric-empty-nodes", "yes", kOwnIndexes),
    number("search-fork-gc-clean-threshold", "100", 0, INT64_MAX, kOwnIndexes),
    number("search-fork-gc-retry-interval", "5", 1, INT64_MAX, kOwnIndexes),
    number("search-fork-gc-run-interval", "30", 1, INT64_MAX, kOwnIndexes),
    number("search-fork-gc-sleep-before-exit", "0", 0, INT64_MAX, kOwnIndexes),
    number("search-gc-scan-size", "100", -1, INT64_MAX, kOwnIndexes),
    number("search-max-doctablesize", "1000000", 1, INT64_MAX, kOwnIndexes),
    yes_no("search-no-gc", "no", kOwnIndexes),
    yes_no("search-no-mem-pools", "no", kOwnIndexes),
    yes_no("search-partial-indexed-docs", "no", kOwnIndexes),
    yes_no("search-raw-docid-encoding", "no", kOwnIndexes),
    number("search-tiered-hnsw-buffer-limit", "1024", 0, INT64_MAX, kOwnIndexes),
    number("search-topology-validation-timeout", "30000", 0, INT64_MAX, kOwnIndexes),
    number("search-union-iterator-heap", "20", 1, INT64_MAX, kOwnIndexes),
    number("search-vss-max-resize", "0", 0, UINT_MAX, kOwnIndexes),
    // -- redis: time series and Cuckoo filters
    number("ts-chunk-size-bytes", "4096", 48, 1 << 20, kNoTimeSeries),
    text("ts-compaction-policy", "", kNoTimeSeries),
    one_of_names(kSeriesDuplicates, "ts-duplicate-policy", "block", kNoTimeSeries),
    one_of_names(kSeriesEncodings, "ts-encoding", "compressed", kNoTimeSeries),
    number("ts-ignore-max-time-diff", "0", 0, INT64_MAX, kNoTimeSeries),
    text("ts-ignore-max-val-diff", "0", kNoTimeSeries),  // a number that may have a fraction
    number("ts-num-threads", "3", 1, 16, kNoTimeSeries),
    number("ts-retention-policy", "0", 0, INT64_MAX, kNoTimeSeries),
    number("cf-bucket-size", "2", 1, 255, kNoCuckoo),
    number("cf-expansion-factor", "1", 0, 32768, kNoCuckoo),
    number("cf-initial-size", "1024", 2, 1 << 30, kNoCuckoo),
    number("cf-max-expansions", "32", 1, 65536, kNoCuckoo),
    number("cf-max-iterations", "20", 1, 65535, kNoCuckoo),
};

}  // namespace

std::span<const Option> redis_rows() { return kRedisTable; }

}  // namespace cobnut
