#include "rdb/writer.h"

#include <lzf.h>

#include <bit>
#include <cstring>
#include <memory>

#include "base/numbers.h"
#include "rdb/crc64.h"

namespace cobnut::rdb {
namespace {

constexpr size_t kIntegerTextMax = 11;       // "-2147483648"
constexpr size_t kCompressedTextMin = 21;    // shorter ones never get smaller, for Redis
constexpr size_t kCompressionGainMin = 4;    // bytes
constexpr size_t kLongText = 64 << 10;       // bytes
constexpr size_t kRoomAfterLong = 16 << 10;  // bytes
constexpr size_t kLzfInputMax = UINT32_MAX;  // liblzf counts in unsigned int

}  // namespace

void Writer::length(uint64_t length) {
  if (length < 1u << 6) {
    fixed(static_cast<uint8_t>(length));
  } else if (length < 1u << 14) {
    fixed(static_cast<uint8_t>(kLength14 | length >> 8));
    fixed(static_cast<uint8_t>(length));
  } else if (length <= UINT32_MAX) {
    fixed(kLength32);
    fixed(std::byteswap(static_cast<uint32_t>(length)));
  } else {
    fixed(kLength64);
    fixed(std::byteswap(length));
  }
}

size_t Writer::open_length() {
  fixed(kLength32);
  fixed(uint32_t{0});
  return out_.size() - sizeof(uint32_t);
}

void Writer::close_length(size_t at, uint32_t length) {
  const uint32_t big_endian = std::byteswap(length);
  memcpy(out_.data() + at, &big_endian, sizeof big_endian);
}

void Writer::type(ValueType type) {
  out_.push_back(static_cast<char>(type));
  if (name_) text(*std::exchange(name_, std::nullopt));
}

// It leaves room for what follows, such as a footer, so that the next byte does not move all.
void Writer::expect(size_t bytes) {
  if (bytes >= kLongText) out_.reserve(out_.size() + bytes + kRoomAfterLong);
}

void Writer::text(Bytes text) {
  if (small_integer(text) || leave(text) || compressed(text)) return;
  expect(text.size());
  length(text.size());
  out_.append(text);
}

void Writer::aux_field(Bytes name, Bytes value) {
  fixed(Opcode::kAuxiliary);
  text(name);
  text(value);
}

bool Writer::small_integer(Bytes text) {
  if (text.size() > kIntegerTextMax) return false;
  const std::optional<int64_t> value = parse_int(text);
  if (!value || *value < INT32_MIN || *value > INT32_MAX) return false;
  if (*value >= INT8_MIN && *value <= INT8_MAX) {
    fixed(kSpecialInt8);
    fixed(static_cast<int8_t>(*value));
  } else if (*value >= INT16_MIN && *value <= INT16_MAX) {
    fixed(kSpecialInt16);
    fixed(static_cast<int16_t>(*value));
  } else {
    fixed(kSpecialInt32);
    fixed(static_cast<int32_t>(*value));
  }
  return true;
}

void Writer::cut(size_t bytes) {
  out_.resize(bytes);
  name_.reset();
  while (!left_.empty() && left_.back().at >= bytes) left_.pop_back();
}

bool Writer::leave(Bytes text) {
  if (long_texts_ != LongTexts::kLeft || text.size() < kCompressedTextMin) return false;
  left_.push_back({out_.size(), text.size()});
  out_.append(text);
  return true;
}

bool Writer::compressed(Bytes text) {
  if (long_texts_ != LongTexts::kCompressed || text.size() < kCompressedTextMin ||
      text.size() > kLzfInputMax) {
    return false;
  }
  const size_t room = text.size() - kCompressionGainMin;
  const auto smaller = std::make_unique_for_overwrite<char[]>(room);
  const unsigned bytes = lzf_compress(text.data(), static_cast<unsigned>(text.size()),
                                      smaller.get(), static_cast<unsigned>(room));
  if (bytes == 0) return false;  // does not fit
  fixed(kSpecialLzf);
  length(bytes);
  length(text.size());
  out_.append(smaller.get(), bytes);
  return true;
}

const std::string& Writer::finish() {
  fixed(version_);
  fixed(crc64(0, out_));
  return out_;
}

}  // namespace cobnut::rdb
