// What a directory and S3 have in common. archive/bucket.h has the contract of each call. An error
// gives only the cause, since the parent adds the object's name. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut::store_program::bucket {

constexpr Bytes kS3Scheme = "s3://";

// The options archive-url, archive-endpoint and so on.
struct BucketSettings {
  std::string url, endpoint, region, addressing, credentials_file, ca_file;
  std::string encryption, kms_key;
  bool uses_instance_role = false;
  bool runs_commands = true;  // A profile's credential_process may run.
  int64_t patience_ms = 0;    // A request whose failure may pass is repeated for so long.
};

// A backend calls this during long work, so that the parent does not take it for hung.
using Heartbeat = std::function<void()>;

class Backend {
 public:
  using Visit = std::function<void(Bytes name, uint64_t bytes)>;

  virtual ~Backend() = default;

  virtual Status put(const std::string& name, Bytes content) = 0;
  virtual Result<std::optional<std::string>> get(const std::string& name) = 0;
  virtual Status list(const std::string& directory, const Visit& visit) = 0;
  virtual Status remove(const std::string& name) = 0;
};

// Whether no part between slashes is empty, "." or "..".
inline bool is_plain_path(Bytes path) {
  const std::string enclosed = std::string(1, '/').append(path).append("/");
  const auto has = [&](Bytes part) { return enclosed.find(part) != Bytes::npos; };
  return !has("//") && !has("/./") && !has("/../");
}

std::unique_ptr<Backend> open_directory(std::string root);
Result<std::unique_ptr<Backend>> open_s3(const BucketSettings& settings,
                                         const Heartbeat& heartbeat);

}  // namespace cobnut::store_program::bucket
