// HTTP requests with timeouts and retries, over connections that stay open. It follows no redirect.
// Only a build with S3 has it. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "store_program/bucket/backend.h"
#include "store_program/bucket/signature.h"
#include "store_program/curl_request.h"

namespace cobnut::store_program::bucket {

struct WebResponse {
  long status = 0;
  std::string body;
  ServiceError error;              // unless it is a success
  std::optional<int64_t> date_ms;  // the service's clock
  int64_t retry_after_ms = 0;
  std::string location;  // the target of a redirect
  bool has_etag = false, is_html = false;
  bool is_framed = false;  // its headers say where the body ends, so none of it is missing

  bool is_success() const { return status / 100 == 2; }
  std::string summary() const;  // like "HTTP 403 AccessDenied"
};

struct WebRequest {
  const char* method = "GET";
  std::string url;
  WebHeaders headers;
  std::optional<Bytes> body;
  size_t response_bytes_max = 64 << 10;
  bool is_local = false;  // no proxy can reach the address
  // With these, the request is signed.
  const Credentials* credentials = nullptr;
  SigningScope scope;
  // It judges a response with a status of 2xx. After an error the request is repeated.
  std::function<Status(const WebResponse&)> check;
};

class WebClient {
 public:
  WebClient(std::string ca_file, int64_t patience_ms, Heartbeat heartbeat);

  // Returns the outcome of the last attempt, whatever its status.
  Result<WebResponse> send(const WebRequest& request);

 private:
  struct Attempt;
  Attempt attempt(const WebRequest& request);
  void sleep(int64_t ms);
  void set_options(const WebRequest& request);

  const std::string ca_file_;
  const int64_t patience_ms_;
  Heartbeat heartbeat_;
  CurlRequest curl_;
};

}  // namespace cobnut::store_program::bucket
