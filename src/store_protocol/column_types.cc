#include "store_protocol/column_types.h"

#include <algorithm>
#include <array>
#include <cctype>

#include "base/format.h"
#include "base/numbers.h"

namespace cobnut {

// Each column has six texts. A zero byte ends each, since no name in SQL has one.
std::string encode_columns(const TypedColumns& columns) {
  std::string text;
  for (const auto& [name, type, key_pieces, type_name] : columns) {
    for (const std::string& each : {name, to_text(type.kind), to_text(type.is_array),
                                    to_text(type.size), to_text(key_pieces), type_name})
      text.append(each).push_back('\0');
  }
  return text;
}

std::optional<TypedColumns> decode_columns(Bytes text) {
  TypedColumns columns;
  while (!text.empty()) {
    std::array<Bytes, 6> texts;
    for (Bytes& each : texts) {
      const size_t end = text.find('\0');
      if (end == Bytes::npos) return std::nullopt;
      each = text.substr(0, end);
      text.remove_prefix(end + 1);
    }
    std::array<uint32_t, 4> numbers{};
    for (size_t i = 0; i < numbers.size(); i++) {
      const std::optional<uint64_t> number = parse_uint(texts[1 + i]);
      if (!number || *number > UINT16_MAX) return std::nullopt;
      numbers[i] = static_cast<uint32_t>(*number);
    }
    const auto kind =
        static_cast<ColumnType::Kind>(numbers[0] < ColumnType::kKinds ? numbers[0] : 0);
    columns.push_back({std::string(texts[0]),
                       {kind, numbers[1] != 0, numbers[2]},
                       numbers[3],
                       std::string(texts[5])});
  }
  return columns;
}

std::string quoted_for_cli(Bytes word) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || Bytes("_:.-").find(static_cast<char>(c)) != Bytes::npos;
  };
  if (!word.empty() && std::ranges::all_of(word, is_plain)) return std::string(word);
  std::string text = "\"";
  for (const unsigned char c : word)
    text += is_plain(c) || c == ' ' ? std::string(1, c) : formatted("\\x{:02x}", c);
  return text + '"';
}

}  // namespace cobnut
