#include "http/permission.h"

#include <doctest/doctest.h>

namespace cobnut::http {
namespace {

HttpStatus status_of(const std::optional<HttpResponse>& refusal) {
  return refusal ? refusal->status : HttpStatus::kOk;
}

TEST_CASE("permission: another machine needs http-console and a password") {
  Options options;
  ConsoleUsers users{.admits = [](const Credentials& given) { return given.password == "secret"; }};
  HttpRequest request{.host = "10.0.0.1:9121"};
  CHECK(status_of(refuse_console(request, options, users)) == HttpStatus::kForbidden);
  options.http_console = AllowFrom::kYes;
  CHECK(status_of(refuse_console(request, options, users)) == HttpStatus::kForbidden);
  options.protected_mode = false;
  CHECK(status_of(refuse_console(request, options, users)) == HttpStatus::kOk);
  users.needs_login = true;
  CHECK(status_of(refuse_console(request, options, users)) == HttpStatus::kUnauthorized);
  request.credentials = {"default", "secret"};
  CHECK(status_of(refuse_console(request, options, users)) == HttpStatus::kOk);
  options.http_console = AllowFrom::kLocal;
  CHECK(status_of(refuse_console(request, options, users)) == HttpStatus::kForbidden);
}

TEST_CASE("permission: Prometheus on another machine may use any name") {
  CHECK(!refuse_metrics({.host = "cobnut.default.svc:9121"}, {}));
  CHECK(refuse_metrics({.host = "cobnut.default.svc:9121", .is_local = true}, {}));
}

TEST_CASE("permission: a name that only looks like a known one is refused") {
  for (const char* host : {"localhost.example", "127.0.0.1.example:80", "[example]", "[::1", ":80"})
    CHECK_MESSAGE(refuse_console({.host = host, .is_local = true}, {}, {}), host);
}

}  // namespace
}  // namespace cobnut::http
