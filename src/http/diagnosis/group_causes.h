// The states of a failover group that harm clients, or would at the next failure. Any thread, no
// state.
#pragma once

#include "http/diagnosis/causes.h"
#include "http/diagnosis/symptoms.h"

namespace cobnut::http {

MaybeCause cause_in_group(const Symptoms& now);    // why this member knows no master
MaybeCause cause_in_members(const Symptoms& now);  // peers that refuse, or do not answer
MaybeCause risk_in_group(const Symptoms& now);     // why the group cannot lose a member now
MaybeCause risk_in_differences(const Symptoms& now);

}  // namespace cobnut::http
