// The stream of changes of each database. It serves a client on that client's thread, until it
// fails and returns the cause.
#pragma once

#include <string>
#include <vector>

#include "store_program/follow/subscriber.h"

namespace cobnut::store_program {

// Chooses one of the next two, or a stream that reports nothing if the map is a polled mirror.
Failure stream_changes(const Settings& settings, StreamSubscriber& subscriber);
Failure stream_postgres(const Settings& settings, StreamSubscriber& subscriber);
Failure stream_sqlite(const Settings& settings, StreamSubscriber& subscriber);

// These find what would keep a stream from starting, and change nothing. What SQL can fix is no
// failure, but is appended to `missing_sql` as lines.
MaybeFailure check_stream(const Settings& settings, std::vector<std::string>& missing_sql);
MaybeFailure check_postgres_stream(const Settings& settings, std::vector<std::string>& missing_sql);
MaybeFailure check_sqlite_stream(const Settings& settings);

}  // namespace cobnut::store_program
