// Lets the reply of a plain pop leave before the backups have that pop (I54).
//
// A pop removes a job from its queue. While its reply waits, the backups may apply it, and the
// master may then fail to hear of that. The job is gone, and no worker has got it. So the reply of
// a blocking pop, with which workers take jobs, leaves at once, and a failover repeats the job.
// Other pops may hand out one-time codes, and wait. pops-wait-for-backups can decide for all.
#pragma once

#include "command_api/request.h"

namespace cobnut {

// Replaces Effects::end_command() for a command with kPops or kPushes. It tells Effects what a
// pop's reply waits for, if that is less than usual. REQUIRES: the command has run, and
// cx.keys.effects() is set.
void end_queue_command(Context& cx, const Request& request);

}  // namespace cobnut
