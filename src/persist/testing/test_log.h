// For tests: AOFs made by hand, in directories that are removed afterwards.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include "base/hash.h"
#include "command_api/changes/record.h"
#include "persist/aof/files/log_format.h"

namespace cobnut::aof::testing {

inline std::string read_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}
inline void write_file(const std::string& path, const std::string& bytes) {
  std::ofstream(path, std::ios::binary | std::ios::trunc) << bytes;
}

class TestLog {
 public:
  TestLog() {
    // In memory where that is possible: tests sync thousands of files.
    const std::filesystem::path memory = "/dev/shm";
    const bool has_memory = access(memory.c_str(), W_OK) == 0;
    std::string name =
        (has_memory ? memory : std::filesystem::temp_directory_path()) / "cobnut-log-XXXXXX";
    directory = mkdtemp(name.data());
  }
  ~TestLog() { std::filesystem::remove_all(directory); }
  TestLog(const TestLog&) = delete;
  TestLog& operator=(const TestLog&) = delete;

  std::string path(uint32_t number, FileHeader::Kind of = FileHeader::Kind::kLog) const {
    return directory + "/" + file_name(number, of);
  }
  std::vector<std::string> names() const {  // lists all files
    std::vector<std::string> names;
    for (const auto& entry : std::filesystem::directory_iterator(directory))
      names.push_back(entry.path().filename());
    std::sort(names.begin(), names.end());
    return names;
  }

  // Frames go into the file that was begun last.
  void begin(uint32_t number, uint32_t from = 0, uint8_t flags = 0, uint64_t log_id = 7) {
    number_ = number;
    salt_ = 1000 + number;
    bytes_ = encode(FileHeader{.format = format,
                               .kind = kind,
                               .flags = flags,
                               .number = number,
                               .from = from,
                               .marks = marks,
                               .log_id = log_id,
                               .salt = salt_,
                               .hash_seed = hash_seed(),
                               .previous_file_bytes = previous_file_bytes});
    write_file(path(number, kind), bytes_);
  }
  // `durable`: so many bytes of the file were on disk.
  void frame(const std::string& records, size_t durable = 0, int64_t now_ms = 1'700'000'000'000) {
    const FrameHeader header{.bytes = records.size(),
                             .records_sum = sum_of(records),
                             .now_ms = now_ms,
                             .durable = static_cast<uint32_t>(durable / kUnit),
                             .flags = frame_flags};
    bytes_ += encode(header, salt_, bytes_.size()) + records;
    write_file(path(number_, kind), bytes_);
  }
  void copy(const std::string& records) {  // a frame of the compactor
    frame_flags = FrameHeader::kCompactor;
    frame(records);
    frame_flags = 0;
  }
  size_t size() const { return bytes_.size(); }  // size of the current file

  std::string directory;
  // For the next header.
  uint64_t previous_file_bytes = 0;
  uint16_t format = 1;
  FileHeader::Kind kind = FileHeader::Kind::kLog;
  uint32_t marks = 0;
  uint32_t frame_flags = 0;  // for the next frame

 private:
  uint32_t number_ = 0;
  uint64_t salt_ = 0;
  std::string bytes_;
};

inline std::string command_record(const std::vector<Bytes>& argv, uint8_t flags = 0) {
  std::string bytes;
  append_record(bytes, {.flags = flags, .argv = argv});
  return bytes;
}
inline std::string compaction_record(uint32_t from, uint32_t marks = 0) {
  std::string bytes;
  append_record(bytes,
                {.kind = Record::Kind::kCompaction, .key_index = 0, .from = from, .marks = marks});
  return bytes;
}

}  // namespace cobnut::aof::testing
