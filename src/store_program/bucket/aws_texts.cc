#include "store_program/bucket/aws_texts.h"

#include <simdjson.h>

#include <algorithm>
#include <cctype>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <utility>

#include "base/numbers.h"
#include "base/text.h"
#include "base/text_file.h"
#include "store_program/bucket/xml.h"

namespace cobnut::store_program::bucket {
namespace {

constexpr size_t kPageObjectsMax = 10'000;     // ten times what a request asks for
constexpr size_t kListedTextBytesMax = 8'192;  // a key or a continuation token
constexpr size_t kErrorWordBytesMax = 64;

// RFC 3339, to the second.
std::optional<int64_t> parse_expiration_ms(const std::string& text) {
  tm time{};
  const char* rest = strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &time);
  if (rest == nullptr) return std::nullopt;
  char sign = 0;
  int hours = 0, minutes = 0;
  if (sscanf(rest + strspn(rest, ".0123456789"), "%c%2d:%2d", &sign, &hours, &minutes) == 3)
    time.tm_min += (sign == '-' ? 1 : -1) * (hours * 60 + minutes);
  return int64_t{timegm(&time)} * 1000;
}

void set_credential(Credentials& credentials, Bytes name, Bytes value) {
  value = without_space_around(value);
  if (name == "AccessKeyId") credentials.key_id = value;
  if (name == "SecretAccessKey") credentials.secret = value;
  if (name == "SessionToken" || name == "Token") credentials.token = value;
  if (name == "Expiration") credentials.expires_ms = parse_expiration_ms(std::string(value));
}

// Drops the quotes around a value, and a comment that follows it after a blank.
Bytes ini_value(Bytes text) {
  text = without_space_around(text);
  if (text.starts_with('"') || text.starts_with('\'')) {
    if (const size_t end = text.find(text[0], 1); end != Bytes::npos)
      return text.substr(1, end - 1);
  }
  for (const Bytes comment : {" #", " ;", "\t#", "\t;"}) text = text.substr(0, text.find(comment));
  return without_space_around(text);
}

// "[name]", or "[profile name]" as in ~/.aws/config.
Bytes ini_section(Bytes line) {
  constexpr Bytes kProfile = "profile ";
  const Bytes name = without_space_around(line.substr(0, line.find(']')).substr(1));
  return ini_value(name.starts_with(kProfile) ? name.substr(kProfile.size()) : name);
}

}  // namespace

bool is_word_with(Bytes text, Bytes others) {
  return !text.empty() && std::ranges::all_of(text, [others](char c) {
    return isalnum(static_cast<uint8_t>(c)) != 0 || others.find(c) != Bytes::npos;
  });
}

