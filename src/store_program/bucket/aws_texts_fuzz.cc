// Any text as a reply of S3, STS or a metadata service, and as a credentials file: alone, spliced
// into a valid one, and escaped as a key.
#include <string>

#include "base/assert.h"
#include "base/text.h"
#include "store_program/bucket/aws_texts.h"

using namespace cobnut;
using namespace cobnut::store_program::bucket;

namespace {

#ifdef COBNUT_HAS_S3
constexpr bool kReadsXml = true;
#else
constexpr bool kReadsXml = false;
#endif

constexpr Bytes kListing =
    "<?xml version='1.0'?><ListBucketResult xmlns='a/b'><Prefix/><!-- c --><Contents>"
    "<Key>a&amp;&#xe9;<![CDATA[<]]></Key><Size>12</Size></Contents><IsTruncated>true</IsTruncated>"
    "<NextContinuationToken>t</NextContinuationToken></ListBucketResult>";
constexpr Bytes kRefusal = "<Error><Code>NoSuchKey</Code><Region>eu-west-1</Region></Error>";
constexpr Bytes kStsReply =
    "<R><Credentials><AccessKeyId>a</AccessKeyId><SecretAccessKey>b</SecretAccessKey>"
    "<Expiration>1970-01-01T02:00:01.5+02:00</Expiration></Credentials></R>";
constexpr Bytes kJsonReply = R"({"Version":1,"AccessKeyId":"a","SecretAccessKey":"b","Token":"c",)"
                             R"("Expiration":"1970-01-01T00:00:01Z"})";
constexpr Bytes kIniFile =
    "[profile default]\r\naws_access_key_id = 'a'\naws_secret_access_key=b ; c\n[other]\n";

void check_samples() {
  ASSERT(parse_credentials_json(kJsonReply)->expires_ms.value_or(0) == 1000);
  ASSERT(parse_credentials_file(kIniFile, "default")->keys.secret == "b");
  if (!kReadsXml) return;
  ASSERT(parse_listing(kListing)->objects.at(0).key == "a&\xc3\xa9<");
  ASSERT(parse_service_error(kRefusal).region == "eu-west-1");
  ASSERT(parse_credentials_xml(kStsReply)->expires_ms.value_or(0) == 1000);
}

void check_credentials(Result<Credentials> parsed) {
  if (!parsed) return;
  ASSERT(!parsed->key_id.empty() && !parsed->secret.empty());
  ASSERT((parsed->key_id + parsed->token).find_first_of(Bytes("\r\n\0", 3)) == Bytes::npos);
}

void check_any(Bytes text) {
  if (parse_listing(text)) ASSERT(text.find("</ListBucketResult") != Bytes::npos);
  const ServiceError error = parse_service_error(text);
  ASSERT(fits_header(error.code + error.region));
  check_credentials(parse_credentials_xml(text));
  check_credentials(parse_credentials_json(text));
  check_credentials(parse_process_output(text));
  Result<Profile> profile = parse_credentials_file(text, "default");
  if (profile && profile->role_arn.empty() && profile->command.empty())
    check_credentials(profile->keys);
}

void check_key(Bytes key, size_t cut) {
  if (key.empty() || !kReadsXml) return;
  std::string xml = "<ListBucketResult><IsTruncated>false</IsTruncated><Contents><Key>";
  for (Bytes rest = key; !rest.empty(); rest.remove_prefix(utf8_character(rest).size))
    xml.append("&#").append(std::to_string(utf8_character(rest).code)).append(";");
  xml += "</Key><Size>1</Size></Contents></ListBucketResult>";
  ASSERT(parse_listing(xml)->objects.at(0).key == key);
  ASSERT(!parse_listing(Bytes(xml).substr(0, cut % xml.size())).ok());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 2) {
    check_samples();
    return 0;
  }
  const Bytes text(reinterpret_cast<const char*>(data) + 2, size - 2);
  check_any(text);
  for (const Bytes sample : {kListing, kRefusal, kStsReply, kJsonReply, kIniFile})
    check_any(std::string(sample).replace(data[0] % sample.size(), data[1] % 8, text));
  check_key(text.substr(0, utf8_size(text.substr(0, 1024))), data[0]);
  return 0;
}
