// One request of libcurl, with the options that the driver of HTTP and the client of S3 share.
// Only a build with libcurl has it. One thread.
#pragma once

#include <curl/curl.h>
#include <unistd.h>

#include <cstdlib>
#include <memory>
#include <optional>
#include <string>

#include "base/assert.h"
#include "base/bytes.h"

namespace cobnut::store_program {

class CurlRequest {
 public:
  // Forgets the previous request, and keeps its connections. An empty `ca_file` stands for the
  // system's authorities.
  void prepare(const std::string& method, const std::string& url, const std::string& ca_file) {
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

  void add_header(const std::string& line) {
    headers_.reset(curl_slist_append(headers_.release(), line.c_str()));
    curl_easy_setopt(easy(), CURLOPT_HTTPHEADER, headers_.get());
  }

  // The body is not copied, so it must outlive the transfer.
  void set_body(Bytes body) {
    curl_easy_setopt(easy(), CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
    curl_easy_setopt(easy(), CURLOPT_POSTFIELDS, body.empty() ? "" : body.data());
  }

  CURL* easy() const { return easy_.get(); }

  long status() const {
    long code = 0;
    curl_easy_getinfo(easy(), CURLINFO_RESPONSE_CODE, &code);
    return code;
  }

  std::optional<std::string> header(const char* name, size_t line = 0) const {
    curl_header* found = nullptr;
    if (curl_easy_header(easy(), name, line, CURLH_HEADER, -1, &found) != CURLHE_OK) return {};
    return found->value;
  }

 private:
  std::unique_ptr<curl_slist, void (*)(curl_slist*)> headers_{nullptr, curl_slist_free_all};
  std::unique_ptr<CURL, void (*)(CURL*)> easy_{curl_easy_init(), curl_easy_cleanup};
};

}  // namespace cobnut::store_program
