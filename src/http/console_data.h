// The JSON that the console asks for. Keys, arguments and names of users pass through Json, which
// makes any bytes a text. Owner: the thread of the HTTP port.
#pragma once

#include <cstdint>
#include <deque>

#include "http/client_loads.h"
#include "http/diagnosis/diagnosis.h"
#include "http/json.h"
#include "http/sample_history.h"
#include "http/short_clients.h"
#include "metrics/metric_table.h"
#include "server_state/server.h"

namespace cobnut::http {

// All that is no plot. If `view` names a view of the page, the long lists of other views are null.
// REQUIRES: the thread may read the options.
Json now_json(Server& server, const ServerStats& stats, const SampleHistory& history,
              const Diagnosis& diagnosis, ClientLoads& loads, const ShortClients& short_clients,
              Bytes view);
Json samples_json(const std::deque<Sample>& samples, uint64_t after_serial);
Json map_samples_json(const std::deque<Sample>& samples, uint64_t after_serial, uint64_t map_id);

}  // namespace cobnut::http
