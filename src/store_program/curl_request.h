// One request of libcurl, with the options that the driver of HTTP and the client of S3 share.
// Only a build with libcurl has it. One thread.
#pragma once

#include <curl/curl.h>

#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut::store_program {

class CurlRequest {
 public:
  // Forgets the previous request, and keeps its connections. An empty `ca_file` stands for the
  // system's authorities.
  void prepare(const std::string& method, const std::string& url, const std::string& ca_file);
  void add_header(const std::string& line);
  void set_body(Bytes body);  // It is not copied, so it must outlive the transfer.
  CURL* easy() const { return easy_.get(); }

  // These two read the response.
  long status() const;
  std::optional<std::string> header(const char* name, size_t line = 0) const;

 private:
  std::unique_ptr<curl_slist, void (*)(curl_slist*)> headers_{nullptr, curl_slist_free_all};
  std::unique_ptr<CURL, void (*)(CURL*)> easy_{curl_easy_init(), curl_easy_cleanup};
};

}  // namespace cobnut::store_program
