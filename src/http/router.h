// What the HTTP port answers to each path, and the work between requests. It knows no socket.
// Owner: the thread of the HTTP port.
#pragma once

#include <cstdint>

#include "http/client_loads.h"
#include "http/cluster/survey.h"
#include "http/diagnosis/client_watch.h"
#include "http/health.h"
#include "http/http_message.h"
#include "http/keys/key_routes.h"
#include "http/sample_history.h"
#include "http/sampler.h"
#include "http/short_clients.h"
#include "server_state/server.h"

namespace cobnut::http {

inline bool only_reads(Bytes method) { return method == "GET" || method == "HEAD"; }

class HttpRouter {
 public:
  explicit HttpRouter(Server& server) : server_(server), sampler_(server, history_) {}

  // Takes the sample of this second, and goes on with the scans. Returns the monotonic time, in
  // milliseconds, of the next call.
  int64_t work();
  HttpResponse answer(const HttpRequest& request);  // REQUIRES: work() was called before

 private:
  HttpResponse answer_console(const HttpRequest& request, const acl::UserPointer& user);

  Server& server_;
  LoopWatchdog watch_;
  ClientWatch clients_;
  ClientLoads client_loads_;
  ShortClients short_clients_;
  SampleHistory history_;
  Sampler sampler_;
  HottestKeys hottest_;
  KeyRoutes keys_{server_, hottest_};
  int64_t sample_due_ms_ = 0;  // monotonic
  ClusterSurvey survey_{server_};
};

}  // namespace cobnut::http
