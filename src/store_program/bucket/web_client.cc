#ifdef COBNUT_HAS_S3

#include "store_program/bucket/web_client.h"

#include <poll.h>

#include <algorithm>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/random.h"

namespace cobnut::store_program::bucket {
namespace {

// Each pause doubles, and is shortened by up to a half. Together they take 2.5 to 5 seconds.
constexpr int kWebAttemptsMax = 7, kFirstPauseMs = 80;
constexpr int kWebTimeoutsMax = 2;
constexpr int64_t kPauseMsMax = 5'000, kRetryAfterSecondsMax = 60;  // for a patient client
constexpr long kConnectSecondsMax = 10;
constexpr long kStallSeconds = 20, kStallBytesPerSecond = 1'000;
constexpr long kCurlBufferBytes = 256 << 10;
constexpr size_t kErrorXmlBytesMax = 64 << 10;

struct BodySink {
  std::string body;
  size_t bytes_max;
};

// Reserving saves copies, and its pages cost nothing until they are used.
size_t append_to_sink(char* data, size_t /*one*/, size_t size, void* owner) {
  auto& [body, bytes_max] = *static_cast<BodySink*>(owner);
  if (body.size() + size > bytes_max) return 0;
  if (!body.empty()) body.reserve(bytes_max);
  body.append(data, size);
  return size;
}

int beat_during_transfer(void* heartbeat, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  (*static_cast<Heartbeat*>(heartbeat))();
  return 0;
}

WebHeaders headers_of(const WebRequest& request) {
  if (request.credentials == nullptr) return request.headers;
  return signed_headers(request.method, request.url, request.headers, *request.credentials,
                        request.scope, wall_clock_ms(), request.body.value_or(Bytes()));
}

WebResponse response_of(const CurlRequest& curl, std::string body) {
  const auto header = [&curl](const char* name) { return curl.header(name).value_or(""); };
  WebResponse response{.status = curl.status(), .body = std::move(body)};
  response.has_etag = !header("ETag").empty();
  response.is_html = header("Content-Type").starts_with("text/html");
  response.is_framed = parse_uint(header("Content-Length")) == response.body.size() ||
                       header("Transfer-Encoding") == "chunked";
  // S3 may send an error after it has answered 200. No object or listing has this root.
  const bool has_error = Bytes(response.body).substr(0, 100).find("<Error>") != Bytes::npos &&
                         response.body.starts_with('<');
  if (response.is_success() && has_error) response.status = 500;
  if (response.is_success()) return response;
  response.location = header("Location");
  const int64_t retry_after_s = parse_int(header("Retry-After")).value_or(0);
  response.retry_after_ms = 1000 * std::clamp<int64_t>(retry_after_s, 0, kRetryAfterSecondsMax);
  response.error = parse_service_error(Bytes(response.body).substr(0, kErrorXmlBytesMax));
  if (const std::string region = header("x-amz-bucket-region"); is_word_with(region, "-_"))
    response.error.region = region;
  const int64_t date_s = curl_getdate(header("Date").c_str(), nullptr);
  if (date_s > 0 && date_s < INT64_MAX / 1000) response.date_ms = date_s * 1000;
  return response;
}

bool is_transient(const WebResponse& response) {
  const long status = response.status;
  const std::string& code = response.error.code;
  const bool is_cut_off = status < 200 || (code.empty() && !response.is_framed);
  return is_cut_off || (status >= 500 && status != 501) || status == 408 || status == 429 ||
         code == "SlowDown" || code.starts_with("Throttling") || code == "RequestLimitExceeded" ||
         code == "RequestTimeout" || code == "BadDigest" || code == "IncompleteBody" ||
         code == "OperationAborted" || code == "IDPCommunicationError";
}

// Returns nullptr if another attempt may succeed.
const char* lasting_cause(CURLcode code) {
  switch (code) {
    case CURLE_WRITE_ERROR:
      return "the reply is too large";
    case CURLE_PEER_FAILED_VERIFICATION:
      return "the certificate is not trusted: set archive-ca-file to the authority that has signed "
             "it. It must also be valid today, and name the host";
    case CURLE_SSL_CACERT_BADFILE:
      return "cannot read the trusted certificates: archive-ca-file must be a PEM file";
    case CURLE_URL_MALFORMAT:
      return "the endpoint is not a valid URL";
    default:
      return nullptr;
  }
}

}  // namespace

std::string WebResponse::summary() const {
  return formatted("HTTP {}{}{}", status, error.code.empty() ? "" : " ", error.code);
}

struct WebClient::Attempt {
  Result<WebResponse> outcome;
  bool may_pass = false, has_timed_out = false;
};

WebClient::WebClient(std::string ca_file, int64_t patience_ms, Heartbeat heartbeat)
    : ca_file_(std::move(ca_file)), patience_ms_(patience_ms), heartbeat_(std::move(heartbeat)) {}

Result<WebResponse> WebClient::send(const WebRequest& request) {
  if (!request.url.starts_with("https://") && !request.url.starts_with("http://"))
    return Error{"the endpoint must begin with https:// or http://"};
  const int64_t patient_until_ms = monotonic_clock_ms() + patience_ms_;
  int timeouts = 0;
  Backoff backoff_ms(kFirstPauseMs, kPauseMsMax);
  for (int attempts = 1;; attempts++) {
    Attempt last = attempt(request);
    timeouts += last.has_timed_out;
    const bool is_patient = monotonic_clock_ms() < patient_until_ms;
    const bool is_last = attempts >= kWebAttemptsMax || timeouts >= kWebTimeoutsMax;
    if (!last.may_pass || (is_last && !is_patient)) return std::move(last.outcome);
    const int64_t asked_ms = is_patient && last.outcome ? last.outcome->retry_after_ms : 0;
    const int64_t pause_ms = backoff_ms.grow();
    sleep(std::max(asked_ms, pause_ms - static_cast<int64_t>(fast_random() % (pause_ms / 2))));
  }
}

void WebClient::sleep(int64_t ms) {
  constexpr int64_t kStepMs = 1000;
  for (; ms > 0; ms -= kStepMs) {
    heartbeat_();
    poll(nullptr, 0, static_cast<int>(std::min(ms, kStepMs)));
  }
}

// libcurl's detailed messages are not used, since they may hold the password of a proxy.
WebClient::Attempt WebClient::attempt(const WebRequest& request) {
  CURL* easy = curl_.easy();
  set_options(request);
  BodySink sink{.bytes_max = request.response_bytes_max};
  curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, append_to_sink);
  curl_easy_setopt(easy, CURLOPT_WRITEDATA, &sink);
  const CURLcode code = curl_easy_perform(easy);
  if (const char* cause = lasting_cause(code)) return {Error{cause}};
  if (code != CURLE_OK)
    return {Error{curl_easy_strerror(code)}, true, code == CURLE_OPERATION_TIMEDOUT};

