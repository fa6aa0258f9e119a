#include "rdb/foreign_indexes.h"

#include <algorithm>
#include <utility>

#include "rdb/module_fields.h"

namespace cobnut::rdb {
namespace {

// The ids of the module types, without their versions.
constexpr uint64_t kRediSearchId = 0x7edfe29dd7b1d000;    // ft_index0
constexpr uint64_t kValkeySearchId = 0x564f9279aadc8400;  // Vk-Search

// The fields of a module's data. A field of an unexpected kind does not fail the Reader, because
// the rest can still be skipped. All later reads then give nothing.
class Fields {
 public:
  Fields(Reader& in, const std::function<void()>& release) : in_(in), release_(release) {
    advance();
  }

  bool is_as_expected() const { return is_as_expected_ && !in_.failed(); }
  bool is_at_end() const { return next_ == ModuleField::kEnd; }
  bool is_at_text() const { return next_ == ModuleField::kString; }

  uint64_t number() {
    if (!expect(next_ == ModuleField::kUnsigned || next_ == ModuleField::kSigned)) return 0;
    const uint64_t value = in_.length();
    advance();
    return value;
  }

  std::string text() {
    if (!expect(is_at_text())) return "";
    std::string scratch;
    std::string value(in_.text(&scratch));
    advance();
    return value;
  }

  size_t skip_text() { return expect(is_at_text()) ? skip_any() : 0; }  // Returns its length.
  void skip() {
    if (expect(!is_at_end())) skip_any();
  }
  void skip_rest() {
    while (!is_at_end()) skip_any();
  }

 private:
  bool expect(bool condition) { return is_as_expected_ &= condition; }

  size_t skip_any() {
    using enum ModuleField;
    const size_t length = is_at_text() ? in_.skip_text() : 0;
    if (next_ == kSigned || next_ == kUnsigned) in_.length();
    if (next_ == kFloat || next_ == kDouble) in_.raw(next_ == kFloat ? 4 : 8);
    advance();
    return length;
  }

  void advance() {
    if (!in_.failed()) release_();
    next_ = in_.fixed<ModuleField>();
    if (next_ > ModuleField::kString) in_.fail();
    if (in_.failed()) next_ = ModuleField::kEnd;
  }

  Reader& in_;
  const std::function<void()>& release_;
  ModuleField next_ = ModuleField::kEnd;
  bool is_as_expected_ = true;
};

std::string usable_name(Bytes name) {
  return std::string(name.size() <= ForeignIndex::kNameBytesMax ? name : "");
}

// Reads a count, and calls `read` as often.
void repeat(Fields& fields, const auto& read) {
  for (uint64_t left = fields.number(); left > 0 && fields.is_as_expected(); left--) read();
}

// ---- RediSearch

// Its names end with a zero byte.
std::string read_name(Fields& fields) {
  const std::string text = fields.text();
  return text.ends_with('\0') ? usable_name(Bytes(text).substr(0, text.size() - 1)) : "";
}

// The layout of a field depends on its type and on the version. The type of the keys follows the
// last one.
void skip_schema(Fields& fields) {
  while (fields.is_as_expected()) {
    if (!fields.is_at_text()) {
      fields.skip();
    } else if (const std::string name = read_name(fields); name == "HASH" || name == "JSON") {
      return;
    }
  }
}

void skip_texts(Fields& fields) {
  repeat(fields, [&] { fields.skip_text(); });
}

ForeignIndex read_redisearch_index(Fields& fields) {
  constexpr uint64_t kHasStopWords = 0x08, kHasSynonyms = 0x100;
  ForeignIndex index{.name = read_name(fields)};
  const uint64_t flags = fields.number();
  skip_schema(fields);
  // These are the prefixes, then FILTER and the fields of the language, the score and the payload.
  for (int list = 0; list < 5; list++) skip_texts(fields);
  fields.skip();    // the default score
  fields.number();  // the default language
  if (flags & kHasStopWords) skip_texts(fields);
  if (flags & kHasSynonyms) {
    repeat(fields, [&] {
      fields.skip_text();
      skip_texts(fields);
    });
  }
  fields.number();  // TEMPORARY
  repeat(fields, [&] {
    std::string alias = read_name(fields);
    if (!alias.empty() && index.aliases.size() < ForeignIndex::kAliasesMax)
      index.aliases.push_back(std::move(alias));
  });
  return index;
}

// ---- valkey-search

// Reads the first fields of a protobuf message. They are written in the order of their numbers.
class Message {
 public:
  explicit Message(Bytes bytes) : in_(bytes) {}

  uint64_t number(uint8_t field) { return accept(field << 3) ? varint() : 0; }
  Bytes bytes(uint8_t field) { return accept(field << 3 | 2) ? in_.raw(varint()) : Bytes(); }

 private:
  bool accept(int tag) {
    if (Reader ahead = in_; ahead.byte() != tag) return false;
    in_.byte();
    return true;
  }

  uint64_t varint() {
    uint64_t value = 0;
    for (unsigned shift = 0; shift < 64; shift += 7) {
      const uint8_t byte = in_.byte();
      value |= uint64_t{byte & 0x7fu} << shift;
      if (byte < 0x80) break;
    }
    return value;
  }

  Reader in_;
};

// A section is followed by its supplements. Each has a header, and chunks up to an empty one.
void read_valkey_section(Fields& fields, std::vector<ForeignIndex>& found) {
  constexpr uint64_t kIndexSection = 1;
  const std::string text = fields.text();
  Message section(text);
  const uint64_t type = section.number(1), supplements = section.number(2);
  if (type == kIndexSection) found.push_back({usable_name(Message(section.bytes(3)).bytes(1))});
  for (uint64_t left = supplements; left > 0 && fields.is_as_expected(); left--) {
    fields.skip_text();
    while (fields.skip_text() > 0) continue;
  }
}

uint64_t read_type(Reader& in) { return in.length() & ~kModuleVersionMask; }

}  // namespace

bool has_foreign_indexes(Reader in) {
  const uint64_t type = read_type(in);
  return type == kRediSearchId || type == kValkeySearchId;
}

void read_foreign_indexes(Reader& in, const std::function<void()>& release,
                          std::vector<ForeignIndex>& indexes) {
  const bool is_of_valkey = read_type(in) == kValkeySearchId;
  Fields fields(in, release);
  fields.number();                    // whether the data precede or follow the keys
  if (is_of_valkey) fields.number();  // the oldest version that can read them
  if (fields.is_at_end()) return;
  const uint64_t announced = fields.is_at_text() ? 1 : fields.number();
  const size_t count = std::min<uint64_t>(announced, ForeignIndex::kIndexesMax - indexes.size());

  std::vector<ForeignIndex> found;
  for (size_t i = 0; i < count && fields.is_as_expected(); i++) {
    if (is_of_valkey) {
      read_valkey_section(fields, found);
    } else {
      found.push_back(read_redisearch_index(fields));
    }
  }
  // Names count only if the layout has fitted to its last field.
  if (!fields.is_as_expected() || !fields.is_at_end()) found.assign(count, {});
  fields.skip_rest();
  indexes.insert(indexes.end(), found.begin(), found.end());
}

}  // namespace cobnut::rdb
