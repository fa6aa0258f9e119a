// Whether maps fit the other options: at the start, and after CONFIG SET.
#include <doctest/doctest.h>

#include "base/text.h"
#include "config/config_command.h"
#include "config/map_fields.h"
#include "config/redis_conf.h"

namespace cobnut {
namespace {

Options unchecked_options(Bytes conf) {
  ConfigLoader loader;
  read_redis_conf(conf, "r.conf", loader);
  REQUIRE_MESSAGE(loader.problems.empty(), loader.problem_text());
  return loader.options;
}

std::string misfit_in(Bytes conf) {
  const Status fit = check_maps(unchecked_options(conf));
  return fit.ok() ? "" : fit.error();
}

std::string warnings_in(Bytes conf) { return join(map_warnings(unchecked_options(conf)), "\n"); }

TEST_CASE("a map can only be weaker than the server") {
  CHECK(misfit_in("map a* appendfsync always").ends_with("raise the server's option appendfsync"));
  CHECK(misfit_in("appendfsync no\nmap a* appendfsync everysec").ends_with("option appendfsync"));
  CHECK(misfit_in("map a* appendfsync everysec\nmap b* appendfsync no").empty());
  CHECK(misfit_in("map a* backup-count 1").ends_with("raise the server's option backup-count"));
  CHECK(misfit_in("backup-count 1\nmap a* backup-count 1").empty());
  CHECK(misfit_in("backup-count 1\nmap a* persistence no").starts_with("map 'a*': persistence"));
}

TEST_CASE("a failover group logs a map without persistence, and says so") {
  const std::string member = "failover-peers \"a:1 b:1 c:1\"\nappendonly yes\n";
  CHECK(misfit_in(member + "map a* persistence no").empty());
  CHECK(misfit_in(member + "backup-count 2\nmap a* persistence no").empty());
  CHECK(warnings_in(member + "map a* persistence no").ends_with("must restart with all keys"));
  CHECK(warnings_in(member + "map a* persistence yes").empty());
  CHECK(warnings_in("appendonly yes\nmap a* persistence no").empty());
}

TEST_CASE("a map needs its database, and a maxmemory for a share of it") {
  CHECK(misfit_in("map db:15\nmap db:16").starts_with("map 'db:16': the server has no such"));
  CHECK(misfit_in("map a* max-size 1%").ends_with("the server has no maxmemory"));
  Options options;
  options.maps.resize(kMapsMax + 1);
  CHECK(check_maps(options).error() == "a server has at most 31 maps");
}

TEST_CASE("a mirror needs all rows, and keeps them") {
  const std::string own = "map a* mirror yes store unix:/s follow yes ";
  const std::string sql = own + "store sqlite store-address a.db ";
  CHECK(misfit_in(own + "eviction none max-size 1gb").empty());
  CHECK(warnings_in(own + "max-size 1gb").empty());
  CHECK(misfit_in(sql + "table t").empty());
  CHECK(misfit_in("map a* mirror yes follow yes").ends_with("a store, and follow = true"));
  CHECK(misfit_in(own + "follow no").ends_with("a store, and follow = true"));
  CHECK(misfit_in(own + "load none").ends_with("cannot be a mirror"));
  CHECK(misfit_in(sql + "load SELECT columns a,b").starts_with("map 'a*': mirror needs a table"));
  CHECK(misfit_in(sql + "table t load SELECT columns a,b").ends_with("no load of your own"));
  CHECK(misfit_in(own + "ttl 1h").ends_with("neither ttl nor max-idle"));
  CHECK(misfit_in(own + "max-idle 1h").ends_with("neither ttl nor max-idle"));
  CHECK(misfit_in(own + "eviction lru").ends_with("can only be none"));
}

TEST_CASE("warnings about maps") {
  CHECK(warnings_in("map a* ttl 1 ttl-on write max-size 5 eviction lru").empty());
  CHECK(warnings_in("map a* ttl-on write").ends_with("no effect without a ttl"));
  CHECK(warnings_in("map a* max-size 5").ends_with("set eviction"));
  CHECK(warnings_in("map a* persistence no").ends_with("while appendonly is no"));
  CHECK(
      warnings_in("backup-count 2\nmap a* backup-count 1").ends_with("backup-count 0 waits less"));
  CHECK(
      warnings_in("cluster-enabled yes\nmap db:0\nmap db:1").starts_with("map 'db:1': it gets no"));
  const std::string first = "maxmemory 1gb\nmaxmemory-policy allkeys-lru\nmap a* max-size 60%\n";
  CHECK(warnings_in(first + "map b* max-size 39%").empty());
  CHECK(warnings_in(first + "map b* max-size 40%").starts_with("the limits of the maps sum"));
  CHECK(warnings_in(first + "map b* max-size 1gb").starts_with("the limits of the maps sum"));
}

TEST_CASE("CONFIG SET is refused if a map would not fit afterwards") {
  Options options = unchecked_options("maxmemory 1gb\nmap a* max-size 5%");
  const ConfigPair pairs[] = {{"timeout", "7"}, {"maxmemory", "0"}, {"maxclients", "7"}};
  const Status refused = config_set(options, pairs, false);
  REQUIRE(!refused.ok());
  CHECK(refused.error() ==
        "ERR CONFIG SET failed (possibly related to argument 'maxmemory') - map 'a*': max-size is "
        "a share of maxmemory, but the server has no maxmemory");
  CHECK(options.timeout == 0);
  const ConfigPair larger[] = {{"maxmemory", "2gb"}};
  CHECK(config_set(options, larger, false).ok());
}

}  // namespace
}  // namespace cobnut
