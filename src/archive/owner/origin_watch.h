// A restored master watches the archive that it came from, whatever its own archive-url is. If the
// original is alive, the data become a copy, and otherwise its successor (L10).
//
// A silent original may have lost only the bucket. So the watch goes on while the successor lacks a
// name in a store. If the original returns and still holds that name, the data become a copy.
#pragma once

#include <memory>

#include "archive/owner/owner_watch.h"
#include "archive/owner/standing.h"
#include "base/worker.h"

namespace cobnut::archive {

class OriginWatch {
 public:
  // `place` leads to the archive of `origin`.
  OriginWatch(Server& server, Standing& standing, Origin origin, const BucketPlace& place);
  ~OriginWatch();
  OriginWatch(const OriginWatch&) = delete;
  OriginWatch& operator=(const OriginWatch&) = delete;

  Status start();

 private:
  using Verdict = OwnerWatch::Verdict;

  void run();
  void tell_wait(const Result<Verdict>& verdict, const std::string& owner);
  void succeed(bool has_succeeded);
  void become_copy(const std::string& owner);

  Server& server_;
  Standing& standing_;
  const Origin origin_;
  const std::unique_ptr<Bucket> bucket_;
  bool has_told_wait_ = false, has_told_failure_ = false, has_told_succession_ = false;
  Worker thread_;
};

}  // namespace cobnut::archive
