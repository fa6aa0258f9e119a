// A request to the HTTP port, and its answer. Plain data.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut::http {

// The credentials of HTTP Basic authentication.
struct Credentials {
  std::string user, password;
};

struct HttpRequest {
  std::string method;
  std::string path;                                       // decoded, without the query
  std::map<std::string, std::string, std::less<>> query;  // decoded
  std::string host;                                       // the header; empty: there is none
  std::optional<Credentials> credentials;
  bool is_local = false;  // it comes from this machine

  // Returns `fallback` if the query lacks the parameter, or if its value is empty.
  Bytes parameter(Bytes name, Bytes fallback = "") const {
    const auto found = query.find(name);
    return found == query.end() || found->second.empty() ? fallback : Bytes(found->second);
  }
};

enum class HttpStatus : unsigned {
  kOk = 200,
  kBadRequest = 400,
  kUnauthorized = 401,
  kForbidden = 403,
  kNotFound = 404,
  kMethodNotAllowed = 405,
  kHeadersTooLarge = 431,
  kUnavailable = 503,
};

constexpr const char* kPlainText = "text/plain; charset=utf-8";
constexpr const char* kJson = "application/json";

struct HttpResponse {
  HttpStatus status = HttpStatus::kOk;
  std::string body;
  const char* type = kPlainText;
};

}  // namespace cobnut::http
