#include "server_state/replica_set_records.h"

#include "base/assert.h"
#include "rdb/file_reader.h"
#include "rdb/file_writer.h"
#include "rdb/format.h"

namespace cobnut {

std::string ReplicaSetRecords::get(Bytes name) const {
  const MutexLock lock(mutex_);
  const auto found = records_.find(name);
  return found == records_.end() ? std::string() : found->second;
}

ReplicaSetRecords::All ReplicaSetRecords::all(Bytes prefix) const {
  const MutexLock lock(mutex_);
  All found;
  for (auto at = records_.lower_bound(prefix); at != records_.end(); ++at) {
    if (!at->first.starts_with(prefix)) break;
    found.insert(*at);
  }
  return found;
}

bool ReplicaSetRecords::set(Effects* effects, Bytes name, Bytes value) {
  const MutexLock lock(mutex_);
  records_.erase(std::string(name));
  if (records_.size() >= kRecordsMax) return value.empty();
  if (!value.empty()) records_.emplace(name, value);
  changes_.fetch_add(1);
  const Bytes argv[] = {kCommand, name, value};
  write(effects, argv);
  return true;
}

SideData::Next ReplicaSetRecords::records(size_t, const std::string&, std::string& to) const {
  for (const auto& [name, value] : all()) {
    const Bytes argv[] = {kCommand, name, value};
    append(to, argv);
  }
  return std::nullopt;
}

Status ReplicaSetRecords::apply(std::span<const Bytes> argv, Effects* effects) {
  if (argv.size() != 3) return Error{"a group record is malformed"};
  if (!set(effects, argv[1], argv[2])) return Error{"there are too many group records"};
  return Ok{};
}

void ReplicaSetRecords::clear(Effects* effects) {
  const MutexLock lock(mutex_);
  for (const auto& [name, value] : records_) {
    const Bytes argv[] = {kCommand, name, {}};
    write(effects, argv);
  }
  records_.clear();
  clears_.fetch_add(1);
  changes_.fetch_add(1);
}

bool ReplicaSetRecords::empty() const {
  const MutexLock lock(mutex_);
  return records_.empty();
}

void ReplicaSetRecords::save(Bytes records, rdb::FileWriter& file) const {
  const Status saved = for_each_record(records, [&](std::span<const Bytes> argv) {
    file.add_aux_field(std::string(rdb::kSideAuxPrefix).append(traits.name).append(argv[1]),
                       argv[2]);
    return Ok{};
  });
  ASSERT(saved.ok());
}

Status ReplicaSetRecords::load(const rdb::FileInfo& file, bool) {
  for (const auto& [aux_field, value] : file.side_fields) {
    if (!aux_field.starts_with(traits.name)) continue;
    const Bytes argv[] = {kCommand, Bytes(aux_field).substr(traits.name.size()), value};
    RETURN_IF_ERROR(apply(argv, nullptr));
  }
  return Ok{};
}

}  // namespace cobnut
