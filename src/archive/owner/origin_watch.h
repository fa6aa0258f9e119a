// A restored master watches the archive that it came from, whatever its own archive-url is. If the
// original is alive, the data become a copy, and otherwise its successor (L10). The thread ends
// with that verdict.
#pragma once

#include <memory>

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
  void run();
  void conclude(bool is_alive, const std::string& owner);

  Server& server_;
  Standing& standing_;
  const Origin origin_;
  const std::unique_ptr<Bucket> bucket_;
  Worker thread_;
};

}  // namespace cobnut::archive
