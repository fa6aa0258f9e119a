#include "main/cpu_lists.h"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>

#include "base/quoting.h"
#include "base/text.h"
#include "base/thread.h"
#include "config/loop_count.h"

namespace cobnut {
namespace {

struct CpuListOption {
  Bytes name;
  std::string Options::*field;
  ThreadKind kind;
};

// The server's list comes first, because it is the default of the others.
constexpr CpuListOption kCpuListOptions[] = {
    {"server-cpulist", &Options::server_cpulist, ThreadKind::kServer},
    {"bio-cpulist", &Options::bio_cpulist, ThreadKind::kBackground},
    {"bgsave-cpulist", &Options::bgsave_cpulist, ThreadKind::kSave},
    {"aof-rewrite-cpulist", &Options::aof_rewrite_cpulist, ThreadKind::kCompaction}};

bool take_separator(Bytes& text, char separator) {
  if (!text.starts_with(separator)) return false;
  text.remove_prefix(1);
  return true;
}

bool take_number(Bytes& text, uint32_t& number) {
  text = trimmed(text);
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  text = trimmed(text.substr(static_cast<size_t>(end - text.data())));
  return error == std::errc();
}

// Only the kernel knows which CPUs are allowed: isolated ones are missing from the inherited mask.
Result<cpu_set_t> pin_this_thread(Bytes list) {
  const std::optional<cpu_set_t> cpus = parse_cpu_list(list);
  if (!cpus) return Error{"it must be a list of CPUs, such as 0,2-3,8-15:2"};
  if (sched_setaffinity(0, sizeof *cpus, &*cpus) == 0) return *cpus;
  return Error{errno == EINVAL ? "none of these CPUs is available" : strerror(errno)};
}

}  // namespace

std::optional<cpu_set_t> parse_cpu_list(Bytes text) {
  cpu_set_t cpus{};
  do {
    uint32_t first = 0;
    if (!take_number(text, first)) return std::nullopt;
    uint32_t last = first, step = 1;
    if (take_separator(text, '-')) {
      if (!take_number(text, last)) return std::nullopt;
      if (take_separator(text, ':') && !take_number(text, step)) return std::nullopt;
    }
    if (last < first || step == 0) return std::nullopt;
    for (size_t cpu = first; cpu <= last && cpu < CPU_SETSIZE; cpu += step) CPU_SET(cpu, &cpus);
  } while (take_separator(text, ','));
  return text.empty() ? std::optional(cpus) : std::nullopt;
}

void apply_cpu_lists(const Options& options, std::vector<std::string>& notes) {
  const auto is_set = [&](const CpuListOption& option) { return !(options.*option.field).empty(); };
  if (std::ranges::none_of(kCpuListOptions, is_set)) return;
  cpu_set_t server_cpus = affinity_mask().front();
  for (const CpuListOption& option : kCpuListOptions) {
    const std::string& list = options.*option.field;
    Result<cpu_set_t> pinned = list.empty() ? server_cpus : pin_this_thread(list);
    if (!pinned.ok()) {
      notes.push_back(std::string(option.name) + " '" + printable(list) +
                      "' has no effect: " + pinned.error());
    } else if (option.kind == ThreadKind::kServer) {
      server_cpus = *pinned;
    }
    set_thread_cpus(option.kind, pinned.ok() ? *pinned : server_cpus);
  }
  sched_setaffinity(0, sizeof server_cpus, &server_cpus);
}

}  // namespace cobnut
