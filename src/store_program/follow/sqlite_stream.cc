// SQLite tells only that another connection has committed, so each change covers all keys.
#ifdef COBNUT_HAS_SQLITE

#include <sqlite3.h>

#include "store_program/follow/streams.h"
#include "store_program/sql/sqlite_file.h"

namespace cobnut::store_program {
namespace {

constexpr int64_t kVersionPollUs = 20'000;

class DataVersion {
 public:
  explicit DataVersion(const Settings& settings) : settings_(settings) {}

  MaybeFailure open() {
    sqlite3* opened = nullptr;
    const int code =
        sqlite3_open_v2(sqlite_path(settings_).c_str(), &opened, SQLITE_OPEN_READONLY, nullptr);
    database_.reset(opened);
    if (code != SQLITE_OK) return last_failure();
    if (auto failure = set_aside_old_wal(opened)) return failure;
    sqlite3_busy_timeout(opened, settings_.timeout_ms);
    return refresh();
  }

  // Waits for a writer's lock, as a load does.
  MaybeFailure refresh() {
    if (is_replaced(database_.get(), settings_)) {
      if (auto failure = set_aside_old_wal(database_.get())) return failure;
      return unavailable("the SQLite file " + settings_.address + " has been replaced or removed");
    }
    const auto keep = [](void* value, int, char** cells, char**) {
      *static_cast<std::string*>(value) = cells[0];
      return 0;
    };
    const int code = sqlite3_exec(database_.get(), "PRAGMA data_version", keep, &value_, nullptr);
    has_noted_wal_ = has_noted_wal_ || note_wal(database_.get());
    return code == SQLITE_OK ? MaybeFailure() : last_failure();
  }

  const std::string& value() const { return value_; }

 private:
  Failure last_failure() const {
    const int code = sqlite3_errcode(database_.get());
    return {code == SQLITE_CANTOPEN || code == SQLITE_NOTADB ? Failure::kMisconfigured
                                                             : Failure::kUnavailable,
            "cannot follow the SQLite file " + settings_.address + ": " +
                sqlite3_errmsg(database_.get())};
  }

  const Settings& settings_;
  std::unique_ptr<sqlite3, decltype(&sqlite3_close_v2)> database_{nullptr, sqlite3_close_v2};
  std::string value_;
  bool has_noted_wal_ = false;
};

}  // namespace

Failure stream_sqlite(const Settings& settings, StreamSubscriber& subscriber) {
  DataVersion version(settings);
  if (auto failure = version.open()) return *failure;
  subscriber.accept();
  for (;;) {
    const std::string reported = version.value();
    if (auto failure = subscriber.wait(kVersionPollUs)) return *failure;
    if (auto failure = version.refresh()) return *failure;
    if (version.value() != reported) subscriber.invalidate_all();
    while (subscriber.awaits_pong()) subscriber.pong();
  }
}

MaybeFailure check_sqlite_stream(const Settings& settings) { return DataVersion(settings).open(); }

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_SQLITE
