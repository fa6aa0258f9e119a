#include "cli/server_url.h"

#include <doctest/doctest.h>

#include <random>

namespace cobnut::cli {
namespace {

std::string parts_of_url(Bytes text) {
  Result<ServerUrl> url = ServerUrl::parse(text, "--into");
  if (!url.ok()) return "refused";
  return url->address.text() + " " + url->user + " " + url->password + (url->has_tls ? " tls" : "");
}

TEST_CASE("the URL of --into") {
  CHECK(parts_of_url("redis://host") == "host:6379  ");
  CHECK(parts_of_url("rediss://[::1]:7000/") == "[::1]:7000   tls");
  CHECK(parts_of_url("redis://:secret@[::1]") == "[::1]:6379  secret");
  CHECK(parts_of_url("redis://user@host:1") == "host:1 user ");
  CHECK(parts_of_url("redis://a%3Ab:p@s:s/%41%4%@host") == "host:6379 a:b p@s:s/A%4%");
  for (const Bytes text :
       {"host:6379", "http://host", "redis://", "redis://host:0",
        "redis://host:", "redis://host:65536", "redis://host/3", "redis://host?db=3"})
    CHECK_MESSAGE(parts_of_url(text) == "refused", std::string(text));
}

TEST_CASE("any URL of --into has a host and a port, or an error without its password") {
  constexpr Bytes kPieces[] = {":", "@", "/", "%", "%4", "[", "]", "1", "?", "hush"};
  std::mt19937 random(1);
  for (int round = 0; round < 20'000; round++) {
    std::string text = "redis://";
    for (uint64_t left = random() % 8; left > 0; left--)
      text += kPieces[random() % std::size(kPieces)];
    Result<ServerUrl> url = ServerUrl::parse(text, "--into");
    REQUIRE((url.ok() ? !url->address.host.empty() && url->address.port > 0
                      : url.error().find("hush") == std::string::npos));
  }
}

}  // namespace
}  // namespace cobnut::cli
