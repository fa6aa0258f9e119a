#include "settings/in_data.h"

#include <string>
#include <vector>

#include "command_api/changes/record.h"
#include "executor/publish_record.h"
#include "persist/aof/files/log_backup.h"
#include "persist/aof/reader/log_reader.h"

namespace cobnut {
namespace {

constexpr Bytes kVersionRecord = "settings", kCopyRecord = "settings-copy";
constexpr Bytes kWithUsers = "users", kWithoutUsers = "no users";

struct SettingsRecords {
  std::string version, copy;  // Version 0.7.0 wrote no copy.

  bool operator==(const SettingsRecords&) const = default;
};

SettingsRecords settings_records_in(const Server& server) {
  return {server.replica_set_records.get(kVersionRecord),
          server.replica_set_records.get(kCopyRecord)};
}

// A group needs the version of each change in its data (I55). Other servers leave the data alone
// for a changed option.
SettingsRecords settings_records_for(Server& server, KeptSettings kept, bool is_keeper) {
  using Other = PublishedOptions::Other;
  std::optional<OptionsReadGuard> reads;
  is_keeper ? reads.emplace(server.options, Other::kSettings) : reads.emplace(server.options);
  const Options& options = server.options.current();
  if (kept.entries.empty()) return {};
  if (options.settings_in_backups) {
    std::erase_if(kept.entries,
                  [](const auto& named) { return named.first.runtime() != Runtime::kShared; });
    return {kept.version.text(), kept.text()};
  }
  if (kept.has_users()) return {kept.version.text(), std::string(kWithUsers)};
  if (!options.has_failover_group()) return {};
  return {kept.version.text(), std::string(kWithoutUsers)};
}

void take_settings_records(Bytes frame, SettingsRecords& found) {
  std::vector<Bytes> argv;
  for (Record record; !frame.empty() && read_record(&frame, &argv, &record);) {
    if (record.kind != Record::Kind::kCommand || record.has_key() || record.argv.size() != 3 ||
        record.argv[0] != ReplicaSetRecords::kCommand)
      continue;
    if (record.argv[1] == kVersionRecord) found.version = record.argv[2];
    if (record.argv[1] == kCopyRecord) found.copy = record.argv[2];
  }
}

// The load reports any damage, so this reads what it can.
SettingsRecords settings_records_of_log(const std::string& log) {
  SettingsRecords found;
  auto reader = aof::LogReader::open(log, {.on_corruption = aof::OnCorruption::kSkip});
  if (!reader.ok()) return found;
  static_cast<void>((*reader)->for_each_file([&](const aof::CheckedFile& file) -> Status {
    if (file.marks != nullptr) return Ok{};
    for (const aof::FileFrame& frame : file.frames) take_settings_records(frame.records, found);
    return Ok{};
  }));
  return found;
}

}  // namespace

// The settings are read again under the shard, so that two threads cannot write an older state
// last.
bool write_settings_into_data(Server& server, const std::function<KeptSettings()>& kept_now,
                              bool waits) {
  if (settings_records_in(server) == settings_records_for(server, kept_now(), waits)) return true;
  bool is_written = false;
  const auto write = [&](Effects* effects) {  // I20
    if (!may_publish(server)) return;
    const SettingsRecords wanted = settings_records_for(server, kept_now(), waits);
    const SettingsRecords present = settings_records_in(server);
    if (wanted.copy != present.copy)
      server.replica_set_records.set(effects, kCopyRecord, wanted.copy);
    if (wanted.version != present.version)
      server.replica_set_records.set(effects, kVersionRecord, wanted.version);
    is_written = true;
  };
  waits ? with_shard(server, 0, write) : static_cast<void>(try_with_shard(server, 0, write));
  return is_written;
}

std::optional<SettingsVersion> version_of_users_in(const Server& server) {
  const SettingsRecords found = settings_records_in(server);
  return found.copy == kWithoutUsers ? std::nullopt : SettingsVersion::of(found.version);
}

Result<KeptSettings> settings_of_restored_data(const Options& options, const KeptSettings& own) {
  const std::string log = options.dir + "/log";
  if (own.has_users() || options.restored_users != "kept" || !options.appendonly ||
      !aof::has_snapshot_mark(log))
    return KeptSettings();
  const SettingsRecords found = settings_records_of_log(log);
  if (found.version.empty() || found.copy == kWithoutUsers ||
      (found.copy.empty() && !own.entries.empty()))
    return KeptSettings();
  if (Result<KeptSettings> held = KeptSettings::of(found.copy); held.ok()) return held;
  return Error{"commands had changed the users of the restored data, and " + options.dir +
               "/settings.kept lacks that, so deleted users and old passwords would be back. Copy "
               "that file from the original server, or add --restored-users configured"};
}

}  // namespace cobnut
