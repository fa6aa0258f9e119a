// A damaged file of the AOF gives back frames that were written, in their order, and nothing
// else. Records with right sums may still be anything.
#include <algorithm>
#include <string>
#include <vector>

#include "base/assert.h"
#include "command_api/changes/record.h"
#include "command_api/changes/record_content.h"
#include "persist/aof/reader/log_reader.h"

using namespace cobnut;
using namespace cobnut::aof;

namespace {

constexpr FileHeader kHeader{.number = 1, .log_id = 7, .salt = 99};

void append_frame(std::string& file, const std::string& records, uint32_t durable) {
  const FrameHeader header{.bytes = records.size(),
                           .records_sum = sum_of(records),
                           .now_ms = static_cast<int64_t>(file.size()),
                           .durable = durable};
  file += encode(header, kHeader.salt, file.size()) + records;
}

// Frames whose records are pieces of the input, as they are.
std::vector<std::string> pieces_of(const std::string& input) {
  std::vector<std::string> pieces;
  for (size_t at = 0; at < input.size();) {
    const size_t bytes = static_cast<unsigned char>(input[at]) % 64;
    std::string piece = input.substr(at + 1, bytes);
    piece.resize((piece.size() + kUnit - 1) / kUnit * kUnit);
    pieces.push_back(std::move(piece));
    at += 1 + bytes;
  }
  return pieces;
}

void read_records(const FileFrame& frame) {
  static_cast<void>(compaction_in(frame));
  Bytes records = frame.records;
  std::vector<Bytes> argv;
  Record record;
  while (!records.empty() && read_record(&records, &argv, &record))
    static_cast<void>(record.key_name());
}

// Random bytes seldom have the header of a rename, so the input also gets one. Its content starts
// with small numbers.
void read_as_rename(std::string content) {
  for (size_t i = 0; i < std::min<size_t>(content.size(), 8); i++) content[i] &= 3;
  const auto rename = rename_in({.kind = Record::Kind::kRename, .value = content});
  if (!rename) return;
  ASSERT(rename->to_db != 0 || rename->from != rename->to);
  const std::string again = content_of(*rename);
  const auto same = rename_in({.kind = Record::Kind::kRename, .value = again});
  ASSERT(same && same->command == rename->command && same->to_db == rename->to_db);
  ASSERT(same->from == rename->from && same->to == rename->to);
}

void check_file(const std::string& file, const std::vector<std::string>& written) {
  FrameReader reader(kHeader, file);
  size_t next = 0;  // index into `written`
  uint64_t end = FileHeader::kBytes;
  do {
    for (FileFrame frame; reader.next(&frame);) {
      ASSERT_OP(frame.offset, >=, end);
      end = frame.offset + FrameHeader::kBytes + frame.records.size();
      while (next < written.size() && written[next] != frame.records) next++;
      ASSERT_OP(next, <, written.size());
      next++;
      read_records(frame);
    }
    if (reader.problem().empty()) return;
    static_cast<void>(reader.was_durable());
  } while (reader.skip());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string input(reinterpret_cast<const char*>(data), size);
  const std::vector<std::string> pieces = pieces_of(input);
  std::string file = encode(kHeader);
  for (const std::string& piece : pieces)
    append_frame(file, piece, static_cast<uint32_t>(file.size() / kUnit));
  check_file(file, pieces);
  for (size_t i = 0; i + 2 < std::min<size_t>(size, 24); i += 3) {
    const size_t at = (data[i] * 256u + data[i + 1]) % file.size();
    file[at] = static_cast<char>(data[i + 2]);
  }
  if (size > 0 && data[0] % 2 != 0) file.resize(file.size() - data[0] % file.size());
  check_file(file, pieces);
  check_file(encode(kHeader) + input, {});
  static_cast<void>(decode_file_header(input));
  read_as_rename(input);
  return 0;
}
