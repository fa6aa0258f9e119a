// A bucket behind S3's interface. Each URL here is canonical, as the signature requires.
#ifdef COBNUT_HAS_S3

#include <md5.h>

#include <bit>
#include <cstdlib>

#include "base/clock.h"
#include "base/format.h"
#include "store_program/bucket/credential_chain.h"
#include "store_program/bucket/location.h"
#include "store_program/hex.h"
#include "store_protocol/bucket_protocol.h"

namespace cobnut::store_program::bucket {
namespace {

constexpr size_t kListingBytesMax = 4 << 20;  // a page has 1,000 keys of up to 1 KiB
constexpr unsigned kListingPagesMax = 100'000;
constexpr int64_t kClockSkewSecondsMax = 15 * 60;  // as at Amazon
constexpr char kNotFromS3[] = "the reply is incomplete, or not from S3; check archive-endpoint";

// In base64. The signature covers this header, so the payload needs no slower SHA-256.
std::string content_md5(Bytes content) {
  constexpr char kDigits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  MD5_CTX context;
  MD5Init(&context);
  MD5Update(&context, reinterpret_cast<const uint8_t*>(content.data()), content.size());
  uint8_t digest[MD5_DIGEST_LENGTH + 1] = {};
  MD5Final(digest, &context);
  std::string text;
  for (int bit = 0; bit < MD5_DIGEST_LENGTH * 8; bit += 6)
    text += kDigits[(digest[bit / 8] << 8 | digest[bit / 8 + 1]) >> (10 - bit % 8) & 63];
  return text + "==";
}

// A proxy's login page or a web server at the wrong port answers with 200 too.
Status check_stored(const WebResponse& response) {
  return response.has_etag && response.body.empty() ? Status(Ok{}) : Error{kNotFromS3};
}
Status check_object(const WebResponse& response) {
  return response.status == 200 && response.is_framed && !response.is_html ? Status(Ok{})
                                                                           : Error{kNotFromS3};
}
Status check_deleted(const WebResponse& response) {
  return response.body.empty() ? Status(Ok{}) : Error{kNotFromS3};
}

bool lacks_object(const WebResponse& response) {
  return response.status == 404 && response.error.code == "NoSuchKey";
}

bool refuses_credentials(const WebResponse& response) {
  return response.status == 401 || response.status == 403 ||
         response.error.code.find("Token") != Bytes::npos;
}

std::string advice_for(const WebResponse& response, const std::string& own_region) {
  const auto& [code, region] = response.error;
  if (!region.empty() && region != own_region && response.status < 500)
    return "the bucket is in the region " + region + ", not in " + own_region +
           "; set archive-region";
  const int64_t ahead_s = response.date_ms ? (wall_clock_ms() - *response.date_ms) / 1000 : 0;
  if (response.status / 100 == 4 && std::abs(ahead_s) >= kClockSkewSecondsMax)
    return formatted("this machine's clock is {}{} the service's", std::abs(ahead_s),
                     ahead_s > 0 ? " s ahead of" : " s behind");
  if (code == "RequestTimeTooSkewed") return "this machine's clock differs from the service's";
  if (code == "AuthorizationHeaderMalformed" || code.starts_with("InvalidRegion"))
    return "check archive-region, which is " + own_region;
  if (code == "NoSuchBucket") return "the bucket does not exist";
  if (code == "SignatureDoesNotMatch") return "check the secret access key";
  if (code == "InvalidObjectState") return "a lifecycle rule has moved the object offline";
  if (code.starts_with("Retention") || code.starts_with("ObjectLock"))
    return "the bucket's retention lock still protects the object";
  if (code.find("Quota") != Bytes::npos) return "the bucket's quota is used up";
  if (refuses_credentials(response)) return "check the credentials and their permissions";
  if (response.status / 100 == 3)
    return "redirects are not followed to another service; check archive-endpoint and "
           "archive-region";
  return code.empty() && response.status == 404 ? kNotFromS3 : "";
}

WebHeaders encryption_headers(const BucketSettings& settings) {
  constexpr char kHeader[] = "x-amz-server-side-encryption";
  WebHeaders headers;
  if (settings.encryption == "aes256") headers[kHeader] = "AES256";
  if (settings.encryption == "kms") headers[kHeader] = "aws:kms";
  if (settings.encryption == "kms-dsse") headers[kHeader] = "aws:kms:dsse";
  if (!settings.kms_key.empty())
    headers["x-amz-server-side-encryption-aws-kms-key-id"] = settings.kms_key;
  return headers;
}

class S3Backend final : public Backend {
 public:
  S3Backend(const BucketSettings& settings, S3Location location, const Heartbeat& heartbeat)
      : location_(std::move(location)),
        encryption_(encryption_headers(settings)),
        web_(settings.ca_file.empty() ? variable_or({"AWS_CA_BUNDLE"}) : settings.ca_file,
             settings.patience_ms, heartbeat),
        chain_(settings, location_.region, web_, heartbeat) {}

