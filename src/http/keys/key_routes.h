// The routes of the console that show keys, and the scans behind them.
// Owner: the thread of the HTTP port. All times are monotonic.
#pragma once

#include <cstdint>
#include <list>
#include <optional>

#include "http/http_message.h"
#include "http/keys/background_scan.h"
#include "http/keys/hottest_keys.h"
#include "http/keys/scan_budget.h"

namespace cobnut::http {

class KeyRoutes {
 public:
  KeyRoutes(Server& server, const HottestKeys& hottest) : server_(server), hottest_(hottest) {}

  // Nothing: `name` is none of these routes. REQUIRES: the thread may read the options.
  std::optional<HttpResponse> answer(Bytes name, const HttpRequest& request,
                                     const acl::UserPointer& user);
  // Continues a scan if the budget allows it. Returns the time of the next call; INT64_MAX: never.
  int64_t work(int64_t now_ms);

 private:
  // One more replaces the scan that has gone unwatched for longest.
  static constexpr size_t kScansMax = 16;

  HttpResponse answer_browse(const HttpRequest& request, const KeyPermissions& permissions);
  HttpResponse answer_key(const HttpRequest& request, const KeyPermissions& permissions);
  HttpResponse answer_biggest(const HttpRequest& request, const KeyPermissions& permissions);
  HttpResponse answer_hottest(const KeyPermissions& permissions) const;
  HttpResponse answer_streams(const KeyPermissions& permissions);
  BackgroundScan& scan_for(const KeyPermissions& permissions, BackgroundScan::Goal goal);

  Server& server_;
  const HottestKeys& hottest_;
  ScanBudget budget_;
  std::list<BackgroundScan> scans_;  // in the order of their turns
  int64_t due_ms_ = 0;
};

}  // namespace cobnut::http
