// What the options mean for a member of a failover group, and whether they fit together. Pure, any
// thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "config/options.h"

namespace cobnut {

// The number of backups in force. In a group, backup-count 0 means (members - 1) / 2.
int64_t backup_count_of(const Options& options);

// Whether failover-peers has this server's tls-port, and not its plain port.
bool lists_tls_port(const Options& options);
// Returns the port above `port`, or above tls-port if there is no plain one. It is 0 if that port
// is configured, or if any member would lack it: then no master-port would lead to that member.
int64_t master_port_to_imply(const Options& options);
// The group judges only the master-ports that the operator has asked for.
bool has_written_master_port(const Options& options);

struct FailoverProblem {
  Bytes option;
  std::string why;
};
std::vector<FailoverProblem> failover_problems(const Options& options);
// The same for CONFIG SET, which can neither begin nor end a membership.
std::vector<FailoverProblem> failover_problems(const Options& before, const Options& after);

}  // namespace cobnut
