#include "config/tier_checks.h"

#include <doctest/doctest.h>

#include "base/text.h"
#include "config/redis_conf.h"

namespace cobnut {
namespace {

ConfigLoader tier_reading(const std::string& conf) {
  ConfigLoader loader;
  read_redis_conf(conf, "r.conf", loader);
  loader.finish();
  return loader;
}

TEST_CASE("the options of the tier need each other") {
  const auto problem = [](const std::string& conf) { return tier_reading(conf).problem_text(); };
  CHECK(problem("tier-dir d").ends_with("needs tier-size, such as 100gb"));
  CHECK(problem("tier-size 2gb").ends_with("needs tier-dir, a directory on a local SSD"));
  CHECK(problem("tier-debug always").ends_with("needs tier-dir, a directory on a local SSD"));
  CHECK(problem("map a* tier yes").ends_with("start it with tier-dir and tier-size"));
  CHECK(problem("map a* tier no").empty());
  const std::string sized = "map a* tier yes\ntier-dir d\ntier-size ";
  CHECK(problem(sized + "2047mb").ends_with("must be from 2gb to 16384gb"));
  CHECK(problem(sized + "2gb").empty());
  CHECK(problem(sized + "16384gb").empty());
  CHECK(problem(sized + "16385gb").ends_with("must be from 2gb to 16384gb"));
  CHECK(problem(sized + "31mb\ntier-segment-size 256kb").ends_with("from 32mb to 16384gb"));
  CHECK(problem(sized + "32mb\ntier-segment-size 256kb").empty());
}

TEST_CASE("warnings about the tier") {
  const auto warnings = [](const std::string& conf) {
    return join(
        tier_warnings(
            tier_reading("tier-dir d\ntier-size 10gb\nsave ''\nmaxmemory 0\n" + conf).options),
        "\n");
  };
  CHECK(warnings("save 60 1").starts_with("each save point reads all cold values"));
  CHECK(warnings("tier-size 11gb").starts_with("repl-backlog-disk-limit is below"));
  CHECK(warnings("map a* tier yes max-size 100").starts_with("map 'a*': tier has no effect"));
  CHECK(warnings("map a* tier yes max-size 100mb").empty());
  CHECK(warnings("map a* tier yes\nmaxmemory 1gb").empty());
  CHECK(tier_warnings(tier_reading("save 60 1").options).empty());
}

}  // namespace
}  // namespace cobnut
