// ShardBucket is the part of a bucket that holds the archive of one shard of a cluster. It puts the
// shard's prefix before each name. With an empty shard id it is the whole bucket.
#pragma once

#include <string>

#include "archive/bucket.h"
#include "archive/format/manifest_text.h"
#include "archive/format/names.h"

namespace cobnut::archive {

class ShardBucket final : public Bucket {
 public:
  ShardBucket(Bucket& whole, const std::string& shard)
      : whole_(whole), shard_(shard), prefix_(shard_prefix(shard)) {}

  // Writes the object shards/ID if it is missing. By these objects a restore finds the shards
  // without a listing of the whole bucket.
  Status announce() {
    const std::string name = kShardsPrefix + shard_;
    if (shard_.empty()) return Ok{};
    if (auto object = whole_.get(name); object.ok() && *object) return Ok{};
    return whole_.put(name, ManifestText(name).finish());
  }

  Status put(const std::string& name, Bytes content) override {
    return whole_.put(prefix_ + name, content);
  }
  Result<std::optional<std::string>> get(const std::string& name) override {
    return whole_.get(prefix_ + name);
  }
  Status list(const std::string& directory, const Visit& visit) override {
    return whole_.list(prefix_ + directory, [&](Bytes name, uint64_t bytes) {
      if (name.starts_with(prefix_)) visit(name.substr(prefix_.size()), bytes);
    });
  }
  Status remove(const std::string& name) override { return whole_.remove(prefix_ + name); }
  void cancel() override { whole_.cancel(); }

 private:
  Bucket& whole_;
  const std::string shard_, prefix_;
};

}  // namespace cobnut::archive
