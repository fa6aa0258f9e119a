// What is wrong with the text of an option, in the words of redis-server 7.0.15 where it refuses
// the same; empty: nothing. A check may rewrite the text into the form that CONFIG GET shows. Pure,
// any thread.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "config/options.h"

namespace cobnut {

struct Option;

// What is wrong with appendonly where a file has the name of the AOF's directory.
constexpr Bytes kLogNameTaken =
    "a file is called `log`, but the data log needs a folder of this name in dir. Move the file "
    "away, and if it is the server's own log, give `logfile` another name. `appenddirname` does "
    "not "
    "rename this folder: it is that of Redis's files";

constexpr Bytes kBackupsNeedCluster =
    "only a cluster has backups, or a failover group: set cluster-enabled yes, or failover-peers";

constexpr int kBusPortOffset = 10'000;  // from `port` to the cluster bus, without cluster-port

// The option that asks for backups although the server has no bus; empty: none.
Bytes backups_without_cluster(const Options& options);

// Whether messages and logs must leave out this value of the option.
bool must_hide_value(const Option& option, Bytes text);

// Whether the text has only ASCII letters, digits and these signs. An empty text passes.
bool is_alphanumeric_with(Bytes signs, Bytes text);

std::string check_bind(std::string& text);
std::string check_unixsocket(std::string& text);
std::string check_requirepass(std::string& text);
std::string check_redis_version(std::string& text);
std::string check_replicaof(std::string& text);  // "host port", or "no one", which becomes empty
std::string check_percentiles(std::string& text);
// The classes of notify-keyspace-events that A stands for.
constexpr Bytes kEventClassesOfAll = "g$lshzxetda";
std::string check_notifications(std::string& text);
std::string check_save(std::string& text);
std::string check_hz(std::string& text);
std::string check_dbfilename(std::string& text);  // no directory in it
std::string check_appendfilename(std::string& text);
std::string check_appenddirname(std::string& text);
std::string check_hostname(std::string& text);
std::string check_hostnames(std::string& text);
std::string check_announced_ip(std::string& text);
std::string check_nodename(std::string& text);
std::string check_ip4(std::string& text);
std::string check_ip6(std::string& text);
std::string check_title_template(std::string& text);
std::string check_client_memory(std::string& text);  // bytes or a percentage
std::string check_oom_values(std::string& text);
std::string check_address_globs(std::string& text);
std::string check_shutdown_words(std::string& text);

// These return why an allowed maxmemory may be a mistake, or an empty text. The text follows the
// name of the option. The second form checks a new limit against the memory in use.
std::string maxmemory_warning(const Options& options);
std::string maxmemory_warning(const Options& options, uint64_t used_bytes);

// Whether save points or a stop by a signal write dump.rdb.
bool saves_dump(const Options& options);

}  // namespace cobnut
