#include "persist/aof/replay/sorted_file.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/prefetch.h"
#include "persist/aof/reader/marked_records.h"

namespace cobnut::aof {
namespace {

// Prefetches as many bytes as the record has, further on in the file. Each record says where the
// next one begins, so their cache misses would not overlap otherwise.
void prefetch_later_records(Bytes file, Bytes record) {
  constexpr size_t kAheadBytes = 4096, kFetchedBytesMax = 512, kCacheLineBytes = 64;
  const size_t begin = static_cast<size_t>(record.data() - file.data()) + kAheadBytes;
  const size_t end = std::min(begin + std::min(record.size(), kFetchedBytesMax), file.size());
  for (size_t at = begin; at < end; at += kCacheLineBytes) prefetch(&file[at]);
}

}  // namespace

SortedFile::SortedFile(const CheckedFile& file, const ShardMap& shards)
    : file_(file), shards_(shards) {
  unsorted_.reserve(kSectionRecordsMax);
  if (file.marks != nullptr) {
    add_marked();
  } else {
    for (size_t i = 0; i < file.frames.size(); i++) add_frame(i, nullptr);
  }
  end_section({});
  unsorted_ = std::vector<Keyed>();
  argv_ = std::vector<Bytes>();
}

std::span<const SortedFile::Keyed> SortedFile::records(const Section& section, size_t first,
                                                       size_t count) const {
  const auto all = std::span(sorted_).subspan(section.begin, section.end - section.begin);
  const auto from = [&](size_t shard) {
    return std::partition_point(all.begin(), all.end(),
                                [&](const Keyed& record) { return shard_of(record) < shard; });
  };
  return {from(first), from(first + count)};
}

void SortedFile::add_marked() {
  static const FileFrame kNoFrame;
  const std::vector<FileFrame>& frames = file_.frames;
  const std::vector<size_t>& gaps = file_.gaps;
  const auto misfit_at = [&](size_t frame) {
    end_section(
        {.frame = frames.empty() ? &kNoFrame : &frames[frame], .problem = MarkedRecords::kMisfit});
  };
  MarkedRecords marked(*file_.marks);
  if (!marked.are_right()) return misfit_at(0);
  for (size_t i = 0; i < frames.size(); i++) {
    if (!gaps.empty() && i == gaps.front()) marked.stop();
    if (!gaps.empty() && i == gaps.back()) {
      count_rest(i, marked);
      if (!marked.are_right()) return misfit_at(i);
    }
    add_frame(i, &marked);
  }
  if (gaps.empty() && !marked.are_all_seen()) misfit_at(frames.size() - 1);
}

void SortedFile::count_rest(size_t first_frame, MarkedRecords& marked) {
  Record record;
  for (const FileFrame& frame : std::span(file_.frames).subspan(first_frame)) {
    for (Bytes rest = frame.records; !rest.empty() && read_record(&rest, &argv_, &record);) {
      if (record.is_whole()) marked.count_rest(key_position(record.key_name()));
    }
  }
  marked.begin_rest();
}

// `marked`: nullptr for a file of the stream.
void SortedFile::add_frame(size_t index, MarkedRecords* marked) {
  const FileFrame& frame = file_.frames[index];
  const Bytes file = file_.bytes->bytes();
  Record record;
  for (Bytes rest = frame.records; !rest.empty();) {
    Bytes bytes = rest;
    if (!read_record(&rest, &argv_, &record))
      return end_section({.frame = &frame, .problem = "it is malformed"});
    bytes.remove_suffix(rest.size());
    prefetch_later_records(file, bytes);
    if (marked != nullptr && !record.is_whole()) continue;
    // Each frame of a replica ends with a checkpoint, which must not end the section.
    if (record.kind == Record::Kind::kCheckpoint || record.kind == Record::Kind::kMarks) continue;
    if (!record.has_key()) {
      end_section({.frame = &frame, .record = bytes.data()});
      continue;
    }
    Keyed& keyed = unsorted_.emplace_back();
    keyed.position = key_position(record.key_name());
    keyed.begin = bytes.data();
    keyed.frame = static_cast<uint32_t>(index);
    keyed.bytes = static_cast<uint16_t>(std::min<size_t>(bytes.size(), UINT16_MAX));
    if (marked != nullptr) keyed.marks = marked->next(keyed.position, &keyed.is_used);
    if (unsorted_.size() == kSectionRecordsMax) end_section({});
  }
}

// A counting sort takes a step for each shard, so a short section is sorted by comparison.
void SortedFile::end_section(Section section) {
  constexpr size_t kShardsPerRecordMax = 32;
  section.begin = sorted_.size();
  section.end = section.begin + unsorted_.size();
  sections_.push_back(section);
  if (unsorted_.size() * kShardsPerRecordMax < shards_.size()) {
    std::ranges::sort(unsorted_, {}, [this](const Keyed& record) {
      return std::pair(shard_of(record), record.begin);
    });
    sorted_.insert(sorted_.end(), unsorted_.begin(), unsorted_.end());
  } else {
    std::vector<size_t> next(shards_.size() + 1);
    next.at(0) = section.begin;
    for (const Keyed& record : unsorted_) next[shard_of(record) + 1]++;
    std::partial_sum(next.begin(), next.end(), next.begin());
    sorted_.resize(section.end);
    for (const Keyed& record : unsorted_) sorted_[next[shard_of(record)]++] = record;
  }
  unsorted_.clear();
}

}  // namespace cobnut::aof