bool fits_header(Bytes text) {
  return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

Bytes without_space_around(Bytes text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
}

Result<ListingPage> parse_listing(Bytes xml) {
  ListingPage page;
  std::string key, truncated;
  std::optional<uint64_t> bytes;
  bool is_sound = true;
  const Status parsed = read_xml(xml, [&](Bytes path, Bytes text) {
    is_sound = is_sound && text.size() <= kListedTextBytesMax;
    if (!is_sound) return;
    if (path == "/ListBucketResult/IsTruncated") truncated = without_space_around(text);
    if (path == "/ListBucketResult/NextContinuationToken") page.next_token = text;
    if (path == "/ListBucketResult/Contents/Key") key = text;
    if (path == "/ListBucketResult/Contents/Size") bytes = parse_uint(without_space_around(text));
    if (path != "/ListBucketResult/Contents") return;
    is_sound = !key.empty() && bytes && page.objects.size() < kPageObjectsMax;
    if (is_sound) page.objects.push_back({std::exchange(key, {}), *bytes});
    bytes.reset();
  });
  if (!parsed) return Error{"the reply is not a complete listing: " + parsed.error()};
  if (!is_sound || (truncated != "true" && truncated != "false"))
    return Error{"the reply is not a complete listing"};
  if (truncated == "true" && page.next_token.empty())
    return Error{"the listing has no continuation token; the service must support ListObjectsV2"};
  if (truncated == "false") page.next_token.clear();
  return page;
}

ServiceError parse_service_error(Bytes xml) {
  ServiceError error;
  const Status parsed = read_xml(xml, [&](Bytes path, Bytes text) {
    if (text.size() > kErrorWordBytesMax || !is_word_with(text, ".-_")) return;
    if (path.ends_with("/Error/Code") || path == "/errorResponse/Code") error.code = text;
    if (path == "/Error/Region") error.region = text;
  });
  return parsed ? error : ServiceError{};
}

Result<Credentials> checked_credentials(Credentials credentials) {
  if (credentials.key_id.empty()) return Error{"the access key id is missing"};
  if (credentials.secret.empty()) return Error{"the secret access key is missing"};
  if (!fits_header(credentials.key_id + credentials.secret + credentials.token))
    return Error{"a key or the token has a character that is not printable ASCII"};
  return credentials;
}

Result<Profile> parse_credentials_file(Bytes bytes, Bytes profile) {
  Result<std::string> decoded = decode_text_file(bytes);
  if (!decoded) return Error{"the file " + decoded.error()};
  Bytes text = *decoded;
  if (text.find('\0') != Bytes::npos) return Error{"the file must be saved as UTF-8"};
  Profile found;
  Credentials& credentials = found.keys;
  Bytes section = "default";
  while (!text.empty()) {
    const Bytes line = without_space_around(take_until(text, "\r\n"));
    if (line.starts_with('[')) section = ini_section(line);
    const size_t equals = line.find_first_of("=:");
    if (section != profile || equals == Bytes::npos) continue;
    const std::string name = to_lower(without_space_around(line.substr(0, equals)));
    const Bytes value = ini_value(line.substr(equals + 1));
    if (name == "aws_access_key_id") credentials.key_id = value;
    if (name == "aws_secret_access_key") credentials.secret = value;
    if (name == "aws_session_token") credentials.token = value;
    if (name == "role_arn") found.role_arn = value;
    if (name == "source_profile") found.source_profile = value;
    if (name == "web_identity_token_file") found.token_file = value;
    if (name == "external_id") found.external_id = value;
    if (name == "credential_process")  // The shell interprets its quotes and comments.
      found.command = without_space_around(line.substr(equals + 1));
  }
  if (!credentials.key_id.empty()) found.command.clear();
  if (!found.role_arn.empty() && found.source_profile.empty() && found.token_file.empty())
    return Error{"the role of the profile [" + printable(profile) +
                 "] needs source_profile or web_identity_token_file"};
  if (!found.role_arn.empty() && found.source_profile != profile) return found;
  if (!found.command.empty()) return found;
  if (credentials.key_id.empty() || credentials.secret.empty())
    return Error{"the profile [" + printable(profile) +
                 "] needs aws_access_key_id and aws_secret_access_key, or credential_process"};
  RETURN_IF_ERROR(checked_credentials(credentials));
  return found;
}

Result<Credentials> parse_credentials_xml(Bytes xml) {
  Credentials credentials;
  const Status parsed = read_xml(xml, [&](Bytes path, Bytes text) {
    const size_t slash = path.rfind('/');
    if (path.substr(0, slash).ends_with("/Credentials"))
      set_credential(credentials, path.substr(slash + 1), text);
  });
  if (!parsed) return Error{"the reply is not complete XML: " + parsed.error()};
  return checked_credentials(std::move(credentials));
}

Result<Credentials> parse_credentials_json(Bytes json) {
  simdjson::dom::parser parser;
  const simdjson::padded_string padded(json);
  simdjson::dom::object object;
  if (parser.parse(padded).get(object) != simdjson::SUCCESS)
    return Error{"the reply is not a JSON object"};
  Credentials credentials;
  for (const simdjson::dom::key_value_pair member : object) {
    Bytes text;
    if (member.value.get(text) == simdjson::SUCCESS) set_credential(credentials, member.key, text);
  }
  return checked_credentials(std::move(credentials));
}

Result<Credentials> parse_process_output(Bytes json) {
  simdjson::dom::parser parser;
  const simdjson::padded_string padded(json);
  simdjson::dom::object object;
  int64_t version = 0;
  if (parser.parse(padded).get(object) != simdjson::SUCCESS ||
      object["Version"].get(version) != simdjson::SUCCESS || version != 1)
    return Error{"it must print a JSON object with \"Version\": 1"};
  Result<Credentials> credentials = parse_credentials_json(json);
  Bytes expiration;
  if (credentials && !credentials->expires_ms &&
      object["Expiration"].get(expiration) == simdjson::SUCCESS && !expiration.empty())
    return Error{"its Expiration must be like 2027-01-05T14:02:10Z"};
  return credentials;
}

}  // namespace cobnut::store_program::bucket
