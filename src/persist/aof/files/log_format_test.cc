#include "persist/aof/files/log_format.h"

#include <doctest/doctest.h>

namespace cobnut::aof {
namespace {

TEST_CASE("a file header comes back as it was written, and no damage passes") {
  const FileHeader header{.format = kFormat,
                          .kind = FileHeader::Kind::kKept,
                          .flags = FileHeader::kBesideData,
                          .number = 12,
                          .from = 9,
                          .marks = 11,
                          .log_id = 1,
                          .salt = 2,
                          .hash_seed = 3,
                          .made_ms = 4,
                          .previous_file_bytes = 5};
  const std::string bytes = encode(header);
  REQUIRE(bytes.size() == FileHeader::kBytes);
  Result<FileHeader> read = decode_file_header(bytes);
  REQUIRE(read.ok());
  CHECK(read.value().format == kFormat);
  CHECK(read.value().kind == FileHeader::Kind::kKept);
  CHECK(read.value().number == 12);
  CHECK(read.value().from == 9);
  CHECK(read.value().marks == 11);
  CHECK(read.value().flags == FileHeader::kBesideData);
  CHECK(read.value().log_id == 1);
  CHECK(read.value().salt == 2);
  CHECK(read.value().hash_seed == 3);
  CHECK(read.value().made_ms == 4);
  CHECK(read.value().previous_file_bytes == 5);
  for (size_t i = 0; i < bytes.size(); i++) {
    std::string damaged = bytes;
    damaged[i] = static_cast<char>(damaged[i] ^ 1);
    CAPTURE(i);
    CHECK_FALSE(decode_file_header(damaged).ok());
  }
  CHECK_FALSE(decode_file_header(bytes.substr(0, 127)).ok());
}

TEST_CASE("a frame header belongs to its place in its file") {
  const FrameHeader header{.bytes = 64, .records_sum = 7, .now_ms = 5, .durable = 16, .flags = 2};
  const std::string bytes = encode(header, 1, 128);
  REQUIRE(bytes.size() == FrameHeader::kBytes);
  FrameHeader read;
  REQUIRE(decode_frame_header(bytes, 1, 128, &read));
  CHECK(read.bytes == 64);
  CHECK(read.records_sum == 7);
  CHECK(read.now_ms == 5);
  CHECK(read.durable == 16);
  CHECK(read.flags == 2);
  CHECK_FALSE(decode_frame_header(bytes, 2, 128, &read));
  CHECK_FALSE(decode_frame_header(bytes, 1, 136, &read));
  for (size_t i = 0; i < bytes.size(); i++) {
    std::string damaged = bytes;
    damaged[i] = static_cast<char>(damaged[i] ^ 128);
    CAPTURE(i);
    CHECK_FALSE(decode_frame_header(damaged, 1, 128, &read));
  }
}

TEST_CASE("names of files") {
  CHECK(file_name(12) == "12.log");
  CHECK(number_in("12.log") == 12);
  for (const char* other : {"0.log", "012.log", "12.log.tmp", "x.log", ".log", "99999999999.log"})
    CHECK(number_in(other) == 0);
}

}  // namespace
}  // namespace cobnut::aof
