#include "types/json/pack.h"

#include <simdjson.h>

#include <algorithm>
#include <cmath>
#include <string>

#include "base/numbers.h"
#include "types/json/text_check.h"
#include "types/json/writer.h"

namespace cobnut::json {
namespace {

namespace dom = simdjson::dom;

// A parser takes 15 bytes for each byte of text. So a longer text gets one of its own.
constexpr size_t kKeptTextMax = 32 << 10;

class TextPacker {
 public:
  TextPacker(const PackOptions& how, Buffer& out) : how_(how), out_(out) {}

  [[gnu::always_inline]] void write(dom::element value, uint32_t depth) {
    using enum dom::element_type;
    switch (value.type()) {
      case STRING:
        return write_string(out_, value.get_string().value_unsafe());
      case INT64:
        return write_integer(out_, value.get_int64().value_unsafe());
      case UINT64:
        return write_integer(out_, value.get_uint64().value_unsafe());
      case DOUBLE:
        return write_double(out_, value.get_double().value_unsafe());
      case BOOL:
        return out_.append(value.get_bool().value_unsafe() ? kPackedTrue[0] : kPackedFalse[0]);
      case ARRAY:
        return write_array(value.get_array().value_unsafe(), depth + 1);
      case OBJECT:
        return write_object(value.get_object().value_unsafe(), depth + 1);
      default:
        return out_.append(kPackedNull);
    }
  }

  uint32_t deepest = 0;
  bool is_out_of_range = false;

 private:
  bool enter(uint32_t depth) {
    deepest = std::max(deepest, depth);
    if (depth > how_.depth_max) out_.append(kPackedNull);
    return depth <= how_.depth_max;
  }

  void write_array(dom::array array, uint32_t depth) {
    if (!enter(depth)) return;
    const bool narrows =
        how_.array_width &&
        std::all_of(array.begin(), array.end(), [](dom::element each) { return each.is_number(); });
    const size_t begin = begin_container(out_);
    uint32_t count = 0;
    for (const dom::element element : array) {
      narrows ? write_narrowed(element) : write(element, depth);
      count++;
    }
    end_container(out_, begin, Kind::kArray, count);
  }

  void write_narrowed(dom::element number) {
    const double value = narrowed(number.get_double().value_unsafe(), *how_.array_width);
    is_out_of_range |= !std::isfinite(value);
    write_double(out_, is_out_of_range ? 0 : value);
  }

  void write_object(dom::object object, uint32_t depth) {
    if (!enter(depth)) return;
    ObjectWriter writer(out_, how_.naming);
    for (const dom::key_value_pair member : object) {
      writer.name(member.key);
      write(member.value, depth);
    }
    writer.end();
  }

  const PackOptions& how_;
  Buffer& out_;
};

// simdjson 3.0 asks only the processor for AVX. The system may have turned AVX off, as the kernel's
// option clearcpuid=avx does. The compiler's test asks both.
bool system_can_run([[maybe_unused]] const simdjson::implementation& implementation) {
#if defined(__x86_64__)
  const std::string& name = implementation.name();
  const bool has_avx2 = __builtin_cpu_supports("avx") && __builtin_cpu_supports("avx2");
  if (name == "haswell") return has_avx2;
  if (name == "icelake") return has_avx2 && __builtin_cpu_supports("avx512f");
#endif
  return true;
}

// Keeps simdjson's own choice if that can run. Its list has the fastest implementation first.
bool choose_simdjson_implementation() {
  if (system_can_run(*simdjson::get_active_implementation())) return true;
  for (const simdjson::implementation* other : simdjson::get_available_implementations()) {
    if (!other->supported_by_runtime_system() || !system_can_run(*other)) continue;
    simdjson::get_active_implementation() = other;
    return true;
  }
  return false;
}

Result<uint32_t> pack_with(dom::parser& parser, Bytes text, const PackOptions& how, Buffer& out) {
  constexpr char kTooLarge[] = "the JSON text is too large for the memory that is left";
  dom::element root;
  simdjson::error_code error =
      text.empty() ? simdjson::EMPTY : parser.parse(text.data(), text.size()).get(root);
  if (error == simdjson::MEMALLOC || error == simdjson::CAPACITY) return Error{kTooLarge};
  if (error != simdjson::SUCCESS) {
    Result<std::string> mended = check_text(text, how.depth_max);
    RETURN_IF_ERROR(mended);
    error = parser.parse(mended->data(), mended->size()).get(root);
    if (error != simdjson::SUCCESS) return Error{simdjson::error_message(error)};
  }
  TextPacker packer(how, out);
  packer.write(root, 0);
  if (packer.deepest > how.depth_max) return Error{check_text(text, how.depth_max).error()};
  if (packer.is_out_of_range) return Error{"value out of range for the FPHA type"};
  if (out.failed()) return Error{kTooLarge};
  return packer.deepest;
}

}  // namespace

// The parser copies the text and its strings, and the output doubles. Each value also takes two
// words of the tape and two indexes.
size_t pack_memory_bytes(Bytes text) {
  if (text.size() <= kKeptTextMax) return 0;
  size_t values = 0;
  for (const char c : text) values += c == ',' || c == ':' || c == '[' || c == '{';
  return 4 * text.size() + 24 * values;
}

Result<uint32_t> pack(Bytes text, const PackOptions& how, Buffer& out) {
  if (const std::optional<int64_t> number = parse_int(text);
      number && out.room(kScalarRoom) != nullptr) {
    write_integer(out, *number);
    return 0;
  }
  static const bool can_parse = choose_simdjson_implementation();
  if (!can_parse) return Error{"this build of simdjson has no parser for this processor"};
  static thread_local dom::parser kept;
  if (text.size() <= kKeptTextMax) return pack_with(kept, text, how, out);
  dom::parser own;
  return pack_with(own, text, how, out);
}

}  // namespace cobnut::json
