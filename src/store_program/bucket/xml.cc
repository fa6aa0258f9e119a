#include "store_program/bucket/xml.h"

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace cobnut::store_program::bucket {
namespace {

constexpr size_t kXmlPathBytesMax = 512;

// Takes the text before `end` and `end` itself from `rest`, and returns the former.
std::optional<Bytes> take_through(Bytes& rest, Bytes end) {
  const size_t at = rest.find(end);
  if (at == Bytes::npos) return std::nullopt;
  return std::exchange(rest, rest.substr(at + end.size())).substr(0, at);
}

bool take_prefix(Bytes& rest, Bytes prefix) {
  if (!rest.starts_with(prefix)) return false;
  rest.remove_prefix(prefix.size());
  return true;
}

void append_code_point(std::string& text, uint32_t code) {
  constexpr uint8_t kLeadBytes[] = {0, 0xc0, 0xe0, 0xf0};
  int trailing = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
  text += static_cast<char>(kLeadBytes[trailing] | code >> 6 * trailing);
  while (trailing-- > 0) text += static_cast<char>(0x80 | (code >> 6 * trailing & 0x3f));
}

// `name` is like "amp", "#38" or "#x26".
bool append_entity(std::string& text, Bytes name) {
  constexpr std::pair<Bytes, char> kNamed[] = {
      {"amp", '&'}, {"lt", '<'}, {"gt", '>'}, {"quot", '"'}, {"apos", '\''}};
  for (const auto& [known, character] : kNamed) {
    if (name != known) continue;
    text += character;
    return true;
  }
  if (!take_prefix(name, "#")) return false;
  const int base = take_prefix(name, "x") ? 16 : 10;
  const char* end = name.data() + name.size();
  uint32_t code = UINT32_MAX;
  if (std::from_chars(name.data(), end, code, base).ptr != end || code > 0x10ffff) return false;
  append_code_point(text, code);
  return true;
}

// Takes all up to the next tag, and returns what is between its angle brackets.
std::optional<Bytes> next_xml_tag(Bytes& rest, std::string& text) {
  std::optional<Bytes> part;
  do {
    const size_t markup = rest.find_first_of("<&");
    if (markup == Bytes::npos) return std::nullopt;
    text += rest.substr(0, markup);
    rest.remove_prefix(markup);
    if (take_prefix(rest, "&")) {
      part = take_through(rest, ";");
      if (part && !append_entity(text, *part)) return std::nullopt;
    } else if (take_prefix(rest, "<![CDATA[")) {
      part = take_through(rest, "]]>");
      text += part.value_or("");
    } else if (take_prefix(rest, "<!--")) {
      part = take_through(rest, "-->");
    } else if (take_prefix(rest, "<?")) {
      part = take_through(rest, "?>");
    } else {
      rest.remove_prefix(1);
      return take_through(rest, ">");
    }
  } while (part);
  return std::nullopt;
}

}  // namespace

bool read_xml(Bytes document, const XmlVisit& visit) {
  std::string path;
  do {
    std::string text;
    Bytes tag = next_xml_tag(document, text).value_or("");
    const bool is_end = take_prefix(tag, "/");
    const Bytes name = tag.substr(0, tag.find_first_of(" \t\r\n/"));
    if (name.empty()) return false;
    if (!is_end) {
      if (path.size() + name.size() >= kXmlPathBytesMax) return false;
      path.append("/").append(name);
      if (!tag.ends_with('/')) continue;
      text.clear();
    }
    const size_t slash = path.rfind('/');
    if (slash == Bytes::npos || Bytes(path).substr(slash + 1) != name) return false;
    visit(path, text);
    path.resize(slash);
  } while (!path.empty());
  return document.find_first_not_of(" \t\r\n") == Bytes::npos;
}

}  // namespace cobnut::store_program::bucket
