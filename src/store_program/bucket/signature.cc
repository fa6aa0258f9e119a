#include "store_program/bucket/signature.h"

#include <sha2.h>

#include <algorithm>

#include "base/calendar.h"
#include "base/hmac.h"
#include "base/text.h"

namespace cobnut::store_program::bucket {
namespace {

constexpr Bytes kUnsignedPayload = "UNSIGNED-PAYLOAD";

std::string sha256_of_lines(std::initializer_list<Bytes> lines) {
  const std::string text = join(lines, "\n");
  char hex[SHA256_DIGEST_STRING_LENGTH];
  return SHA256Data(reinterpret_cast<const uint8_t*>(text.data()), text.size(), hex);
}

}  // namespace

WebHeaders signed_headers(Bytes method, Bytes url, WebHeaders headers,
                          const Credentials& credentials, const SigningScope& scope,
                          int64_t unix_ms, Bytes payload) {
  url.remove_prefix(url.find("//") + 2);
  const size_t slash = url.find('/'), mark = std::min(url.find('?'), url.size());
  ASSERT(slash < mark);
  const Bytes path = url.substr(slash, mark - slash);
  const Bytes query = url.substr(std::min(mark + 1, url.size()));
  const std::string date = format_utc(unix_ms / 1000, "%Y%m%dT%H%M%SZ");
  const std::string day = date.substr(0, date.find('T'));
  headers["host"] = url.substr(0, slash);
  const std::string payload_hash =
      scope.service == "s3" ? std::string(kUnsignedPayload) : sha256_of_lines({payload});
  headers["x-amz-content-sha256"] = payload_hash;
  headers["x-amz-date"] = date;
  if (!credentials.token.empty()) headers["x-amz-security-token"] = credentials.token;

  std::string lines, names;
  for (const auto& [name, value] : headers) {
    lines.append(name).append(":").append(value).append("\n");
    names.append(names.empty() ? "" : ";").append(name);
  }
  const std::string hash = sha256_of_lines({method, path, query, lines, names, payload_hash});
  const std::string scope_text =
      day + "/" + scope.region + "/" + std::string(scope.service) + "/aws4_request";
  std::string key = "AWS4" + credentials.secret;
  for (const Bytes part :
       std::initializer_list<Bytes>{day, scope.region, scope.service, "aws4_request"})
    key = hmac_sha256(key, {part});
  const std::string mac =
      hmac_sha256(key, {"AWS4-HMAC-SHA256\n", date, "\n", scope_text, "\n", hash});
  headers["authorization"] = "AWS4-HMAC-SHA256 Credential=" + credentials.key_id + "/" +
                             scope_text + ", SignedHeaders=" + names + ", Signature=" +
                             hex_digits({reinterpret_cast<const uint8_t*>(mac.data()), mac.size()});
  return headers;
}

}  // namespace cobnut::store_program::bucket
