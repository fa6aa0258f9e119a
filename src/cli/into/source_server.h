// SourceServer is a private server that holds the restored data, while --into copies keys from it.
// It listens only on a unix socket in a directory that no other user can enter. So the copy needs
// no second reader of logs and dumps. Main thread.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/link.h"

namespace cobnut::cli::into {

class SourceServer {
 public:
  SourceServer() = default;
  ~SourceServer();
  SourceServer(const SourceServer&) = delete;
  SourceServer& operator=(const SourceServer&) = delete;

  // `dir` holds the directory `log`, or else dump.rdb. The call returns when the data are loaded.
  Status start(const std::string& dir);

  // These two fail if any reply is an error.
  Result<std::vector<Answer>> call_all(const std::vector<Words>& requests);
  Result<Answer> call(const Words& request);

 private:
  Status await_data(const std::string& dir);

  pid_t pid_ = 0;
  std::string log_;
  Link link_;
};

}  // namespace cobnut::cli::into
