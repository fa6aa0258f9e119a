#include "cluster/runtime/fingerprints.h"

#include <span>
#include <utility>

#include "acl/user_list.h"
#include "base/bytes.h"
#include "base/sha1.h"
#include "config/option_table.h"
#include "config/published.h"
#include "server_state/failover_group.h"
#include "server_state/server.h"

namespace cobnut::cluster {
namespace {

// These options matter at every member, also at one that only votes.
constexpr Bytes kOptionsOfGroup[] = {"cluster-node-timeout", "sentinel-master-name",
                                     "sentinel-requirepass", "cluster-require-secret",
                                     "keep-settings"};

// After a failover, a difference in these options changes what clients see, or what they can lose.
// Options that depend on the machine, such as threads, ports and paths, are left out.
constexpr Bytes kOptionsOfData[] = {
    // These decide which data are kept.
    "appendonly", "appendfsync", "save", "backup-count", "async-backup-count",
    "fail-on-indeterminate", "min-replicas-to-write", "min-replicas-max-lag", "archive-url",
    "archive-keep", "archive-interval", "pops-wait-for-backups", "min-backup-count",
    "failover-on-fault", "failover-on-busy",
    // These decide how much fits.
    "maxmemory", "maxmemory-policy", "maxmemory-clients", "tier-size", "databases", "maxclients",
    "proto-max-bulk-len", "client-query-buffer-limit", "client-output-buffer-limit",
    // These decide how commands and connections behave.
    "notify-keyspace-events", "timeout", "busy-reply-threshold", "script-keys", "redis-version",
    "search-default-dialect", "replica-read-only", "protected-mode", "tls-auth-clients"};

uint64_t fingerprint_of_text(Bytes text) {
  const Sha1 sum = sha1(text);
  uint64_t fingerprint = 0;
  for (const uint8_t byte : std::span(sum).first(sizeof fingerprint))
    fingerprint = fingerprint << 8 | byte;
  return fingerprint;
}

// A User never changes, so an equal list of pointers means that the last result still holds.
uint64_t fingerprint_of_users(acl::UserList users) {
  thread_local acl::UserList last_users;
  thread_local uint64_t last_fingerprint = 0;
  if (users == last_users) return last_fingerprint;
  last_fingerprint = 0;
  for (const auto& [name, user] : users)
    last_fingerprint += fingerprint_of_text(acl::user_line(*user));
  last_users = std::move(users);
  return last_fingerprint;
}

// A size that is given as a percentage of the memory is hashed as it is written, because the memory
// of similar machines differs by a few pages.
void add_option_fingerprints(const Options& options, std::span<const Bytes> names,
                             Fingerprints& fingerprints) {
  for (const Bytes name : names)
    fingerprints.emplace(name, fingerprint_of_text(option_file_text(options, *find_option(name))));
}

}  // namespace

Fingerprints fingerprints_of(Server& server) {
  const OptionsReadGuard reads(server.options, PublishedOptions::Other::kBus);
  const Options& options = server.options.current();
  Fingerprints fingerprints;
  add_option_fingerprints(options, kOptionsOfGroup, fingerprints);
  if (options.keep_settings) fingerprints[kSharedSettings] = server.settings.fingerprint.load();
  if (options.failover_vote_only) return fingerprints;
  add_option_fingerprints(options, kOptionsOfData, fingerprints);
  fingerprints["users"] = fingerprint_of_users(server.users.all());
  fingerprints["maps"] = fingerprint_of_text(server.maps.digest());
  return fingerprints;
}

}  // namespace cobnut::cluster
