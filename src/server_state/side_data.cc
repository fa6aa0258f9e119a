#include "server_state/side_data.h"

#include <algorithm>

#include "command_api/changes/effects.h"
#include "command_api/changes/record.h"
#include "rdb/file_reader.h"
#include "rdb/file_writer.h"
#include "rdb/format.h"

namespace cobnut {

void SideData::save(Bytes records, rdb::FileWriter& file) const {
  file.add_aux_field(std::string(rdb::kSideAuxPrefix).append(traits.name), records);
}

Status SideData::load(const rdb::FileInfo& file, bool) {
  const auto found = file.side_fields.find(traits.name);
  if (found == file.side_fields.end()) return Ok{};
  return for_each_record(found->second, [this](std::span<const Bytes> argv) {
    return argv[0] == traits.command ? apply(argv, nullptr)
                                     : Error{"a record stands among those of another kind"};
  });
}

void SideData::write(Effects* effects, std::span<const Bytes> argv) const {
  if (effects != nullptr) effects->write_without_key(argv);
}

void SideData::append(std::string& to, std::span<const Bytes> argv) {
  append_record(to, {.key_index = 0, .argv = argv});
}

Status SideData::for_each_record(Bytes records,
                                 const std::function<Status(std::span<const Bytes>)>& take) {
  std::vector<Bytes> argv;
  for (Record record; !records.empty();) {
    if (!read_record(&records, &argv, &record) || record.kind != Record::Kind::kCommand)
      return Error{"a record beside the keys is malformed"};
    RETURN_IF_ERROR(take(record.argv));
  }
  return Ok{};
}

bool SideDataList::empty() const {
  return std::ranges::all_of(kinds_, [](const auto& kind) { return kind->empty(); });
}

SideDataCopy::SideDataCopy(const SideDataList& list, size_t shards) {
  for (const std::unique_ptr<SideData>& kind : list) {
    std::string records;
    for (size_t shard = 0; shard < (kind->traits.has_keys ? shards : 1); shard++) {
      for (SideData::Next from = ""; from;) from = kind->records(shard, *from, records);
    }
    if (!records.empty()) records_.emplace_back(kind.get(), std::move(records));
  }
}

void SideDataCopy::save(rdb::FileWriter& file) const {
  for (const auto& [kind, records] : records_) kind->save(records, file);
}

}  // namespace cobnut
