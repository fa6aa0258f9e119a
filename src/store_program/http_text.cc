#ifdef COBNUT_HAS_HTTP

#include "store_program/http_text.h"

#include <curl/curl.h>

#include <algorithm>
#include <charconv>
#include <map>

#include "base/text.h"
#include "store_program/hex.h"
#include "store_program/one_line.h"
#include "store_protocol/header_lines.h"

namespace cobnut::store_program {
namespace {

constexpr size_t kUrlKeyBytesMax = 1'024;  // three times as many still fit into most servers' URLs
constexpr int64_t kDeltaSecondsMax = int64_t{1} << 31;  // stands for all larger numbers: RFC 9111
constexpr int64_t kRetryAfterMsMax = 3'600'000;
constexpr size_t kExcerptBytesMax = 160;

// A number of seconds, as milliseconds. nullopt: the text is no such number.
std::optional<int64_t> delta_ms(Bytes text) {
  text = without_blanks_around(text);
  if (text.empty() || text.find_first_not_of("0123456789") != Bytes::npos) return std::nullopt;
  int64_t seconds = kDeltaSecondsMax;  // stays if the number overflows
  std::from_chars(text.data(), text.data() + text.size(), seconds);
  return std::min(seconds, kDeltaSecondsMax) * 1000;
}

// The time until `date` by the service's clock, which may differ from ours. 0 for a wrong date.
int64_t ms_until(const std::string& date, const TimeHeaders& headers, int64_t now_ms) {
  const int64_t then_s = curl_getdate(date.c_str(), nullptr);
  const int64_t sent_s = headers.date ? curl_getdate(headers.date->c_str(), nullptr) : -1;
  const int64_t seconds = then_s - (sent_s < 0 ? now_ms / 1000 : sent_s);
  return then_s < 0 ? 0 : std::clamp<int64_t>(seconds, 0, kDeltaSecondsMax) * 1000;
}

// The arguments of Cache-Control's directives, by their names. Of two with one name, the first
// counts. A comma in quotes separates nothing.
std::map<std::string, std::string> directives_of(Bytes cache_control) {
  std::map<std::string, std::string> directives;
  const std::string text = to_lower(cache_control);
  std::string directive;
  bool is_quoted = false;
  for (size_t at = 0; at <= text.size(); at++) {
    if (at == text.size() || (text[at] == ',' && !is_quoted)) {
      const Bytes name = Bytes(directive).substr(0, directive.find('='));
      directives.emplace(without_blanks_around(name),
                         directive.substr(std::min(name.size() + 1, directive.size())));
      directive.clear();
    } else if (text[at] == '"') {
      is_quoted = !is_quoted;
    } else {
      if (is_quoted && text[at] == '\\' && at + 1 < text.size()) at++;
      directive += text[at];
    }
  }
  return directives;
}

}  // namespace

// Web servers decode %2F and %2E before they resolve a path, so encoding does not protect it.
bool fits_url(Bytes address, Bytes key) {
  if (key.empty() || key.size() > kUrlKeyBytesMax) return false;
  if (address.find('?') < address.find(kKeyPlaceholder)) return true;
  const std::string path = "/" + std::string(key) + "/";
  return std::ranges::none_of(std::initializer_list<Bytes>{"//", "/./", "/../"},
                              [&](Bytes part) { return path.find(part) != Bytes::npos; });
}

std::string url_of(std::string address, Bytes key) {
  std::string encoded = percent_encoded(key);
  if (key == ".") encoded = "%2E";
  if (key == "..") encoded = "%2E%2E";
  for (size_t at = 0; (at = address.find(kKeyPlaceholder, at)) != Bytes::npos;
       at += encoded.size()) {
    address.replace(at, kKeyPlaceholder.size(), encoded);
  }
  return address;
}

// A malformed lifetime makes the response stale (section 4.2.1), and a malformed Age is ignored
// (5.1). A no-cache that names headers says nothing about the body (5.2.2.4).
Lifetimes lifetimes_of(const TimeHeaders& headers, int64_t now_ms) {
  const auto directives = directives_of(headers.cache_control);
  const auto no_cache = directives.find("no-cache");
  if (directives.contains("no-store") ||
      (no_cache != directives.end() && no_cache->second.empty())) {
    return {.cached_ms = 0};
  }
  const std::string age = headers.age.value_or("");
  const int64_t age_ms = delta_ms(Bytes(age).substr(0, age.find(','))).value_or(0);
  const auto rest_of = [age_ms](int64_t ms) { return std::max<int64_t>(ms - age_ms, 0); };
  Lifetimes lifetimes;
  if (headers.expires) lifetimes.cached_ms = rest_of(ms_until(*headers.expires, headers, now_ms));
  if (const auto max_age = directives.find("max-age"); max_age != directives.end()) {
    const std::optional<int64_t> ms = delta_ms(max_age->second);
    lifetimes.cached_ms = rest_of(ms.value_or(0));
    if (ms) lifetimes.stored_ms = lifetimes.cached_ms;
  }
  if (const auto shared = directives.find("s-maxage"); shared != directives.end()) {
    lifetimes.cached_ms = rest_of(delta_ms(shared->second).value_or(0));
  }
  // Such a response fits no later request (4.1).
  if (directives_of(headers.vary).contains("*")) lifetimes.cached_ms = 0;
  return lifetimes;
}

int64_t retry_after_ms(const TimeHeaders& headers, int64_t now_ms) {
  if (!headers.retry_after) return 0;
  const std::optional<int64_t> ms = delta_ms(*headers.retry_after);
  return std::min(ms ? *ms : ms_until(*headers.retry_after, headers, now_ms), kRetryAfterMsMax);
}

std::string excerpt_of(std::string body, std::span<const std::string> secrets) {
  constexpr Bytes kHidden = "(hidden)";
  for (const std::string& secret : secrets) {
    for (size_t at = 0; !secret.empty() && (at = body.find(secret, at)) < kExcerptBytesMax;
         at += kHidden.size()) {
      body.replace(at, secret.size(), kHidden);
    }
  }
  const bool is_cut = body.size() > kExcerptBytesMax;
  return one_line(Bytes(body).substr(0, kExcerptBytesMax)) + (is_cut ? "..." : "");
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_HTTP
