// Finds the credentials for S3, and renews temporary ones. The first source that is configured
// counts, even if it fails. A shared file that does not exist is not configured. Only a build with
// S3 has it. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "store_program/bucket/web_client.h"

namespace cobnut::store_program::bucket {

class CredentialChain {
 public:
  CredentialChain(BucketSettings settings, std::string region, WebClient& web, Heartbeat heartbeat)
      : settings_(std::move(settings)),
        region_(std::move(region)),
        web_(web),
        heartbeat_(std::move(heartbeat)) {}

  // A file is read each time. Temporary credentials are renewed after half of their remaining life,
  // and serve until their end while that fails.
  Result<Credentials> current();
  void renew_early() { renewal_ms_ = 0; }

 private:
  Result<Credentials> from_file(const std::string& path);
  Result<Credentials> keys_of(const Profile& profile);
  Result<Credentials> assume_role(const std::string& path, const Profile& profile);
  Result<Credentials> temporary(const std::function<Result<Credentials>()>& fetch);
  Result<Credentials> fetch_temporary();

  const BucketSettings settings_;
  const std::string region_;
  WebClient& web_;
  const Heartbeat heartbeat_;
  std::optional<Credentials> temporary_;
  int64_t renewal_ms_ = 0;  // Unix time
};

}  // namespace cobnut::store_program::bucket
