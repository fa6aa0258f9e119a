// HOTKEYS, as Redis 8.8 answers it. server_state/hot_keys/tracker.h does the counting.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "cluster/slot_sets.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "server_state/cluster_errors.h"
#include "server_state/hot_keys/tracker.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

SlotSet trackable_slots(const ClusterState& cluster) {
  if (!cluster.shows_slots()) return SlotSet().set();
  return cluster::slots_where(SlotSet().set(), [&](uint16_t slot) {
    const SlotState state = cluster.slots.state(slot);
    return is_owned(state) || state == SlotState::kOfMaster;
  });
}

// Reads the arguments of START. A function that returns false has replied the error.
class HotKeyArguments {
 public:
  HotKeyArguments(Context& cx, Args args) : cx_(cx), rest_(args.argv().subspan(2)) {}

  bool read() {
    bool ok = read_metrics();
    while (ok && !rest_.empty()) ok = read_option();
    return ok;
  }
  const HotKeySettings& settings() const { return settings_; }

 private:
  Bytes next() { return std::exchange(rest_, rest_.subspan(1)).front(); }
  bool fail(Bytes error) { return failed(cx_, error); }

  bool read_positive(int64_t* number, int64_t most, Bytes error) {
    *number = parse_int(next()).value_or(0);
    return (*number >= 1 && *number <= most) || fail(error);
  }

  // Redis passes over an unknown metric beside a known one.
  bool read_metrics() {
    if (rest_.size() < 2 || !equal_ignore_case(next(), "metrics"))
      return fail(err::kHotkeysNoMetrics);
    int64_t count = 0;
    if (!read_positive(&count, 2, err::kHotkeysMetricCount)) return false;
    if (count > std::ssize(rest_)) return fail(err::kHotkeysFewMetrics);
    for (; count > 0; count--) {
      const Bytes name = next();
      if (equal_ignore_case(name, "cpu") && std::exchange(settings_.by_cpu, true))
        return fail(err::kHotkeysCpuTwice);
      if (equal_ignore_case(name, "net") && std::exchange(settings_.by_net, true))
        return fail(err::kHotkeysNetTwice);
    }
    return settings_.by_cpu || settings_.by_net || fail(err::kHotkeysUnknownMetrics);
  }

  bool read_option() {
    constexpr int64_t kDurationMaxS = 1'000'000;
    const Bytes name = next();
    if (rest_.empty()) return fail(err::kSyntax);
    if (equal_ignore_case(name, "count"))
      return read_positive(&settings_.count, HotKeySettings::kCountMax, err::kHotkeysCount);
    if (equal_ignore_case(name, "duration"))
      return read_positive(&settings_.duration_s, kDurationMaxS, err::kHotkeysDuration);
    if (equal_ignore_case(name, "sample"))
      return read_positive(&settings_.sample_ratio, INT32_MAX, err::kHotkeysSample);
    return equal_ignore_case(name, "slots") ? read_slots() : fail(err::kSyntax);
  }

  bool read_slots() {
    if (!cx_.server.cluster.shows_slots()) return fail(err::kHotkeysNoCluster);
    if (settings_.slots) return fail(err::kHotkeysSlotsTwice);
    int64_t count = 0;
    if (!read_positive(&count, kSlots, err::kHotkeysSlotCount)) return false;
    if (count > std::ssize(rest_)) return fail(err::kHotkeysFewSlots);
    const SlotSet trackable = trackable_slots(cx_.server.cluster);
    SlotSet& chosen = settings_.slots.emplace();
    for (; count > 0; count--) {
      const auto slot = static_cast<size_t>(parse_int(next()).value_or(-1));
      if (slot >= kSlots) return fail(err::kSlotOutOfRange);
      if (!trackable[slot]) return fail(formatted("ERR slot {} not handled by this node", slot));
      if (chosen[slot]) return fail(err::kHotkeysSlotTwice);
      chosen[slot] = true;
    }
    return true;
  }

  Context& cx_;
  std::span<const Bytes> rest_;
  HotKeySettings settings_;
};

void cmd_hotkeys_start(Context& cx, Args args) {
  HotKeyTracker& tracker = *cx.server.hot_keys.tracker;
  if (tracker.is_active()) return cx.reply.error(err::kHotkeysActive);  // before any other error
  HotKeyArguments arguments(cx, args);
  if (!arguments.read()) return;
  tracker.start(arguments.settings()) ? cx.reply.ok() : cx.reply.error(err::kHotkeysActive);
}

void cmd_hotkeys_stop(Context& cx, Args) {
  cx.server.hot_keys.tracker->stop() ? cx.reply.ok() : cx.reply.null();
}

void cmd_hotkeys_reset(Context& cx, Args) {
  cx.server.hot_keys.tracker->reset() ? cx.reply.ok() : cx.reply.error(err::kHotkeysNotStopped);
}

// It rounds up, because most commands take less than a microsecond.
uint64_t begun_microseconds(uint64_t ns) { return (ns + 999) / 1000; }

