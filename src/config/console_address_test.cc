#include "config/console_address.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

TEST_CASE("console address: the widest address that http-console allows") {
  const auto ip_with = [](AllowFrom from, const std::vector<std::string>& bound) {
    Options options;
    options.http_console = from;
    options.http_bind = bound;
    return console_ip(options);
  };
  CHECK(console_ip(Options()) == "127.0.0.1");
  CHECK(ip_with(AllowFrom::kNo, {"*"}).empty());
  CHECK(ip_with(AllowFrom::kLocal, {"10.0.0.1"}).empty());
  CHECK(ip_with(AllowFrom::kLocal, {"*"}) == "127.0.0.1");
  CHECK(ip_with(AllowFrom::kLocal, {"-::*"}) == "::1");
  CHECK(ip_with(AllowFrom::kYes, {"127.0.0.1", "10.0.0.1", "::1"}) == "10.0.0.1");
  CHECK(ip_with(AllowFrom::kYes, {"*"}) == "0.0.0.0");
}

TEST_CASE("console address: a link holds nothing but an IP address and a port") {
  CHECK(console_url("0.0.0.0", 80, "10.0.0.2") == "http://10.0.0.2:80/");
  CHECK(console_url("::1", 80, "10.0.0.2") == "http://[::1]:80/");
  for (const char* ip : {"", "example.com", "10.0.0.1/x", "a@10.0.0.1", "fe80::1%x"}) {
    CHECK(console_url(ip, 80, "10.0.0.2").empty());
    CHECK(console_url("::", 80, ip).empty());
  }
  CHECK(console_url(std::string("10.0.0.1\0@x", 11), 80, "").empty());
  CHECK(console_url("10.0.0.1", 0, "").empty());
  CHECK(console_url("10.0.0.1", 65536, "").empty());
}

}  // namespace
}  // namespace cobnut
