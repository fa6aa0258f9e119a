#include "http/keys/value_preview.h"

#include <algorithm>
#include <initializer_list>

#include "base/numbers.h"
#include "types/bloom/large_filter.h"
#include "types/hash/hash.h"
#include "types/json/document.h"
#include "types/json/print.h"
#include "types/list/list_value.h"
#include "types/set/set.h"
#include "types/stream/stream.h"
#include "types/suggestion/dictionary.h"
#include "types/zset/zset.h"

namespace cobnut::http {
namespace {

// Some more bytes than the page shows, so that no character is split and the cut gets its mark.
Bytes cell_of(const ValuePreview& preview, Bytes text) {
  return text.substr(0, preview.cell_bytes_max + 8);
}

// False: the preview is full.
bool add_preview_row(ValuePreview& preview, std::initializer_list<Bytes> cells) {
  if (preview.rows.size() == ValuePreview::kRowsMax) {
    preview.has_more = true;
    return false;
  }
  std::vector<std::string>& row = preview.rows.emplace_back();
  for (const Bytes cell : cells) row.emplace_back(cell_of(preview, cell));
  return true;
}

ValuePreview preview_string(const Entry& entry, int64_t) {
  ValuePreview preview{.columns = {"value"}, .cell_bytes_max = ValuePreview::kStringBytesMax};
  TextBuffer buffer;
  add_preview_row(preview, {entry.text(buffer)});
  return preview;
}

ValuePreview preview_list(const Entry& entry, int64_t) {
  ValuePreview preview{.columns = {"index", "element"}};
  char digits[kIntTextMax];
  for (ListCursor at(entry, 0); !at.done() && !preview.has_more; at.next())
    add_preview_row(preview, {std::to_string(preview.rows.size()), at.value().text(digits)});
  return preview;
}

ValuePreview preview_set(const Entry& entry, int64_t now_ms) {
  ValuePreview preview{.columns = {"member"}};
  char digits[kIntTextMax];
  const auto add = [&](const SetMember& member) {
    add_preview_row(preview, {member.text(digits)});
  };
  if (SetView(entry, now_ms).scan(0, ValuePreview::kRowsMax + 1, add) != 0) preview.has_more = true;
  return preview;
}

ValuePreview preview_zset(const Entry& entry, int64_t now_ms) {
  const ZsetView view(&entry, now_ms);
  const size_t ranks = std::min(view.size(), ValuePreview::kRowsMax);
  ValuePreview preview{.columns = {"score", "member"}, .has_more = ranks < view.size()};
  view.visit(view.slice(0, ranks, false), [&](Bytes member, double score) {
    add_preview_row(preview, {format_double(score), member});
  });
  return preview;
}

ValuePreview preview_hash(const Entry& entry, int64_t now_ms) {
  ValuePreview preview{.columns = {"field", "value"}};
  char field_digits[kIntTextMax], value_digits[kIntTextMax];
  const auto add = [&](const HashField& each) {
    add_preview_row(preview, {each.field.text(field_digits), each.value.text(value_digits)});
  };
  if (HashView(entry, now_ms).scan(0, ValuePreview::kRowsMax + 1, add) != 0)
    preview.has_more = true;
  return preview;
}

const StreamValue& previewed_stream(const Entry& entry) {
  return *static_cast<const StreamValue*>(entry.collection());
}

// The newest entry comes first.
ValuePreview preview_stream(const Entry& entry, int64_t) {
  constexpr size_t kFieldsMax = 1000;  // for_each() cannot stop early
  ValuePreview preview{.columns = {"id", "field", "value"}};
  StreamValue::Reader reader(previewed_stream(entry), kStreamIdMin, kStreamIdMax, true);
  StreamIdText ids;
  char digits[kIntTextMax];
  for (StreamEntry each; !preview.has_more && reader.next(&each);) {
    Bytes id = ids.of(each.id);
    if (each.fields() > kFieldsMax) {
      add_preview_row(preview, {id, "...", std::to_string(each.fields()) + " fields"});
      preview.has_more = true;
      break;
    }
    each.for_each([&](Bytes field, const listpack::Value& value) {
      add_preview_row(preview, {id, field, value.text(digits)});
      id = "";
    });
  }
  return preview;
}

// Adds a row for each scalar and each empty container. The depth is json::kForeignDepthMax at most.
bool add_document_rows(ValuePreview& preview, Bytes path, json::Node node) {
  if (node.is(json::Kind::kString))
    return add_preview_row(preview, {path, '"' + std::string(cell_of(preview, node.text())) + '"'});
  if (!node.is_container() || node.count() == 0)
    return add_preview_row(preview, {path, json::text_of(node)});
  return json::each_child(node, [&](const json::Child& child) {
    std::string below(cell_of(preview, path));
    if (node.is(json::Kind::kObject)) {
      below.append(".").append(cell_of(preview, child.name()));
    } else {
      below.append("[").append(std::to_string(child.index)).append("]");
    }
    return add_document_rows(preview, below, child.value);
  });
}

ValuePreview preview_document(const Entry& entry, int64_t) {
  ValuePreview preview{.columns = {"path", "value"}};
  add_document_rows(preview, "$", json::root_of(entry));
  return preview;
}

ValuePreview preview_bloom(const Entry& entry, int64_t) {
  ValuePreview preview{.columns = {"property", "value"}};
  const bloom::Filter filter = bloom::filter_of(entry);
  add_preview_row(preview, {"capacity", std::to_string(filter.sum(&bloom::Layer::capacity))});
  add_preview_row(preview, {"filters", std::to_string(filter.head().layers)});
  if (filter.head().scales)
    add_preview_row(preview, {"expansion", std::to_string(filter.head().expansion)});
  return preview;
}

ValuePreview preview_suggestions(const Entry& entry, int64_t) {
  ValuePreview preview{.columns = {"score", "suggestion", "payload"}};
  const suggestion::Dictionary& dictionary = suggestion::Dictionary::of(entry);
  for (size_t i = 0; i < dictionary.elements() && !preview.has_more; i++) {
    const suggestion::Suggestion& each = dictionary.at(i);
    add_preview_row(preview, {format_double(each.score), each.text(), each.payload()});
  }
  return preview;
}

}  // namespace

std::optional<uint64_t> value_length(const Entry& entry) {
  if (entry.is_cold() && entry.type() != Type::kString) return std::nullopt;
  switch (entry.type()) {
    case Type::kString:
      return entry.text_size();
    case Type::kList:
      return list_size(&entry);
    case Type::kSet:
      return SetView(entry, kBeforeAllExpiry).size();
    case Type::kZset:
      return ZsetView(&entry, kBeforeAllExpiry).size();
    case Type::kHash:
      return HashView(entry, kBeforeAllExpiry).size();
    case Type::kStream:
      return previewed_stream(entry).length();
    case Type::kJson:
      if (const json::Node root = json::root_of(entry); root.is_container()) return root.count();
      break;
    case Type::kBloom:
      return bloom::filter_of(entry).sum(&bloom::Layer::items);
    case Type::kSuggestions:
      return entry.collection()->elements();
    case Type::kEnd:
      break;
  }
  return std::nullopt;
}

ValuePreview preview_of(const Entry& entry, int64_t now_ms) {
  constexpr ValuePreview (*kByType[])(const Entry&, int64_t) = {
      preview_string, preview_list,     preview_set,   preview_zset,       preview_hash,
      preview_stream, preview_document, preview_bloom, preview_suggestions};
  static_assert(std::size(kByType) == kTypeCount);
  return kByType[static_cast<size_t>(entry.type())](entry, now_ms);
}

Json preview_json(const ValuePreview& preview) {
  const auto cell = [&](Bytes text) { return Json::long_text(text, preview.cell_bytes_max); };
  const auto row = [&](const std::vector<std::string>& cells) { return Json::array(cells, cell); };
  return Json::object({{"columns", Json::array(preview.columns, std::identity())},
                       {"rows", Json::array(preview.rows, row)},
                       {"hasMore", preview.has_more}});
}

}  // namespace cobnut::http
