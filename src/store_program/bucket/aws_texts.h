// Reads the replies of S3 and of the services for credentials, and the credentials file. No error
// repeats its input, which may hold secrets. Pure, any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut::store_program::bucket {

// Whether the text is not empty, and has only letters, digits and `others`.
bool is_word_with(Bytes text, Bytes others);
bool fits_header(Bytes text);  // it has only printable ASCII
Bytes without_space_around(Bytes text);

struct ListingPage {
  struct Object {
    std::string key;
    uint64_t bytes;
  };
  std::vector<Object> objects;
  std::string next_token;  // empty: this is the last page
};
Result<ListingPage> parse_listing(Bytes xml);

// Each field is a short word, or empty. The message is left out, since it may repeat a secret.
struct ServiceError {
  std::string code, region;
};
ServiceError parse_service_error(Bytes xml);

struct Credentials {
  std::string key_id, secret, token;
  std::optional<int64_t> expires_ms;  // Unix time

  bool operator==(const Credentials&) const = default;
};
Result<Credentials> checked_credentials(Credentials credentials);
// A profile has keys, a command that prints keys, or a role. It assumes that role with a token or
// with another profile.
struct Profile {
  Credentials keys;
  std::string role_arn, source_profile, token_file, external_id;
  std::string command;  // This is credential_process. It is empty if the profile has keys.
};
Result<Profile> parse_credentials_file(Bytes bytes, Bytes profile);
Result<Credentials> parse_credentials_xml(Bytes xml);    // from STS
Result<Credentials> parse_credentials_json(Bytes json);  // for a container or an instance
Result<Credentials> parse_process_output(Bytes json);    // from credential_process

}  // namespace cobnut::store_program::bucket
