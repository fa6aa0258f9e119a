// These functions only compute texts. No name is resolved, and no host is contacted.
#include "store_program/bucket/location.h"

#include <doctest/doctest.h>

#include <cstdlib>

namespace cobnut::store_program::bucket {
namespace {

std::string endpoint_with(const char* fips, const char* dual_stack, const std::string& service,
                          const std::string& region) {
  setenv("AWS_USE_FIPS_ENDPOINT", fips, 1);
  setenv("AWS_USE_DUALSTACK_ENDPOINT", dual_stack, 1);
  std::string url = amazon_endpoint(service, region);
  unsetenv("AWS_USE_FIPS_ENDPOINT");
  unsetenv("AWS_USE_DUALSTACK_ENDPOINT");
  return url;
}

TEST_CASE("location: FIPS and dual stack choose Amazon's host") {
  CHECK(endpoint_with("", "false", "s3", "us-east-2") == "https://s3.us-east-2.amazonaws.com");
  CHECK(endpoint_with("true", "", "s3", "us-east-2") == "https://s3-fips.us-east-2.amazonaws.com");
  CHECK(endpoint_with("", "TRUE", "s3", "us-east-2") ==
        "https://s3.dualstack.us-east-2.amazonaws.com");
  CHECK(endpoint_with("true", "true", "s3", "us-east-2") ==
        "https://s3-fips.dualstack.us-east-2.amazonaws.com");
  CHECK(endpoint_with("", "true", "s3", "cn-north-1") ==
        "https://s3.dualstack.cn-north-1.amazonaws.com.cn");
  CHECK(endpoint_with("true", "", "sts", "us-east-2") ==
        "https://sts-fips.us-east-2.amazonaws.com");
  CHECK(endpoint_with("", "true", "sts", "us-east-2") == "https://sts.us-east-2.api.aws");
  CHECK(endpoint_with("", "true", "sts", "cn-north-1") ==
        "https://sts.cn-north-1.api.amazonwebservices.com.cn");
}

TEST_CASE("location: a redirect changes only the host, and only among Amazon's") {
  constexpr Bytes kUrl = "https://shop.s3.eu-west-1.amazonaws.com/a?b";
  CHECK(redirected_url(kUrl, "https://shop.s3-eu-west-1.amazonaws.com/other").value_or("") ==
        "https://shop.s3-eu-west-1.amazonaws.com/a?b");
  for (const Bytes location :
       {"", "/a", "http://shop.s3.amazonaws.com/a", "https://s3.amazonaws.com.example/a",
        "https://host.example/.amazonaws.com", "https://host.example?.amazonaws.com"}) {
    CAPTURE(location);
    CHECK(!redirected_url(kUrl, location).has_value());
  }
  CHECK(!redirected_url("https://host.example/a", kUrl).has_value());
}

TEST_CASE("location: plain HTTP for a container's credentials leads only to loopback or an agent") {
  for (const Bytes url : {"https://host.example/a", "http://localhost/a", "http://127.0.0.2:80/a",
                          "http://[::1]:80/a", "http://169.254.170.2/a", "http://169.254.170.23/a",
                          "http://[fd00:ec2::23]/a"}) {
    CAPTURE(url);
    CHECK(is_safe_container_url(url));
  }
  for (const Bytes url : {"http://host.example/a", "http://192.0.2.1/a", "http://[2001:db8::1]/a",
                          "http://127.0.0.1.example/a", "http://localhost.example/a",
                          "http://localhost:80@host.example/a", "http:///a"}) {
    CAPTURE(url);
    CHECK(!is_safe_container_url(url));
  }
}

}  // namespace
}  // namespace cobnut::store_program::bucket
