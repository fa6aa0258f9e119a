#ifdef COBNUT_HAS_HTTP

#include "store_program/curl_request.h"

#include <unistd.h>

#include <cstdlib>

#include "base/assert.h"

namespace cobnut::store_program {

void CurlRequest::prepare(const std::string& method, const std::string& url,
                          const std::string& ca_file) {
  ASSERT(easy() != nullptr);
  curl_easy_reset(easy());
  headers_.reset();
  curl_easy_setopt(easy(), CURLOPT_URL, url.c_str());
  curl_easy_setopt(easy(), CURLOPT_CUSTOMREQUEST, method.c_str());
  curl_easy_setopt(easy(), CURLOPT_USERAGENT, "cobnut-store");
  curl_easy_setopt(easy(), CURLOPT_NOSIGNAL, 1L);
  if (!ca_file.empty()) {
    curl_easy_setopt(easy(), CURLOPT_CAINFO, ca_file.c_str());
    curl_easy_setopt(easy(), CURLOPT_CAPATH, nullptr);
  } else if (const char* file = getenv("SSL_CERT_FILE"); file && access(file, R_OK) == 0) {
    // OpenSSL reads this variable, but libcurl knows only the path of the system that built it.
    curl_easy_setopt(easy(), CURLOPT_CAINFO, file);
  }
}

void CurlRequest::add_header(const std::string& line) {
  headers_.reset(curl_slist_append(headers_.release(), line.c_str()));
  curl_easy_setopt(easy(), CURLOPT_HTTPHEADER, headers_.get());
}

void CurlRequest::set_body(Bytes body) {
  curl_easy_setopt(easy(), CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
  curl_easy_setopt(easy(), CURLOPT_POSTFIELDS, body.empty() ? "" : body.data());
}

long CurlRequest::status() const {
  long code = 0;
  curl_easy_getinfo(easy(), CURLINFO_RESPONSE_CODE, &code);
  return code;
}

std::optional<std::string> CurlRequest::header(const char* name, size_t line) const {
  curl_header* found = nullptr;
  if (curl_easy_header(easy(), name, line, CURLH_HEADER, -1, &found) != CURLHE_OK) return {};
  return found->value;
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_HTTP
