#include "http/keys/key_names.h"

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
