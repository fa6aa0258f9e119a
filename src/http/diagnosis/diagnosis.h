// The first line of the console. It is bad if clients get errors that are not their own fault, or
// if their requests wait. A known cause (causes.h) only explains that, and is a warning while no
// client feels it. Slow requests are a warning too. No state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "http/diagnosis/symptoms.h"

namespace cobnut::http {

struct Diagnosis {
  enum class Level : uint8_t { kGood, kWarning, kBad };
  Level level = Level::kGood;
  std::string finding = "Healthy.";
  std::string advice;
  std::vector<Diagnosis> others = {};  // all further findings, the gravest first
};

Diagnosis diagnose(const Symptoms& symptoms);

// Gathers the symptoms first. REQUIRES: the thread may read the options.
Diagnosis diagnose_server(Server& server, const ServerStats& stats, const SampleHistory& history,
                          const LoopWatchdog& watch, const ClientWatch& clients,
                          std::string difference_of_node);

std::optional<uint64_t> free_disk_bytes(const Options& options);  // in `dir`; nothing: unknown

}  // namespace cobnut::http
