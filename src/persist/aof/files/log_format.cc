#include "persist/aof/files/log_format.h"

#include <charconv>
#include <cstring>

#include "base/format.h"
#include "base/xxh3.h"

namespace cobnut::aof {
namespace {

constexpr Bytes kMagic = "COBNUTLG";

constexpr size_t kFileSumAt = FileHeader::kBytes - sizeof(uint32_t);

template <typename Number>
void append(std::string& to, Number value) {
  to.append(reinterpret_cast<const char*>(&value), sizeof value);
}

template <typename Number>
Number number_at(Bytes bytes, size_t offset) {
  return load_as<Number>(bytes.data() + offset);
}

// `header`: a whole one, whose first 4 bytes are the place of this sum.
uint32_t frame_sum(Bytes header, uint64_t salt, uint64_t offset) {
  constexpr size_t kRestBytes = FrameHeader::kBytes - sizeof(uint32_t);
  char summed[sizeof salt + sizeof offset + kRestBytes];
  memcpy(summed, &salt, sizeof salt);
  memcpy(summed + sizeof salt, &offset, sizeof offset);
  memcpy(summed + sizeof salt + sizeof offset, header.data() + sizeof(uint32_t), kRestBytes);
  return sum_of({summed, sizeof summed});
}

}  // namespace

uint32_t sum_of(Bytes bytes) {
  return static_cast<uint32_t>(XXH3_64bits(bytes.data(), bytes.size()));
}

std::string encode(const FileHeader& header) {
  std::string bytes(kMagic);
  append(bytes, header.format);
  append(bytes, header.format);
  append(bytes, header.kind);
  append(bytes, header.flags);
  append(bytes, uint16_t{0});
  append(bytes, header.number);
  append(bytes, header.from);
  append(bytes, header.marks);
  append(bytes, header.number);
  append(bytes, header.log_id);
  append(bytes, header.salt);
  append(bytes, header.hash_seed);
  append(bytes, header.made_ms);
  append(bytes, header.previous_file_bytes);
  bytes.resize(kFileSumAt);
  append(bytes, sum_of(bytes));
  return bytes;
}

bool may_begin_log_file(Bytes bytes) {
  const Bytes first = bytes.substr(0, kMagic.size());
  return kMagic.starts_with(first) || first.starts_with('\0');
}

Result<FileHeader> decode_file_header(Bytes bytes) {
  if (bytes.size() < FileHeader::kBytes) return Error{"the file header is cut short"};
  if (bytes.substr(0, kMagic.size()) != kMagic) return Error{"this is no file of a Cobnut log"};
  const auto reader = number_at<uint16_t>(bytes, 10);
  if (reader > kFormat) {
    return Error{formatted(
        "only log format {} can read it, and this server has format {}: start the newer version",
        reader, kFormat)};
  }
  if (number_at<uint32_t>(bytes, kFileSumAt) != sum_of(bytes.substr(0, kFileSumAt)))
    return Error{"the file header is damaged"};
  FileHeader header;
  header.kind = number_at<FileHeader::Kind>(bytes, 12);
  if (header.kind != FileHeader::Kind::kLog && header.kind != FileHeader::Kind::kKept)
    return Error{"this is no file of the stream"};
  header.format = number_at<uint16_t>(bytes, 8);
  header.flags = number_at<uint8_t>(bytes, 13);
  header.number = number_at<uint32_t>(bytes, 16);
  header.from = number_at<uint32_t>(bytes, 20);
  header.marks = number_at<uint32_t>(bytes, 24);
  header.log_id = number_at<uint64_t>(bytes, 32);
  header.salt = number_at<uint64_t>(bytes, 40);
  header.hash_seed = number_at<uint64_t>(bytes, 48);
  header.made_ms = number_at<int64_t>(bytes, 56);
  header.previous_file_bytes = number_at<uint64_t>(bytes, 64);
  return header;
}

std::string encode(const FrameHeader& header, uint64_t salt, uint64_t offset) {
  std::string bytes;
  bytes.reserve(FrameHeader::kBytes);
  append(bytes, uint32_t{0});
  append(bytes, header.records_sum);
  append(bytes, header.bytes);
  append(bytes, header.now_ms);
  append(bytes, header.durable);
  append(bytes, header.flags);
  const uint32_t sum = frame_sum(bytes, salt, offset);
  memcpy(bytes.data(), &sum, sizeof sum);
  return bytes;
}

void complete(char* address, const FrameHeader& header, uint64_t salt, uint64_t offset) {
  const std::string bytes = encode(header, salt, offset);
  bytes.copy(address, FrameHeader::kBytesAt);
  memcpy(address + FrameHeader::kDurableAt, bytes.data() + FrameHeader::kDurableAt,
         sizeof(uint32_t));
}

bool decode_frame_header(Bytes bytes, uint64_t salt, uint64_t offset, FrameHeader* header) {
  if (bytes.size() < FrameHeader::kBytes) return false;
  if (number_at<uint32_t>(bytes, 0) != frame_sum(bytes, salt, offset)) return false;
  header->records_sum = number_at<uint32_t>(bytes, 4);
  header->bytes = number_at<uint64_t>(bytes, 8);
  header->now_ms = number_at<int64_t>(bytes, 16);
  header->durable = number_at<uint32_t>(bytes, 24);
  header->flags = number_at<uint32_t>(bytes, 28);
  return header->bytes % kUnit == 0;
}

std::string file_name(uint32_t number, FileHeader::Kind kind) {
  return std::to_string(number) + (kind == FileHeader::Kind::kLog ? ".log" : ".kept");
}

uint32_t number_in(Bytes file_name, FileHeader::Kind kind) {
  uint32_t number = 0;
  std::from_chars(file_name.begin(), file_name.end(), number);
  return aof::file_name(number, kind) == file_name ? number : 0;
}

}  // namespace cobnut::aof
