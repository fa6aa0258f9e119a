#include "rdb/hash_templates.h"

#include <span>
#include <utility>

#include "base/numbers.h"
#include "rdb/packs.h"
#include "rdb/writer.h"

namespace cobnut::rdb {
namespace {

using Strings = std::vector<std::string>;

constexpr uint64_t kNamesPacked = 0, kNamesCounted = 1;

Strings read_strings(Reader& in, size_t count) {
  Strings strings;
  std::string scratch;
  while (strings.size() < count && !in.failed()) strings.emplace_back(in.text(&scratch));
  return strings;
}

// The listpack must have an element.
Strings read_packed_strings(Reader& in) {
  Strings strings;
  std::string scratch;
  char digits[kIntTextMax];
  const auto take = [&](const listpack::Value& element) {
    strings.emplace_back(element.text(digits));
    return true;
  };
  const Bytes pack = in.text(&scratch);
  if (in.failed() || !visit_listpack(pack, take) || strings.empty()) in.fail();
  return strings;
}

Strings read_own_names(Reader& in) {
  const uint64_t form = in.length();
  if (form == kNamesPacked) return read_packed_strings(in);
  if (form != kNamesCounted) in.fail();
  return read_strings(in, in.count(1));
}

// A name that occurs twice is refused later, by the codec of hashes.
std::optional<std::string> as_plain_hash(const Reader& in, const Strings& names,
                                         std::span<const std::string> values) {
  if (in.failed() || names.empty() || names.size() != values.size()) return std::nullopt;
  Writer out(LongTexts::kPlain);
  out.length(names.size());
  for (size_t i = 0; i < names.size(); i++) {
    out.text(names[i]);
    out.text(values[i]);
  }
  return out.take();
}

}  // namespace

std::optional<std::string> expand_own_template(Reader& in, ValueType type) {
  const Strings names = read_own_names(in);
  if (type == ValueType::kHashTemplateArray) {
    const Strings values = read_strings(in, names.size());
    return as_plain_hash(in, names, values);
  }
  const Strings packed = read_packed_strings(in);
  if (in.failed()) return std::nullopt;
  return as_plain_hash(in, names, std::span(packed).subspan(1));
}

void HashTemplates::read(Reader& in) {
  const uint64_t id = in.length();
  Strings names = read_strings(in, in.count(1));
  if (names.empty() || !names_by_id_.try_emplace(id, std::move(names)).second) in.fail();
}

std::optional<std::string> HashTemplates::expand(Reader& in, ValueType type) const {
  if (type == ValueType::kHashTemplateArrayRef) {
    const auto found = names_by_id_.find(in.length());
    if (found == names_by_id_.end()) return std::nullopt;
    const Strings values = read_strings(in, found->second.size());
    return as_plain_hash(in, found->second, values);
  }
  const Strings packed = read_packed_strings(in);
  const std::optional<uint64_t> id = in.failed() ? std::nullopt : parse_uint(packed[0]);
  const auto found = id ? names_by_id_.find(*id) : names_by_id_.end();
  if (found == names_by_id_.end()) return std::nullopt;
  return as_plain_hash(in, found->second, std::span(packed).subspan(1));
}

}  // namespace cobnut::rdb
