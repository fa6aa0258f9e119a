// Where a bucket is, according to the options and AWS's environment variables. Any thread.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>

#include "base/result.h"
#include "store_program/bucket/backend.h"

namespace cobnut::store_program::bucket {

struct S3Location {
  std::string bucket_url;  // without a slash at its end
  std::string prefix;      // not encoded; it is empty, or ends with a slash
  std::string region;
};

// An error repeats no URL, since a wrong one may hold a password.
// REQUIRES: settings.url begins with kS3Scheme
Result<S3Location> locate_bucket(const BucketSettings& settings);

// Amazon redirects the requests for a new bucket to another of its hosts. Returns `url` with the
// host of `location`, or nothing if that host belongs to another service. A request carries a
// token, so it goes nowhere else.
std::optional<std::string> redirected_url(Bytes url, Bytes location);

// As in AWS's clients, plain HTTP may only lead to this machine, or to the agents of ECS and EKS.
bool is_safe_container_url(Bytes url);

// It heeds AWS_USE_FIPS_ENDPOINT and AWS_USE_DUALSTACK_ENDPOINT.
std::string amazon_endpoint(const std::string& service, const std::string& region);

// The first of these environment variables that is not empty, or else `fallback`.
std::string variable_or(std::initializer_list<const char*> names, Bytes fallback = {});

}  // namespace cobnut::store_program::bucket
