// AWS's Signature Version 4. For S3 it has no hash of the payload. Pure, any thread.
//
// libcurl can sign too. But 8.14.1 gets a "%2B" in a query wrong, and continuation tokens have it.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "store_program/bucket/aws_texts.h"

namespace cobnut::store_program::bucket {

using WebHeaders = std::map<std::string, std::string>;  // by names in lower case

struct SigningScope {
  std::string region;
  Bytes service = "s3";
};

// Returns `headers` and those of the signature, which covers them all.
// REQUIRES: `url` has a path, and is canonical: percent_encoded(), and with a sorted query
WebHeaders signed_headers(Bytes method, Bytes url, WebHeaders headers,
                          const Credentials& credentials, const SigningScope& scope,
                          int64_t unix_ms, Bytes payload);

}  // namespace cobnut::store_program::bucket
