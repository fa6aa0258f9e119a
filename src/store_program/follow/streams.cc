#include "store_program/follow/streams.h"

#include "store_program/serving.h"

namespace cobnut::store_program {
namespace {

constexpr int64_t kSilentWaitUs = 1'000'000;

// The driver ends with the call, so that a stream keeps no session.
MaybeFailure ask_if_polled(const Settings& settings, bool& is_polled) {
  is_polled = settings.kind == DriverKind::kMysql;
  if (settings.kind != DriverKind::kPostgres || !settings.mirrors) return {};
  MirrorMethod method;
  MaybeFailure failure = make_driver(settings)->find_method(method);
  is_polled = !failure && method.kind == MirrorMethod::kPoll;
  return failure;
}

// A table may take the place of a materialized view. METHOD then says `follow`, and a further PONG
// would promise that the table has not changed.
Failure stream_nothing(const Settings& settings, StreamSubscriber& subscriber) {
  const std::unique_ptr<Driver> driver = make_driver(settings);
  subscriber.accept();
  for (;;) {
    if (auto failure = subscriber.wait(kSilentWaitUs)) return *failure;
    if (!subscriber.awaits_pong()) continue;
    MirrorMethod method;
    if (auto failure = driver->find_method(method)) return unavailable(failure->text);
    if (method.kind != MirrorMethod::kPoll)
      return unavailable("the table has been replaced by one whose changes can be followed");
    while (subscriber.awaits_pong()) subscriber.pong();
  }
}

}  // namespace

Failure stream_changes(const Settings& settings, StreamSubscriber& subscriber) {
  bool is_polled = false;
  if (auto failure = ask_if_polled(settings, is_polled)) return unavailable(failure->text);
  if (is_polled) return stream_nothing(settings, subscriber);
  return settings.kind == DriverKind::kSqlite ? stream_sqlite(settings, subscriber)
                                              : stream_postgres(settings, subscriber);
}

// A map that lacks a grant cannot tell its method. It gets the statements for a stream too.
MaybeFailure check_stream(const Settings& settings, std::vector<std::string>& missing_sql) {
  bool is_polled = false;
  if (!ask_if_polled(settings, is_polled) && is_polled) return {};
  return settings.kind == DriverKind::kSqlite ? check_sqlite_stream(settings)
                                              : check_postgres_stream(settings, missing_sql);
}

}  // namespace cobnut::store_program
