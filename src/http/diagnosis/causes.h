// The states of a server that are known to harm clients, and what an operator can do about each.
// Any thread, no state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "http/diagnosis/symptoms.h"

namespace cobnut::http {

struct Cause {
  std::string finding, advice;
};
using MaybeCause = std::optional<Cause>;

MaybeCause cause_in_cluster(const Symptoms& now);
MaybeCause cause_in_nodes(const Symptoms& now);
MaybeCause cause_in_disk(const Symptoms& now);
MaybeCause cause_in_tier(const Symptoms& now);
MaybeCause cause_in_replication(const Symptoms& now);
MaybeCause cause_in_stores(const Symptoms& now);
MaybeCause cause_in_memory(const Symptoms& now);
MaybeCause cause_in_maps(const Symptoms& now);
MaybeCause cause_in_pause(const Symptoms& now);

// All of these causes that hold, and some further risks. The gravest comes first.
std::vector<Cause> all_risks(const Symptoms& now);

// A sentence about the newest restorable point. It is empty unless this server archives.
std::string archive_age_in_words(const ArchiveStats& archive);

// Whether keys were evicted and missed in the last minute. Only then do the curves matter.
bool may_want_memory(const SampleHistory& history);
// What a higher limit would bring, according to the curves. Empty: too little.
std::string memory_advice(const Symptoms& now);

// "1 slot has", "2,000 slots have"
std::string count_in_words(uint64_t count, const char* one, const char* many);

}  // namespace cobnut::http
