#include "search/document/key_content.h"

#include "base/numbers.h"
#include "base/text.h"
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

}  // namespace

Locator Locators::make(Bytes identifier) {
  if (type_ == KeyType::kHash) return {.field = std::string(identifier)};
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

std::optional<Bytes> KeyContent::field(const Locator& locator) {
  const std::optional<HashText> value = HashView(key_.entry, key_.now_ms).value(locator.field);
  if (!value) return std::nullopt;
  return value->is_integer ? value->text(work_.allocate(kIntTextMax)) : value->bytes;
}

json::Matches KeyContent::select(const Locator& locator) {
  return json::select(locator.path, root_, work_);
}

std::optional<Bytes> KeyContent::first_text(const Locator& locator) {
  if (!is_json()) return field(locator);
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
