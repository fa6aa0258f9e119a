#include "cli/server_url.h"

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::cli {

std::string Address::text() const {
  const std::string shown = printable(host);
  return formatted("{}:{}", host.find(':') == std::string::npos ? shown : "[" + shown + "]", port);
}

std::optional<Address> Address::parse(Bytes text) {
  const size_t colon = text.rfind(':');
  if (colon == Bytes::npos) return std::nullopt;
  const int64_t port = parse_int(text.substr(colon + 1)).value_or(0);
  Bytes host = text.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (port <= 0 || port > UINT16_MAX) return std::nullopt;
  return Address{std::string(host), port};
}

Result<ServerUrl> ServerUrl::parse(Bytes text, const std::string& flag) {
  const Error wrong{flag + " needs a URL such as redis://host:6379 or rediss://user:password@host"};
  ServerUrl url;
  url.has_tls = text.starts_with("rediss://");
  if (!url.has_tls && !text.starts_with("redis://")) return wrong;
  text.remove_prefix(text.find("//") + 2);
  if (const size_t at = text.rfind('@'); at != Bytes::npos) {
    const Bytes login = text.substr(0, at);
    const size_t colon = login.find(':');
    url.user = percent_decoded(login.substr(0, colon));
    if (colon != Bytes::npos) url.password = percent_decoded(login.substr(colon + 1));
    text.remove_prefix(at + 1);
  }
  if (text.ends_with('/')) text.remove_suffix(1);
  if (text.find_first_of("/?") != Bytes::npos)
    return Error{"the URL of " + flag + " must end with the port, and names no database" +
                 (flag == "--into" ? ": see --db" : "")};
  const bool has_port = text.find(':') != Bytes::npos && !text.ends_with(']');
  const std::optional<Address> address =
      Address::parse(std::string(text) + (has_port ? "" : ":6379"));
  if (!address || address->host.empty()) return wrong;
  url.address = *address;
  return url;
}

}  // namespace cobnut::cli
