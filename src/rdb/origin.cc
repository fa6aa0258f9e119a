#include "rdb/origin.h"

#include "base/numbers.h"

namespace cobnut::rdb {
namespace {

constexpr char kDbAux[] = "repl-stream-db", kIdAux[] = "repl-id", kOffsetAux[] = "repl-offset";
constexpr size_t kIdDigits = 40;
constexpr int64_t kOffsetMax = INT64_MAX / 2;  // so that it can grow

}  // namespace

bool Origin::is_id(Bytes text) {
  return text.size() == kIdDigits && text.find_first_not_of("0123456789abcdef") == Bytes::npos;
}

void Origin::read(Bytes name, Bytes value) {
  if (is_whole()) return;
  if (name == kIdAux && is_id(value)) id = value;
  const int64_t number = parse_int(value).value_or(-1);
  if (number < 0) return;
  if (name == kOffsetAux && number <= kOffsetMax) offset = number;
  if (name == kDbAux && number <= UINT16_MAX) db = static_cast<int>(number);
}

std::vector<std::pair<std::string, std::string>> Origin::aux_fields() const {
  return {{kDbAux, to_text(db)}, {kIdAux, id}, {kOffsetAux, to_text(offset)}};
}

}  // namespace cobnut::rdb
