#include "config/archive_checks.h"

#include <doctest/doctest.h>

#include "base/text.h"
#include "config/redis_conf.h"
#include "config/rewrite.h"
#include "config/toml.h"

namespace cobnut {
namespace {

ConfigLoader archive_reading(const std::string& conf) {
  ConfigLoader loader;
  read_redis_conf("appendonly yes\ndir /data\n" + conf, "r.conf", loader);
  loader.finish();
  return loader;
}

bool is_good_archive(const std::string& conf) { return archive_reading(conf).problems.empty(); }

TEST_CASE("archive options: URLs, regions and paths") {
  for (const std::string url : {"s3://b", "s3://a.b-c/x/y z/", "/mnt/a@b", "/data/logs", ""})
    CHECK_MESSAGE(is_good_archive("archive-url '" + url + "'"), url);
  for (const std::string url :
       {"s3://", "s3:///x", "s3:/b", "s3://h:9000/b", "s3://b//x", "s3://b/..", "s3://..",
        "s3://b/x ", "gs://b", "https://h/b", "a", "~/a", "/data/log", "/data/x/../log/a"})
    CHECK_MESSAGE(!is_good_archive("archive-url '" + url + "'"), url);
  for (const std::string url : {"https://h", "http://h:9000/", "http://[::1]", "http://[::1]:1/s3"})
    CHECK_MESSAGE(is_good_archive("archive-endpoint " + url), url);
  for (const std::string url : {"h:9000", "ftp://h", "http://", "http://h:65536", "http://h/#"})
    CHECK_MESSAGE(!is_good_archive("archive-endpoint " + url), url);
  for (const std::string line : {"region a/b", "ca-file ca.crt", "credentials-file ~/keys"})
    CHECK_MESSAGE(!is_good_archive("archive-" + line), line);
  CHECK(archive_reading("archive-url s3://b/x/").options.archive_url == "s3://b/x");
}

TEST_CASE("archive options: credentials in a URL are refused, and not shown") {
  for (const std::string name : {"archive-url", "archive-endpoint"}) {
    for (const std::string url : {"s3://id:SECRET/x@b", "id:SECRET@h", "https://h?key=SECRET"}) {
      ConfigLoader loaders[] = {archive_reading(name + " " + url), {}, {}};
      read_toml("[persistence]\n" + name + " = '" + url + "'", "c.toml", loaders[1]);
      read_toml("[persistence]\n" + name + " = " + url, "c.toml", loaders[2]);
      for (const ConfigLoader& loader : loaders) {
        const std::string text = loader.problem_text();
        CHECK(!text.empty());
        CHECK_MESSAGE(text.find("SECRET") == std::string::npos, text);
      }
    }
  }
}

TEST_CASE("archive options: the archive needs the AOF") {
  const std::string conf = "archive-url /mnt/a\nappendonly no\n";
  const ConfigLoader loader = archive_reading(conf);
  CHECK(loader.problem_text().ends_with("turn appendonly on"));
  CHECK(is_good_archive(conf + "failover-peers a:1 b:1 c:1\nfailover-vote-only yes"));
  const Status rewritten = rewrite_config_file({.path = "/missing/r.conf"}, loader.options);
  CHECK(rewritten.error().starts_with("the server would not start"));
}

TEST_CASE("archive options: those without effect get a note") {
  const auto notes = [](const std::string& conf) {
    return join(archive_reading("archive-keep 1d\narchive-region auto\n" + conf).notes, "\n");
  };
  CHECK(notes("") == "no effect, because archive-url is not set: archive-keep, archive-region");
  CHECK(notes("archive-url /a") == "no effect, because archive-url is a directory: archive-region");
  CHECK(notes("archive-url s3://b").empty());
}

}  // namespace
}  // namespace cobnut
