#include "store/follow/age_record.h"

#include <algorithm>
#include <vector>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/quoting.h"
#include "config/config_file.h"
#include "rdb/crc64.h"

namespace cobnut::store {
namespace {

// Returns an id of the machine's current boot, or an empty string. The id also covers the offsets
// of a container's time namespace, because those shift the boot clock.
std::string read_boot() {
  Result<std::string> id = read_small_file("/proc/sys/kernel/random/boot_id");
  if (!id || id->empty()) return {};
  Result<std::string> offsets = read_small_file("/proc/self/timens_offsets");
  return to_text(rdb::crc64(0, *id + (offsets ? *offsets : "")));
}

// Parses a time, which is negative if it lies before the boot. The limit keeps the difference of
// two times from overflowing.
std::optional<int64_t> parse_time(Bytes word) {
  constexpr int64_t kTimeMsMax = int64_t{1} << 60;
  const std::optional<int64_t> ms = parse_int(word);
  return ms && *ms > -kTimeMsMax && *ms < kTimeMsMax ? ms : std::nullopt;
}

}  // namespace

MachineTime MachineTime::now() {
  static const std::string boot = read_boot();
  return {boot, boot_clock_ms(), wall_clock_ms()};
}

// Takes the larger of the two elapsed times, because either clock can show too little. The wall
// clock can be set back, and the boot clock stands still while a virtual machine is suspended.
std::optional<int64_t> MachineTime::ms_before(const MachineTime& later) const {
  if (boot.empty() || boot != later.boot || later.boot_ms < boot_ms) return std::nullopt;
  return std::max(later.boot_ms - boot_ms, later.unix_ms - unix_ms);
}

std::string AgeRecord::encode() const {
  return digest + " " + to_text(unix_ms) + " " + in_quotes(database) + " " +
         in_quotes(machine.boot) + " " + to_text(machine.boot_ms) + " " + to_text(machine.unix_ms);
}

std::optional<AgeRecord> AgeRecord::decode(Bytes text) {
  const std::vector<std::string> words = split_quoted(text).value_or(std::vector<std::string>());
  const std::optional<int64_t> unix_ms = words.size() >= 3 ? parse_time(words[1]) : std::nullopt;
  if (!unix_ms || *unix_ms < 0) return std::nullopt;
  AgeRecord record{words[0], *unix_ms, words[2]};
  if (words.size() < 6) return record;
  const std::optional<int64_t> boot_ms = parse_time(words[4]), wall_ms = parse_time(words[5]);
  if (!boot_ms || !wall_ms) return std::nullopt;
  record.machine = {words[3], *boot_ms, *wall_ms};
  return record;
}

}  // namespace cobnut::store
