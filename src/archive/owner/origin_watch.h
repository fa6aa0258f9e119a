// A master that was restored from an archive polls that archive, to learn whether the original
// server is still running. If the original runs, the restored master is only a copy, and must not
// write to the backing databases. Otherwise it replaces the original, and may write to them (L10).
//
// A silent original may merely be cut off from the bucket, and still write to the databases. So the
// polling goes on until this server holds each database's writer lock, which excludes the original.
#pragma once

#include <memory>

#include "archive/owner/owner_watch.h"
#include "archive/owner/standing.h"
#include "base/worker.h"

namespace cobnut::archive {

class OriginWatch {
 public:
  // `origin` names the archive to watch. `place` has the URL and the settings for reaching it.
  OriginWatch(Server& server, Standing& standing, Origin origin, const BucketPlace& place);
  ~OriginWatch();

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
