// A server whose disk can be broken, and which can be kept from making threads: with
// tests/support/preload/disk_faults.cc preloaded.
#pragma once

#include <memory>
#include <string>

#include "tests/support/disk_fault.h"
#include "tests/support/logged_server.h"
#include "tests/support/server_process.h"

namespace cobnut::test {

class FaultyServer {
 public:
  explicit FaultyServer(const Flags& flags, DiskFault fault = DiskFault::kNone);
  FaultyServer(const Directory& directory, const std::string& policy,
               DiskFault fault = DiskFault::kNone, const Flags& more = {})
      : FaultyServer(with_log(directory, policy, more), fault) {}
  ~FaultyServer();
  FaultyServer(const FaultyServer&) = delete;
  FaultyServer& operator=(const FaultyServer&) = delete;
  ServerProcess& operator*() { return *server_; }
  ServerProcess* operator->() { return server_.get(); }

  void set(DiskFault fault);

 private:
  const std::string path_;
  std::unique_ptr<ServerProcess> server_;
};

}  // namespace cobnut::test