std::vector<std::pair<Bytes, int64_t>> hotkeys_figures(const HotKeyReport& report) {
  const HotKeySettings& settings = report.settings;
  const HotKeyTotals& totals = report.totals;
  const bool has_slots = settings.slots.has_value();
  const bool samples_slots = has_slots && settings.sample_ratio > 1;
  std::vector<std::pair<Bytes, int64_t>> figures;
  const auto add = [&](Bytes name, auto value) {
    figures.emplace_back(name, static_cast<int64_t>(value));
  };
  if (samples_slots)
    add("sampled-commands-selected-slots-us", begun_microseconds(totals.sampled.ns));
  if (has_slots) add("all-commands-selected-slots-us", begun_microseconds(totals.in_slots.ns));
  add("all-commands-all-slots-us", begun_microseconds(totals.all.ns));
  if (samples_slots) add("net-bytes-sampled-commands-selected-slots", totals.sampled.bytes);
  if (has_slots) add("net-bytes-all-commands-selected-slots", totals.in_slots.bytes);
  add("net-bytes-all-commands-all-slots", totals.all.bytes);
  add("collection-start-time-unix-ms", report.began_unix_ms);
  add("collection-duration-ms", report.duration_ms);
  if (settings.by_cpu) add("total-cpu-time-user-ms", report.user_ms);
  if (settings.by_cpu) add("total-cpu-time-sys-ms", report.system_ms);
  if (settings.by_net) add("total-net-bytes", totals.key_bytes);
  return figures;
}

void hotkeys_reply_slots(Reply& reply, const SlotSet& slots) {
  const std::vector<SlotRange> ranges = cluster::ranges_of(slots);
  reply.bulk("selected-slots");
  reply.array(ranges.size());
  for (const auto& [first, last] : ranges) {
    reply.array(first == last ? 1 : 2);
    reply.integer(first);
    if (first != last) reply.integer(last);
  }
}

void hotkeys_reply_keys(Reply& reply, Bytes name, const std::vector<CountedKey>& keys) {
  reply.bulk(name);
  reply.array(2 * keys.size());
  for (const CountedKey& key : keys) reply_pair(reply, key.name, key.amount);
}

void cmd_hotkeys_get(Context& cx, Args) {
  std::optional<HotKeyReport> report = cx.server.hot_keys.tracker->report();
  if (!report) return cx.reply.null();
  const HotKeySettings& settings = report->settings;
  const auto figures = hotkeys_figures(*report);
  cx.reply.array(1);
  cx.reply.map(3 + figures.size() + settings.by_cpu + settings.by_net);
  reply_pair(cx.reply, "tracking-active", report->is_active);
  reply_pair(cx.reply, "sample-ratio", settings.sample_ratio);
  hotkeys_reply_slots(cx.reply,
                      settings.slots ? *settings.slots : trackable_slots(cx.server.cluster));
  for (const auto& [name, value] : figures) reply_pair(cx.reply, name, value);
  for (CountedKey& key : report->by_ns) key.amount = begun_microseconds(key.amount);
  if (settings.by_cpu) hotkeys_reply_keys(cx.reply, "by-cpu-time-us", report->by_ns);
  if (settings.by_net) hotkeys_reply_keys(cx.reply, "by-net-bytes", report->by_bytes);
}

constexpr Bytes kHotkeysHelp[] = {
    "START METRICS <count> [CPU] [NET] [<option> ...]",
    "    Begins to count the time or the bytes of commands for their keys. Options:",
    "    * COUNT <k>: how many keys GET lists, 1 to 64. The default is 10.",
    "    * DURATION <seconds>: stops after this time.",
    "    * SAMPLE <ratio>: counts one of so many commands.",
    "    * SLOTS <count> <slot> [<slot> ...]: counts only these slots of a cluster node.",
    "STOP",
    "    Stops counting, and keeps the results.",
    "GET",
    "    The hottest keys, and the totals.",
    "RESET",
    "    Frees the results, after STOP.",
};

constexpr CommandSpec kHotkeysTable[] = {
    {.name = "hotkeys|get",
     .run = cmd_hotkeys_get,
     .arity = 2,
     .flags = kAdmin | kNoscript | kSolo,
     .since = "8.6.0",
     .complexity = "O(N) where N is the number of threads",
     .summary = "Returns the keys whose commands took the most time or bytes.",
     .tips = "nondeterministic_output request_policy:special response_policy:special"},
    help_row<kHotkeysHelp>("hotkeys|help", "Explains the subcommands of HOTKEYS.", "8.6.1"),
    {.name = "hotkeys|reset",
     .run = cmd_hotkeys_reset,
     .arity = 2,
     .flags = kAdmin | kNoscript | kSolo,
     .since = "8.6.0",
     .complexity = "O(N) where N is the number of threads",
     .summary = "Frees the results of hot key tracking.",
     .tips = "request_policy:special"},
    {.name = "hotkeys|start",
     .run = cmd_hotkeys_start,
     .arity = -2,
     .flags = kAdmin | kNoscript | kSolo,
     .since = "8.6.0",
     .complexity = "O(N) where N is the number of threads",
     .summary = "Begins to count the time or the bytes of commands for their keys.",
     .syntax =
         "METRICS metrics{count:integer [CPU] [NET]} [COUNT k:integer] [DURATION seconds:integer] "
         "[SAMPLE ratio:integer] [SLOTS slots{count:integer slot:integer...}]",
     .tips = "request_policy:special"},
    {.name = "hotkeys|stop",
     .run = cmd_hotkeys_stop,
     .arity = 2,
     .flags = kAdmin | kNoscript | kSolo,
     .since = "8.6.0",
     .complexity = "O(N) where N is the number of threads",
     .summary = "Ends hot key tracking, and keeps its results.",
     .tips = "request_policy:special"},
};

constexpr CommandSpec kHotkeysRows[] = {
    {.name = "hotkeys",
     .arity = -2,
     .since = "8.6.0",
     .summary = "A container for commands that find the busiest keys.",
     .subcommands = kHotkeysTable},
};

}  // namespace

constinit const std::span<const CommandSpec> kHotkeysCommands =
    command_rows<kHotkeysRows, kServerGroup>();

}  // namespace cobnut
