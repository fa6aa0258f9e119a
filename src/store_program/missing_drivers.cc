// The drivers whose library this build lacks. Each fails as a store with wrong settings does. So
// clients, the log and --check all learn the cause, and the server keeps its unsaved writes.
#include "store_program/bucket/backend.h"
#include "store_program/bucket/xml.h"
#include "store_program/check/check.h"
#include "store_program/driver.h"
#include "store_program/follow/streams.h"

namespace cobnut::store_program {
namespace {

Failure lacks_library(const Settings& settings) {
  constexpr const char* kLibraryOfKind[] = {"libpq", "libsqlite3", "libmariadb", "libcurl"};
  return misconfigured(std::string("cobnut-store was built without ") +
                       kLibraryOfKind[static_cast<size_t>(settings.kind)] +
                       "; install it with its headers, and build again");
}

class MissingDriver final : public Driver {
 public:
  explicit MissingDriver(const Settings& settings) : failure_(lacks_library(settings)) {}

  MaybeFailure ping() override { return failure_; }
  MaybeFailure load(Rows&) override { return failure_; }
  MaybeFailure write(Transaction&) override { return failure_; }
  MaybeFailure fields(std::vector<std::string>&) override { return failure_; }
  MaybeFailure fence(Bytes, Bytes) override { return failure_; }
  MaybeFailure claim(Bytes, Bytes, Claim&) override { return failure_; }
  MaybeFailure scan(const std::optional<std::string>&, size_t, Page&) override { return failure_; }
  MaybeFailure read_clock(DatabaseClock&) override { return failure_; }
  MaybeFailure find_method(MirrorMethod&) override { return failure_; }

 private:
  const Failure failure_;
};

}  // namespace

#ifndef COBNUT_HAS_POSTGRES
MaybeFailure survey_postgres(const Settings& settings, const MaybeFailure&, Findings&) {
  return lacks_library(settings);
}
std::unique_ptr<Driver> make_postgres_driver(const Settings& settings) {
  return std::make_unique<MissingDriver>(settings);
}
Failure stream_postgres(const Settings& settings, StreamSubscriber&) {
  return lacks_library(settings);
}
MaybeFailure check_postgres_stream(const Settings& settings, std::vector<std::string>&) {
  return lacks_library(settings);
}
#endif

#ifndef COBNUT_HAS_SQLITE
std::unique_ptr<Driver> make_sqlite_driver(const Settings& settings) {
  return std::make_unique<MissingDriver>(settings);
}
Failure stream_sqlite(const Settings& settings, StreamSubscriber&) {
  return lacks_library(settings);
}
MaybeFailure check_sqlite_stream(const Settings& settings) { return lacks_library(settings); }
#endif

#ifndef COBNUT_HAS_MYSQL
MaybeFailure survey_mysql(const Settings& settings, const MaybeFailure&, Findings&) {
  return lacks_library(settings);
}
std::unique_ptr<Driver> make_mysql_driver(const Settings& settings) {
  return std::make_unique<MissingDriver>(settings);
}
#endif

#ifndef COBNUT_HAS_HTTP
std::unique_ptr<Driver> make_http_driver(const Settings& settings) {
  return std::make_unique<MissingDriver>(settings);
}
#endif

#ifndef COBNUT_HAS_S3
Result<std::unique_ptr<bucket::Backend>> bucket::open_s3(const BucketSettings&, const Heartbeat&) {
  return Error{
      "cobnut-store was built without libcurl or expat, so archive-url must be a directory"};
}
Status bucket::read_xml(Bytes, const XmlVisit&) { return Error{"this build reads no XML"}; }
#endif

}  // namespace cobnut::store_program
