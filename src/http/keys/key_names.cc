#include "http/keys/key_names.h"

#include <charconv>
#include <cstdint>

#include "base/text.h"

namespace cobnut::http {

std::string link_of_key(Bytes key) {
  std::string link;
  for (const char c : key) {
    const auto byte = static_cast<uint8_t>(c);
    if (byte >= ' ' && byte <= '~' && byte != '%') {
      link += c;
    } else {
      link.append("%").append(hex_digits({&byte, 1}));
    }
  }
  return link;
}

std::string key_of_link(Bytes link) {
  std::string key;
  while (!link.empty()) {
    const char* const at = link.data();
    uint8_t byte = 0;
    const bool is_escape =
        link.size() >= 3 && *at == '%' && std::from_chars(at + 1, at + 3, byte, 16).ptr == at + 3;
    key += is_escape ? static_cast<char>(byte) : *at;
    link.remove_prefix(is_escape ? 3 : 1);
  }
  return key;
}

Json named_key_json(Bytes name, bool is_truncated, int db, Json::Members members) {
  members.emplace_back("name", name);
  members.emplace_back("db", db);
  if (is_truncated) {
    members.emplace_back("link", Json());
  } else if (const std::string link = link_of_key(name);
             link != name || name.size() > Json::kTextMax) {
    members.emplace_back("link", Json::long_text(link, link.size()));
  }
  return Json::object(members);
}

}  // namespace cobnut::http
