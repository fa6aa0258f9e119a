#include <cmath>
#include <optional>

#include "base/text.h"
#include "types/json/pack.h"
#include "types/json/writer.h"

namespace cobnut::json {
namespace {

enum class Major : uint8_t { kUnsigned, kNegative, kBytes, kText, kArray, kMap, kTag, kSimple };

struct CborHead {
  Major major;
  uint64_t argument;
  size_t argument_bytes;  // 0: it was part of the first byte
};

// The elements of a typed array.
struct CborElement {
  size_t bytes;
  bool is_signed;
  std::optional<FloatWidth> width;
};

FloatWidth width_of(size_t bytes) {
  return bytes == 2 ? kFloat16 : bytes == 4 ? kFloat32 : kFloat64;
}

// RFC 8746 has the bits 010fsell: float, signed, little endian, and the logarithm of the length.
std::optional<CborElement> cbor_element_of(uint64_t tag) {
  constexpr uint64_t kFirst = 64, kLast = 86, kBrainFloatTag = 65536;
  if (tag == kBrainFloatTag) return CborElement{2, false, kBrainFloat};
  const bool is_float = (tag & 16) != 0, is_little_endian = (tag & 4) != 0;
  const size_t bytes = size_t{is_float ? 2u : 1u} << (tag & 3);
  if (tag < kFirst || tag > kLast || (bytes > 1 && !is_little_endian)) return std::nullopt;
  return CborElement{bytes, (tag & 8) != 0,
                     is_float ? std::optional(width_of(bytes)) : std::nullopt};
}

class CborPacker {
 public:
  CborPacker(Bytes cbor, const Naming& naming, Buffer& out)
      : rest(cbor), naming_(naming), out_(out) {}

  bool value(uint32_t depth_left) {
    const std::optional<CborHead> head = take_head();
    if (!head) return false;
    switch (head->major) {
      case Major::kUnsigned:
        write_integer(out_, head->argument);
        return true;
      case Major::kNegative:
        if (head->argument > INT64_MAX) return false;
        write_integer(out_, -1 - Integer{head->argument});
        return true;
      case Major::kArray:
        return depth_left > 0 && array(head->argument, depth_left - 1);
      case Major::kMap:
        return depth_left > 0 && object(head->argument, depth_left - 1);
      case Major::kTag:
        return depth_left > 0 && typed_array(head->argument);
      case Major::kSimple:
        return simple(*head);
      default:
        const std::optional<Bytes> text = take_string(head, Major::kText);
        if (!text) return false;
        write_string(out_, *text);
        return true;
    }
  }

  Bytes rest;

 private:
  std::optional<CborHead> take_head() {
    constexpr uint8_t kOneByte = 24, kEightBytes = 27;
    if (rest.empty()) return std::nullopt;
    const uint8_t first = load_as<uint8_t>(rest.data()), low = first & 31;
    const size_t bytes = low < kOneByte ? 0 : size_t{1} << (low - kOneByte);
    if (low > kEightBytes || rest.size() <= bytes) return std::nullopt;
    uint64_t argument = bytes == 0 ? low : 0;
    for (const char byte : rest.substr(1, bytes))
      argument = argument << 8 | static_cast<uint8_t>(byte);
    rest.remove_prefix(1 + bytes);
    return CborHead{static_cast<Major>(first >> 5), argument, bytes};
  }

  std::optional<Bytes> take_string(const std::optional<CborHead>& head, Major major) {
    if (!head || head->major != major || head->argument > rest.size()) return std::nullopt;
    const Bytes bytes = rest.substr(0, head->argument);
    rest.remove_prefix(bytes.size());
    return major == Major::kBytes || is_utf8(bytes) ? std::optional(bytes) : std::nullopt;
  }

  bool real(double number) {
    if (!std::isfinite(number)) return false;
    write_double(out_, number);
    return true;
  }

  // An encoder narrows a single double only where nothing is lost, so it is taken exactly.
  bool simple(const CborHead& head) {
    constexpr uint64_t kFalse = 20;
    constexpr Bytes kValues[] = {kPackedFalse, kPackedTrue, kPackedNull};
    if (head.argument_bytes >= 2)
      return real(float_of_bits(head.argument, width_of(head.argument_bytes)));
    const uint64_t which = head.argument - kFalse;
    if (which >= std::size(kValues)) return false;
    out_.append(kValues[which]);
    return true;
  }

  bool array(uint64_t count, uint32_t depth_left) {
    const size_t begin = begin_container(out_);
    for (uint64_t i = 0; i < count; i++) {
      if (!value(depth_left)) return false;
    }
    end_container(out_, begin, Kind::kArray, static_cast<uint32_t>(count));
    return true;
  }

  bool object(uint64_t count, uint32_t depth_left) {
    ObjectWriter writer(out_, naming_);
    for (uint64_t i = 0; i < count; i++) {
      const std::optional<Bytes> name = take_string(take_head(), Major::kText);
      if (!name) return false;
      writer.name(*name);
      if (!value(depth_left)) return false;
    }
    writer.end();
    return true;
  }

  // Redis gives every array of floats the narrowest type that holds them exactly, also without
  // FPHA. So a narrow type does not mean that a shorter decimal would do.
  bool typed_array(uint64_t tag) {
    const std::optional<CborElement> element = cbor_element_of(tag);
    const std::optional<Bytes> data = take_string(take_head(), Major::kBytes);
    if (!element || !data || data->size() % element->bytes != 0) return false;
    const auto& [bytes, is_signed, width] = *element;
    const size_t begin = begin_container(out_);
    for (size_t at = 0; at < data->size(); at += bytes) {
      const uint64_t bits = load_unsigned(&(*data)[at], bytes);
      if (!width) {
        const bool is_negative = is_signed && bits >> (8 * bytes - 1) != 0;
        write_integer(out_, bits - (Integer{is_negative} << 8 * bytes));
      } else if (!real(float_of_bits(bits, *width))) {
        return false;
      }
    }
    end_container(out_, begin, Kind::kArray, static_cast<uint32_t>(data->size() / bytes));
    return true;
  }

  const Naming& naming_;
  Buffer& out_;
};

}  // namespace

bool pack_cbor(Bytes cbor, const PackOptions& how, Buffer& out) {
  CborPacker packer(cbor, how.naming, out);
  return packer.value(how.depth_max) && packer.rest.empty() && !out.failed();
}

}  // namespace cobnut::json
