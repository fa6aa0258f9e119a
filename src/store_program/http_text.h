// The texts that the driver of HTTP writes and reads: URLs, the headers that tell times, and the
// bodies of errors. Pure, any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "base/bytes.h"

namespace cobnut::store_program {

constexpr Bytes kKeyPlaceholder = "{key}";

// Whether the URL of this key names a value of its own, and nothing outside of the address.
bool fits_url(Bytes address, Bytes key);
// The address with the percent-encoded key in place of each placeholder.
std::string url_of(std::string address, Bytes key);

// Headers of a response. nullopt: it has none of that name.
struct TimeHeaders {
  std::string cache_control;  // all of its lines, joined by commas
  std::optional<std::string> expires, date, age, retry_after;
  std::string vary;  // as cache_control
};

// Both count from the time of the request. nullopt: there is no limit.
struct Lifetimes {
  std::optional<int64_t> cached_ms;  // for how long a shared cache may serve the value: RFC 9111
  std::optional<int64_t> stored_ms;  // what is left of max-age, which a PUT may have given
};
Lifetimes lifetimes_of(const TimeHeaders& headers, int64_t now_ms);

// What Retry-After asks for, up to an hour. 0: nothing, or a time that has passed.
int64_t retry_after_ms(const TimeHeaders& headers, int64_t now_ms);

// The beginning of a body as one line, without the secrets that the service may have repeated.
std::string excerpt_of(std::string body, std::span<const std::string> secrets);

}  // namespace cobnut::store_program
