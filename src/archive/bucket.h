// A place for named objects: a prefix of an S3 bucket, or a directory.
//
// A name is relative to archive-url. It has letters, digits and ".-_", with "/" between its parts.
// Each call waits for its outcome, and has retried what may pass by itself. An error names the
// object and the cause, and never a secret. Owner: one thread, except for cancel().
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut {
struct Options;
}

namespace cobnut::archive {

class Bucket {
 public:
  using Visit = std::function<void(Bytes name, uint64_t bytes)>;

  virtual ~Bucket() = default;

  // The object is durable afterwards. After an error it may still appear, even much later.
  virtual Status put(const std::string& name, Bytes content) = 0;
  // Nothing: the bucket has said that there is no such object.
  virtual Result<std::optional<std::string>> get(const std::string& name) = 0;
  // Begins a get() of this name, and does not wait for it. Any other next call drops its outcome.
  virtual void prefetch(const std::string& /*name*/) {}
  // Visits each object below `directory`, which ends with "/", once and in any order. A bucket that
  // is unreachable or does not exist is an error. REQUIRES: `visit` does not call this bucket.
  virtual Status list(const std::string& directory, const Visit& visit) = 0;
  virtual Status remove(const std::string& name) = 0;  // A missing object is no error.

  // Any thread. The running call and all later ones fail at once.
  virtual void cancel() = 0;
};

// Where a bucket is, and how to use it: "url", "endpoint" and so on. No value is a secret.
using BucketPlace = std::map<std::string, std::string>;
BucketPlace place_of(const Options& options);

// Opens a bucket through a child process, which starts with the first call. With `on_wait`, a call
// outlasts several minutes of an outage, and calls that function each second meanwhile.
std::unique_ptr<Bucket> open_bucket(BucketPlace place, std::function<void()> on_wait = nullptr);

}  // namespace cobnut::archive
