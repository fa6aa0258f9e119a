#include "store_program/bucket/location.h"

#include <algorithm>
#include <cstdlib>

#include "base/text.h"
#include "store_program/bucket/aws_texts.h"

namespace cobnut::store_program::bucket {
namespace {

Bytes without_last_slashes(Bytes text) { return text.substr(0, text.find_last_not_of('/') + 1); }

Bytes origin_of(Bytes url) { return url.substr(0, url.find('/', url.find("//") + 2)); }

Result<std::string> url_of_bucket(const BucketSettings& settings, const std::string& name,
                                  const std::string& region) {
  const std::string amazon = amazon_endpoint("s3", region);
  std::string url = settings.endpoint;
  if (url.empty()) url = variable_or({"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}, amazon);
  url.resize(without_last_slashes(url).size());
  if (!(url.starts_with("https://") || url.starts_with("http://")) ||
      !is_word_with(url, "-._~:/[]"))
    return Error{"archive-endpoint or AWS_ENDPOINT_URL must be like https://host:port"};
  // Amazon's certificate does not cover a name with dots.
  const bool fits_host = is_word_with(name, "-") && name == to_lower(name);
  const bool is_virtual =
      settings.addressing == "auto" ? url == amazon && fits_host : settings.addressing == "virtual";
  return is_virtual ? url.insert(url.find("//") + 2, name + ".") : url.append("/").append(name);
}

}  // namespace

Result<S3Location> locate_bucket(const BucketSettings& settings) {
  ASSERT(settings.url.starts_with(kS3Scheme));
  const std::string path(without_last_slashes(Bytes(settings.url).substr(kS3Scheme.size())));
  const std::string name = path.substr(0, path.find('/'));
  if (!is_word_with(name, ".-_") || !is_plain_path(path) || !is_utf8(path))
    return Error{"archive-url must be like s3://bucket/prefix; no part may be empty, '.' or '..'"};
  std::string region = settings.region;
  if (region.empty()) region = variable_or({"AWS_REGION", "AWS_DEFAULT_REGION"}, "us-east-1");
  if (!is_word_with(region, "-_"))
    return Error{"archive-region or AWS_REGION must be like eu-west-1"};
  Result<std::string> url = url_of_bucket(settings, name, region);
  RETURN_IF_ERROR(url);
  return S3Location{*url, (path + "/").substr(name.size() + 1), region};
}

std::optional<std::string> redirected_url(Bytes url, Bytes location) {
  const Bytes from = origin_of(url), to = origin_of(location);
  const auto is_amazon = [](Bytes origin) {
    return origin.starts_with("https://") && is_word_with(origin.substr(8), "-.") &&
           (origin.ends_with(".amazonaws.com") || origin.ends_with(".amazonaws.com.cn"));
  };
  if (to != from && !(is_amazon(from) && is_amazon(to))) return std::nullopt;
  return std::string(to).append(url.substr(from.size()));
}

bool is_safe_container_url(Bytes url) {
  constexpr Bytes kPlain = "http://";
  if (!url.starts_with(kPlain)) return true;
  Bytes host = url.substr(kPlain.size());
  host = host.substr(0, host.find('/'));
  if (!is_word_with(host, ".:[]")) return false;
  host = host.substr(0, host.starts_with('[') ? host.find(']') + 1 : host.find(':'));
  const bool is_loopback =
      host.starts_with("127.") && host.find_first_not_of("0123456789.") == Bytes::npos;
  constexpr Bytes kHosts[] = {"localhost", "[::1]", "169.254.170.2", "169.254.170.23",
                              "[fd00:ec2::23]"};
  return is_loopback || std::ranges::count(kHosts, host) > 0;
}

std::string amazon_endpoint(const std::string& service, const std::string& region) {
  const auto is_set = [](const char* name) { return to_lower(variable_or({name})) == "true"; };
  const bool is_dual = is_set("AWS_USE_DUALSTACK_ENDPOINT"), is_china = region.starts_with("cn-");
  const std::string host =
      "https://" + service + (is_set("AWS_USE_FIPS_ENDPOINT") ? "-fips." : ".");
  if (is_dual && service != "s3")
    return host + region + (is_china ? ".api.amazonwebservices.com.cn" : ".api.aws");
  return host + (is_dual ? "dualstack." : "") + region +
         (is_china ? ".amazonaws.com.cn" : ".amazonaws.com");
}

// The value of a Kubernetes Secret often ends with a line break.
std::string variable_or(std::initializer_list<const char*> names, Bytes fallback) {
  for (const char* name : names) {
    const char* raw = getenv(name);
    const Bytes value = without_space_around(raw != nullptr ? raw : "");
    if (!value.empty()) return std::string(value);
  }
  return std::string(fallback);
}

}  // namespace cobnut::store_program::bucket
