#ifdef COBNUT_HAS_S3

#include "store_program/bucket/credential_chain.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/clock.h"
#include "base/files.h"
#include "store_program/bucket/location.h"
#include "store_program/bucket/shell_command.h"
#include "store_program/hex.h"

namespace cobnut::store_program::bucket {
namespace {

constexpr size_t kSecretFileBytesMax = 1 << 20;
constexpr int64_t kRenewalMsLeast = 1'000, kRenewalMsMax = 3'600'000;
constexpr int64_t kAssumedLifeMs = 600'000;  // if the service names no expiration
constexpr int64_t kNeverMs = INT64_MAX / 2;
constexpr char kContainerHost[] = "http://169.254.170.2",
               kInstanceHost[] = "http://169.254.169.254";

Result<Credentials> from_source(const std::string& source, Result<Credentials> credentials) {
  if (credentials) return credentials;
  return Error{"no credentials from " + source + ": " + credentials.error()};
}

Result<std::string> read_token(const std::string& path) {
  std::string text;
  if (const int error = read_whole_file(path, kSecretFileBytesMax, text))
    return Error{path + ": " + strerror(error)};
  return std::string(without_space_around(text));
}

Result<std::string> fetch_text(WebClient& web, const WebRequest& request) {
  Result<WebResponse> response = web.send(request);
  RETURN_IF_ERROR(response);
  if (!response->is_success()) return Error{response->summary()};
  return std::string(without_space_around(response->body));
}

Result<Profile> read_profile(const std::string& path, const std::string& name) {
  std::string text;
  if (const int error = read_whole_file(path, kSecretFileBytesMax, text))
    return Error{strerror(error)};
  return parse_credentials_file(text, name);
}

// `more` has the further fields of the form. With `signer`, the request is signed.
Result<Credentials> ask_sts(WebClient& web, const std::string& region, const std::string& action,
                            const std::string& role, const std::string& more,
                            const Credentials* signer = nullptr) {
  const std::string form =
      "Action=" + action + "&Version=2011-06-15&RoleArn=" + percent_encoded(role) +
      "&RoleSessionName=" + percent_encoded(variable_or({"AWS_ROLE_SESSION_NAME"}, "cobnut")) +
      more;
  std::string url =
      variable_or({"AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"}, amazon_endpoint("sts", region));
  if (url.find('/', url.find("//") + 2) == std::string::npos) url += '/';
  if (url.find('?') != std::string::npos) return Error{"the endpoint of STS may have no query"};
  Result<std::string> xml =
      fetch_text(web, {.method = "POST",
                       .url = url,
                       .headers = {{"content-type", "application/x-www-form-urlencoded"}},
                       .body = form,
                       .credentials = signer,
                       .scope = {region, "sts"}});
  return xml ? parse_credentials_xml(*xml) : Error{xml.error()};
}

Result<Credentials> web_identity_credentials(WebClient& web, const std::string& token_file,
                                             const std::string& role, const std::string& region) {
  Result<std::string> token = read_token(token_file);
  RETURN_IF_ERROR(token);
  if (role.empty()) return Error{"AWS_ROLE_ARN is not set"};
  return ask_sts(web, region, "AssumeRoleWithWebIdentity", role,
                 "&WebIdentityToken=" + percent_encoded(*token));
}

std::string container_url() {
  const std::string path = variable_or({"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"});
  return path.starts_with('/') ? kContainerHost + path
                               : variable_or({"AWS_CONTAINER_CREDENTIALS_FULL_URI"});
}

Result<Credentials> container_credentials(WebClient& web, const std::string& url) {
  if (!is_safe_container_url(url)) return Error{"its URL needs https://, or a loopback address"};
  const std::string file = variable_or({"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"});
  Result<std::string> token =
      file.empty() ? variable_or({"AWS_CONTAINER_AUTHORIZATION_TOKEN"}) : read_token(file);
  RETURN_IF_ERROR(token);
  if (!fits_header(*token)) return Error{"the authorization token must be one line of ASCII"};
  WebRequest request{.url = url, .is_local = true};
  if (!token->empty()) request.headers["authorization"] = *token;
  Result<std::string> json = fetch_text(web, request);
  return json ? parse_credentials_json(*json) : Error{json.error()};
}

// IMDSv2
Result<Credentials> instance_credentials(WebClient& web) {
  std::string host = variable_or({"AWS_EC2_METADATA_SERVICE_ENDPOINT"}, kInstanceHost);
  if (host.ends_with('/')) host.pop_back();
  Result<std::string> token =
      fetch_text(web, {.method = "PUT",
                       .url = host + "/latest/api/token",
                       .headers = {{"x-aws-ec2-metadata-token-ttl-seconds", "300"}},
                       .body = "",
                       .is_local = true});
  RETURN_IF_ERROR(token);
  if (!fits_header(*token)) return Error{"the reply is not a token"};
  WebRequest request{.url = host + "/latest/meta-data/iam/security-credentials/",
                     .headers = {{"x-aws-ec2-metadata-token", *token}},
                     .is_local = true};
  Result<std::string> role = fetch_text(web, request);
  if (!role) return Error{"cannot find the role: " + role.error()};
  request.url += percent_encoded(*role, "+=,@");
  Result<std::string> json = fetch_text(web, request);
  return json ? parse_credentials_json(*json) : Error{json.error()};
}

}  // namespace

Result<Credentials> CredentialChain::current() {
  if (!settings_.credentials_file.empty()) return from_file(settings_.credentials_file);
  const Credentials given{variable_or({"AWS_ACCESS_KEY_ID"}),
                          variable_or({"AWS_SECRET_ACCESS_KEY"}),
                          variable_or({"AWS_SESSION_TOKEN"})};
  if (!given.key_id.empty() || !given.secret.empty())
    return from_source("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", checked_credentials(given));
  const std::string shared = variable_or({"AWS_SHARED_CREDENTIALS_FILE"});
  if (access(shared.c_str(), F_OK) == 0 || errno != ENOENT) return from_file(shared);
  return temporary([this] { return fetch_temporary(); });
}

Result<Credentials> CredentialChain::from_file(const std::string& path) {
  Result<Profile> profile = read_profile(path, variable_or({"AWS_PROFILE"}, "default"));
  if (!profile) return from_source(path, Error{profile.error()});
  const bool has_role = !profile->role_arn.empty();
  if (!has_role && profile->command.empty()) return profile->keys;
  return temporary([&] {
    return from_source(path, has_role ? assume_role(path, *profile) : keys_of(*profile));
  });
}

Result<Credentials> CredentialChain::keys_of(const Profile& profile) {
  if (profile.command.empty()) return profile.keys;
  if (!settings_.runs_commands)
    return Error{"credential_process runs only if archive-credentials-file names this file"};
  Result<std::string> output = output_of_command(profile.command, heartbeat_);
  Result<Credentials> keys = output ? parse_process_output(*output) : Error{output.error()};
  if (!keys) return Error{"credential_process: " + keys.error()};
  if (!keys->expires_ms) keys->expires_ms = kNeverMs;
  if (*keys->expires_ms <= wall_clock_ms())
    return Error{"credential_process: its credentials have expired"};
  return keys;
}

Result<Credentials> CredentialChain::assume_role(const std::string& path, const Profile& profile) {
  if (!profile.token_file.empty())
    return web_identity_credentials(web_, profile.token_file, profile.role_arn, region_);
  Result<Profile> source = read_profile(path, profile.source_profile);
  RETURN_IF_ERROR(source);
  Result<Credentials> keys = keys_of(*source);
  RETURN_IF_ERROR(keys);
  if (!checked_credentials(*keys))
    return Error{"the source_profile must have keys or credential_process"};
  const std::string more =
      profile.external_id.empty() ? "" : "&ExternalId=" + percent_encoded(profile.external_id);
  return ask_sts(web_, region_, "AssumeRole", profile.role_arn, more, &*keys);
}

Result<Credentials> CredentialChain::temporary(const std::function<Result<Credentials>()>& fetch) {
  if (temporary_ && wall_clock_ms() < renewal_ms_) return *temporary_;
  Result<Credentials> fetched = fetch();
  const int64_t now_ms = wall_clock_ms();
  if (fetched) temporary_ = *fetched;
  if (!fetched && (!temporary_ || temporary_->expires_ms.value_or(0) <= now_ms)) return fetched;
  const int64_t life_ms = temporary_->expires_ms.value_or(now_ms + kAssumedLifeMs) - now_ms;
  renewal_ms_ = now_ms + std::clamp(life_ms / 2, kRenewalMsLeast, kRenewalMsMax);
  return *temporary_;
}

Result<Credentials> CredentialChain::fetch_temporary() {
  if (const std::string file = variable_or({"AWS_WEB_IDENTITY_TOKEN_FILE"}); !file.empty())
    return from_source("the web identity", web_identity_credentials(
                                               web_, file, variable_or({"AWS_ROLE_ARN"}), region_));
  if (const std::string url = container_url(); !url.empty())
    return from_source("the container's endpoint", container_credentials(web_, url));
  if (settings_.uses_instance_role)
    return from_source("the instance's metadata service", instance_credentials(web_));
  return Error{
      "no credentials: set archive-credentials-file, or AWS_ACCESS_KEY_ID and "
      "AWS_SECRET_ACCESS_KEY, or archive-instance-role"};
}

}  // namespace cobnut::store_program::bucket

#endif  // COBNUT_HAS_S3