  WebResponse response = response_of(curl_, std::move(sink.body));
  if (response.is_success() && request.check) {
    if (const Status checked = request.check(response); !checked)
      return {Error{checked.error()}, true};
  }
  const bool may_pass = !response.is_success() && is_transient(response);
  return {std::move(response), may_pass};
}

void WebClient::set_options(const WebRequest& request) {
  CURL* easy = curl_.easy();
  curl_.prepare(request.method, request.url, ca_file_);
  curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT, kConnectSecondsMax);
  curl_easy_setopt(easy, CURLOPT_LOW_SPEED_TIME, kStallSeconds);
  curl_easy_setopt(easy, CURLOPT_LOW_SPEED_LIMIT, kStallBytesPerSecond);
  curl_easy_setopt(easy, CURLOPT_BUFFERSIZE, kCurlBufferBytes);
  curl_easy_setopt(easy, CURLOPT_UPLOAD_BUFFERSIZE, kCurlBufferBytes);
  curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, beat_during_transfer);
  curl_easy_setopt(easy, CURLOPT_XFERINFODATA, &heartbeat_);
  if (request.is_local) curl_easy_setopt(easy, CURLOPT_PROXY, "");
  for (const auto& [name, value] : headers_of(request))
    curl_.add_header((name + ": ").append(value));
  if (request.body) curl_.set_body(*request.body);
}

}  // namespace cobnut::store_program::bucket

#endif  // COBNUT_HAS_S3