  Status put(const std::string& name, Bytes content) override {
    WebHeaders headers = encryption_;
    headers["content-md5"] = content_md5(content);
    headers["content-type"] = "application/octet-stream";
    return success_of(send({.method = "PUT",
                            .url = object_url(name),
                            .headers = headers,
                            .body = content,
                            .check = check_stored}));
  }

  Result<std::optional<std::string>> get(const std::string& name) override {
    Result<WebResponse> response = send({.url = object_url(name),
                                         .response_bytes_max = kBucketObjectBytesMax,
                                         .check = check_object});
    if (response && response->is_success()) return std::optional(std::move(response->body));
    if (response && lacks_object(*response)) return std::optional<std::string>();
    return Error{success_of(std::move(response)).error()};
  }

  Status list(const std::string& directory, const Visit& visit) override {
    const std::string prefix = location_.prefix + directory;
    std::string token, earlier_token;  // Brent's method finds a cycle of any length with these two
    for (unsigned number = 1; number <= kListingPagesMax; number++) {
      Result<ListingPage> page = fetch_page(prefix, token);
      RETURN_IF_ERROR(page);
      const std::string& next = page->next_token;
      if (!next.empty() && (next == token || next == earlier_token))
        return error_at_bucket("the listing repeats a continuation token");
      for (const auto& [key, bytes] : page->objects) {
        if (!key.starts_with(prefix))
          return error_at_bucket("the listing has a key outside of the prefix");
        visit(Bytes(key).substr(location_.prefix.size()), bytes);
      }
      if (next.empty()) return Ok{};
      token = next;
      if (std::has_single_bit(number)) earlier_token = token;
    }
    return error_at_bucket(formatted("the listing has more than {} pages", kListingPagesMax));
  }

  Status remove(const std::string& name) override {
    Result<WebResponse> response =
        send({.method = "DELETE", .url = object_url(name), .check = check_deleted});
    return response && lacks_object(*response) ? Ok{} : success_of(std::move(response));
  }

 private:
  std::string object_url(const std::string& name) const {
    return location_.bucket_url + "/" + percent_encoded(location_.prefix + name, "/");
  }

  Result<ListingPage> fetch_page(const std::string& prefix, const std::string& token) {
    WebRequest request{.url = location_.bucket_url + "/?", .response_bytes_max = kListingBytesMax};
    if (!token.empty()) request.url += "continuation-token=" + percent_encoded(token) + "&";
    request.url += "list-type=2&max-keys=1000";
    if (!prefix.empty()) request.url += "&prefix=" + percent_encoded(prefix);
    Result<ListingPage> page = Error{};
    request.check = [&page](const WebResponse& response) {
      page = parse_listing(response.body);
      return page ? Status(Ok{}) : Error{page.error()};
    };
    RETURN_IF_ERROR(success_of(send(request)));
    return page;
  }

  // Credentials may be replaced before their time. A refused request gets one try with new ones.
  Result<WebResponse> send(const WebRequest& request) {
    Result<Credentials> credentials = chain_.current();
    RETURN_IF_ERROR(credentials);
    Result<WebResponse> response = send_signed(request, *credentials);
    if (!response || !refuses_credentials(*response)) return response;
    chain_.renew_early();
    Result<Credentials> renewed = chain_.current();
    if (!renewed || *renewed == *credentials) return response;
    return send_signed(request, *renewed);
  }

  Result<WebResponse> send_signed(WebRequest request, const Credentials& credentials) {
    request.credentials = &credentials;
    request.scope.region = location_.region;
    Result<WebResponse> response = web_.send(request);
    if (response && response->status == 307) {
      if (const auto url = redirected_url(request.url, response->location)) {
        request.url = *url;
        response = web_.send(request);
      }
    }
    if (!response) return error_at_bucket(response.error());
    return response;
  }

  Status success_of(Result<WebResponse> response) const {
    RETURN_IF_ERROR(response);
    if (response->is_success()) return Ok{};
    const std::string advice = advice_for(*response, location_.region);
    return error_at_bucket(response->summary() + (advice.empty() ? "" : ": ") + advice);
  }

  Error error_at_bucket(const std::string& cause) const {
    return {location_.bucket_url + ": " + cause};
  }

  const S3Location location_;
  const WebHeaders encryption_;
  WebClient web_;
  CredentialChain chain_;
};

}  // namespace

Result<std::unique_ptr<Backend>> open_s3(const BucketSettings& settings,
                                         const Heartbeat& heartbeat) {
  Result<S3Location> location = locate_bucket(settings);
  RETURN_IF_ERROR(location);
  return {std::make_unique<S3Backend>(settings, std::move(*location), heartbeat)};
}

}  // namespace cobnut::store_program::bucket

#endif  // COBNUT_HAS_S3
