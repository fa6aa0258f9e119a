#include "persist/aof/compactor/live_records.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "command_api/changes/record_content.h"

namespace cobnut::aof {
namespace {

size_t bytes_for_bits(uint32_t bits) { return (size_t{bits} + 7) / 8; }

}  // namespace

void LiveRecords::Marks::set(uint32_t index, uint16_t db, bool is_used) {
  auto bits = std::ranges::find(by_database_, db, &Bits::db);
  if (bits == by_database_.end()) bits = by_database_.insert(bits, {.db = db});
  if (index / 8 >= bits->counts.size()) {
    bits->counts.resize(bytes_for_bits(records_));
    bits->used.resize(bytes_for_bits(records_));
  }
  const int bit = 1 << index % 8;
  bits->counts[index / 8] = static_cast<char>(bits->counts[index / 8] | bit);
  if (is_used) bits->used[index / 8] = static_cast<char>(bits->used[index / 8] | bit);
}

LiveRecords::LiveRecords(const Inventory& files, uint32_t from, size_t shards,
                         const std::set<FileName>& chosen, const std::set<FileName>& fresh)
    : from_number_(files.number_of(from)),
      shards_log2_(static_cast<uint8_t>(std::countr_zero(shards))) {
  for (const auto& [name, file] : files.all()) {
    const bool is_of_stream = name.kind == FileHeader::Kind::kLog;
    if (is_of_stream) file_by_serial_[file.serial] = name.number;
    files_[name].fate = is_of_stream && file.serial >= from ? Fate::kInStream
                        : chosen.contains(name)             ? Fate::kChosen
                        : fresh.contains(name)              ? Fate::kFresh
                                                            : Fate::kStays;
  }
}

LiveRecords::File* LiveRecords::file_of(Area area, uint32_t file) {
  if (area != Area::kStream) {
    const auto kept = files_.find({FileHeader::Kind::kKept, file});
    return kept == files_.end() ? nullptr : &kept->second;
  }
  if (file_by_serial_.empty() || file > file_by_serial_.rbegin()->first) return &newer_;
  const auto number = file_by_serial_.find(file);
  return number == file_by_serial_.end() ? nullptr : &files_[{.number = number->second}];
}

void LiveRecords::begin_shard(uint16_t shard, const LogLocations& locations) {
  shard_ = shard;
  for (const Area area : {Area::kStream, Area::kYoung, Area::kOld}) {
    std::vector<Run>& runs = runs_[static_cast<size_t>(area)];
    runs = {{0, nullptr, nullptr}};
    uint64_t end = 0;  // the record number after the previous range
    for (const LogLocations::Run& run : locations.runs(area)) {
      if (run.first != end) runs.push_back({end, nullptr, nullptr});
      end = run.first + run.count;
      File* const file = file_of(area, run.file);
      const bool is_older = file != nullptr && file->fate != Fate::kInStream;
      Marks* const marks = is_older ? &file->marks : nullptr;
      if (marks != nullptr) marks->records_ = run.count;
      runs.push_back({run.first, file, marks});
    }
    if (locations.next(area) != end) runs.push_back({end, nullptr, nullptr});
    runs.push_back({locations.next(area), &newer_, nullptr});
  }
}

// The binary search is branchless, because lookups come in random order and would be mispredicted.
LiveRecords::RecordRef LiveRecords::find(Area area, uint64_t number) {
  const std::vector<Run>& runs = runs_[static_cast<size_t>(area)];
  const Run* run = runs.data();
  for (size_t left = runs.size(); left > 1; left -= left / 2)
    run += run[left / 2].first <= number ? left / 2 : 0;
  return {run->file, run->marks, static_cast<uint32_t>(number - run->first)};
}

LiveRecords::RecordRef LiveRecords::add_to_kept(uint32_t file) {
  File& kept = files_[{FileHeader::Kind::kKept, file}];
  kept.fate = Fate::kStays;
  return {&kept, &kept.marks, kept.marks.records_++};
}

void LiveRecords::end_shard() {
  for (auto& [name, file] : files_) {
    const bool is_kept = name.kind == FileHeader::Kind::kKept;
    const uint32_t records = std::exchange(file.marks.records_, 0);
    for (Marks::Bits& bits : file.marks.by_database_) {
      bits.counts.resize(bytes_for_bits(records));
      bits.used.resize(bytes_for_bits(records));
      append_marks(file.mark_records, bits.db,
                   {.from = from_number_,
                    .file = name.number,
                    .kind = is_kept ? MarksContent::File::kKept : MarksContent::File::kLog,
                    .shards_log2 = shards_log2_,
                    .shard = shard_,
                    .count = records,
                    .counts = bits.counts,
                    .used = bits.used});
    }
    file.marks.by_database_.clear();
  }
}

std::set<FileName> LiveRecords::marked_files() const {
  std::set<FileName> marked;
  for (const auto& [name, file] : files_) {
    if (!file.mark_records.empty()) marked.insert(name);
  }
  return marked;
}

void LiveRecords::write_marks(const std::function<void(Bytes)>& append) {
  for (auto& [name, file] : files_) {
    if (!file.mark_records.empty()) append(std::exchange(file.mark_records, {}));
  }
}

}  // namespace cobnut::aof
