#include "search/document/key_content.h"

#include <algorithm>

#include "base/numbers.h"
#include "base/text.h"
#include "search/columns/column_text.h"
#include "types/hash/hash.h"
#include "types/json/document.h"
#include "types/json/print.h"

namespace cobnut::search {
namespace {

// An index of Redis reads `$a` as `$.a`. To the JSON commands it is a member named "$a".
std::string with_dot_after_root(Bytes path) {
  const bool lacks_dot = path.size() > 1 && path[0] == '$' && path.find_first_of(".[ \t\n\r") != 1;
  return lacks_dot ? std::string("$.").append(path.substr(1)) : std::string(path);
}

// Returns nothing if no table converts the column, or has it in its key.
std::vector<ColumnPlace> places_of(Bytes name, std::span<const TypedTable> tables) {
  std::vector<ColumnPlace> places;
  bool is_found = false;
  for (const TypedTable& table : tables) {
    ColumnPlace& place = places.emplace_back(ColumnPlace{table.prefix});
    size_t piece = 0;
    for (const TypedColumn& column : table.columns) {
      if (column.name == name) {
        place = {table.prefix, column.type, column.key_pieces > 0, table.key_start, piece};
        is_found = true;
      } else if (place.is_key_part && place.pieces == 0 && column.key_pieces > 0) {
        place.pieces = piece - place.first_piece;
      }
      piece += column.key_pieces;
    }
  }
  return is_found ? places : std::vector<ColumnPlace>();
}

// Only the last part of a key may have further colons.
std::optional<Bytes> key_part_at(const ColumnPlace& place, Bytes key) {
  const auto after_colons = [&](size_t at, size_t colons) {
    for (; colons > 0 && at != Bytes::npos; colons--) {
      at = key.find(':', at);
      if (at != Bytes::npos) at++;
    }
    return at;
  };
  const size_t begin = after_colons(place.key_start, place.first_piece);
  const size_t end = after_colons(begin, place.pieces);
  if (end == Bytes::npos) return std::nullopt;
  return key.substr(begin, place.pieces == 0 ? Bytes::npos : end - 1 - begin);
}

}  // namespace

Locator Locators::make(Bytes identifier) {
  if (definition_.on == KeyType::kHash)
    return {.field = std::string(identifier), .places = places_of(identifier, definition_.tables)};
  if (paths_ == nullptr) paths_ = std::make_unique<json::Work>();
  path_bytes_ += identifier.size();
  if (path_bytes_ > kPathBytesMax) paths_->fail("ERR the paths are longer than 256 KiB together");
  if (paths_->failed()) return {};
  return {.path = json::parse_path(paths_->keep(with_dot_after_root(identifier)), *paths_)};
}

Status Locators::status() const {
  constexpr size_t kErrorBytesMax = 200;
  if (paths_ != nullptr && paths_->failed())
    return Error{printable(paths_->error(), kErrorBytesMax)};
  return Ok{};
}

bool has_type(const StoredKey& key, KeyType type) {
  return key.entry.type() == (type == KeyType::kHash ? Type::kHash : Type::kJson);
}

KeyContent::KeyContent(const StoredKey& key) : key_(key) {
  if (!has_type(key, KeyType::kJson) || key.entry.is_cold()) return;
  root_ = json::root_of(key.entry);
  work_.allow_for(root_.whole_size());
}

const ColumnPlace* KeyContent::find_column(const Locator& locator) const {
  const auto place = std::ranges::find_if(locator.places, [&](const ColumnPlace& each) {
    return key_.key.bytes.starts_with(each.prefix);
  });
  const bool is_plain =
      place == locator.places.end() || (!place->is_key_part && place->type == ColumnType());
  return is_plain ? nullptr : &*place;
}

std::optional<Bytes> KeyContent::field(const Locator& locator) {
  const std::optional<HashText> value = HashView(key_.entry, key_.now_ms).value(locator.field);
  if (!value) {
    const ColumnPlace* const place = column(locator);
    return place != nullptr && place->is_key_part ? key_part_at(*place, key_.key.bytes)
                                                  : std::nullopt;
  }
  return value->is_integer ? value->text(work_.allocate(kIntTextMax)) : value->bytes;
}

json::Matches KeyContent::select(const Locator& locator) {
  return json::select(locator.path, root_, work_);
}

std::optional<Bytes> KeyContent::first_text(const Locator& locator) {
  if (!is_json()) {
    const std::optional<Bytes> whole = field(locator);
    const ColumnPlace* const place = whole ? column(locator) : nullptr;
    const auto elements =
        place != nullptr && place->type.is_array ? parse_sql_array(*whole) : std::nullopt;
    if (!elements) return whole;
    return elements->empty() ? std::nullopt : std::optional(work_.keep(elements->front()));
  }
  std::optional<Bytes> text;
  const auto look_at = [&](json::Node value) {
    if (value.is_container() || value.is(json::Kind::kNull)) return work_.spend(1);
    text = value.is(json::Kind::kString) ? value.text() : work_.keep(json::text_of(value));
    return false;
  };
  for (const json::Location* location : select(locator)) {
    if (!each_element(location->value, look_at)) break;
  }
  return text;
}

}  // namespace cobnut::search
