// Maps from TOML, redis.conf and flags.
#include <doctest/doctest.h>

#include "base/text.h"
#include "config/config_file.h"
#include "config/flags.h"
#include "config/map_fields.h"

namespace cobnut {
namespace {

std::string maps_in_words(const Options& options) {
  std::vector<std::string> maps;
  maps.reserve(options.maps.size());
  for (const MapDefinition& map : options.maps)
    maps.push_back(map.name + "(" + join(map_args(map), " ") + ")");
  return join(maps, " ");
}

// The maps, or else the problems.
std::string maps_of_file(const std::string& path, const std::string& text) {
  ConfigLoader loader;
  read_config_text(text, path, loader);
  loader.finish();
  return loader.problems.empty() ? maps_in_words(loader.options) : loader.problem_text();
}

std::string maps_of_conf(const std::string& text) { return maps_of_file("r.conf", text); }
std::string maps_of_toml(const std::string& text) { return maps_of_file("c.toml", text); }

std::string maps_of_flags(const std::vector<const char*>& argv) {
  Result<CommandLine> line = parse_command_line(argv);
  return line.ok() ? maps_in_words(line->options) : line.error();
}

std::string allowed_for(Bytes field) { return std::string(find_map_field(field)->allowed); }

TEST_CASE("maps in redis.conf: a later line changes only the fields that it names") {
  CHECK(maps_of_conf("map \"page:*\" max-size 40% ttl 5m\nMAP db:3\nmaxmemory 1gb\n"
                     "map page:* TTL 90 persistence no\n") ==
        "page:*(ttl 90s max-size 40% persistence no) db:3()");
  CHECK(maps_of_conf("map a* time-to-live-seconds 0 max-idle-seconds 600 eviction-policy LRU") ==
        "a*(max-idle 10m eviction lru)");
}

TEST_CASE("maps in TOML: tables, dotted keys and inline tables say the same") {
  for (const char* text :
       {"[map.\"a.b:*\"]\nttl = 300\nmax-size = 100_000\npersistence = false\n",
        "[map.'a.b:*']\ntime-to-live-seconds = '5m'\nmax-size = '100000'\npersistence = 'no'\n",
        "[map]\n'a.b:*' = {ttl = '5m', max-size = 100000, persistence = false}\n",
        "[map]\n'a.b:*'.ttl = 300\n'a.b:*'.max-size = 100000\n'a.b:*'.persistence = false\n",
        "map.'a.b:*' = {ttl = '5m', max-size = 100000, persistence = false}\n",
        "map = {'a.b:*' = {ttl = '5m', max-size = 100000, persistence = false}}\n"})
    CHECK(maps_of_toml(text) == "a.b:*(ttl 5m max-size 100000 persistence no)");
  CHECK(maps_of_toml("[map.'z*']\n[log]\n[map.'a*']\n") == "z*() a*()");
}

TEST_CASE("maps in flags: as one argument or as several") {
  const std::vector<const char*> forms[] = {
      {"--map", "page:* ttl 5m"},       {"--map", "\"page:*\" ttl 5m"},
      {"--map", "page:*", "ttl", "5m"}, {"--map=page:* ttl 5m"},
      {"--map page:* ttl 5m"},          {"--map", "page:* ttl 1m", "--map", "page:* ttl 5m"}};
  for (const auto& argv : forms) CHECK(maps_of_flags(argv) == "page:*(ttl 5m)");
  CHECK(maps_of_flags({"--map", "it's a:*", "ttl", "1", "--map", "'b c:*' ttl 2", "--map", "*"}) ==
        "it's a:*(ttl 1s) b c:*(ttl 2s) *()");
}

TEST_CASE("a wrong map in redis.conf is told with its line") {
  CHECK(maps_of_conf("\nmap") ==
        "r.conf:2: map: takes a name such as session:*, and then fields with values");
  CHECK(maps_of_conf("map page: ttl 1") ==
        "r.conf:1: map 'page:': " + check_map_name("page:").error());
  CHECK(maps_of_conf("map a* ttl") ==
        "r.conf:1: map 'a*': ttl needs a value: " + allowed_for("ttl"));
  CHECK(maps_of_conf("map a* ttl max-size 5") ==
        "r.conf:1: map 'a*': ttl must be " + allowed_for("ttl") + ", not 'max-size'");
  CHECK(maps_of_conf("map a* tll").starts_with("r.conf:1: map 'a*': a map has no field 'tll'"));
  CHECK(maps_of_conf("map a* ttl 1 # short") ==
        "r.conf:1: map 'a*': a comment needs a line of its own");
}

TEST_CASE("a wrong map in TOML is told with its line") {
  const std::string hint = "each map is one table with its name, such as [map.\"session:*\"]";
  CHECK(maps_of_toml("[[map]]\nname = 'x'") == "c.toml:1: map: " + hint);
  CHECK(maps_of_toml("[map]\nttl = 5") == "c.toml:2: map 'ttl': " + hint);
  CHECK(maps_of_toml("\n[map.page]\nttl = 5") ==
        "c.toml:2: map 'page': " + check_map_name("page").error());
  CHECK(maps_of_toml("[map.'a*']\nttl = 1.5\neviction = false\nmax-size = -1\n") ==
        "c.toml:2: map 'a*': ttl must be " + allowed_for("ttl") + ", not a number with a point\n" +
            "c.toml:3: map 'a*': eviction must be " + allowed_for("eviction") +
            ", not a boolean\nc.toml:4: map 'a*': max-size must be " + allowed_for("max-size") +
            ", not '-1'");
  CHECK(maps_of_toml("[map.'a*']\ntll = []").starts_with("c.toml:2: map 'a*': a map has no field"));
  CHECK(maps_of_toml("[map.'a*']\nttl = 1\ntime-to-live-seconds = 2") ==
        "c.toml:3: map 'a*': time-to-live-seconds sets ttl again: keep one of them");
  CHECK(maps_of_toml("[map.page:*]  # pages\nttl = 5m\n") ==
        "c.toml:1: [map.page:*]: write [map.\"page:*\"]\nc.toml:2: ttl = ...: write ttl = \"...\"");
}

TEST_CASE("a wrong map in a flag is told with the flag") {
  CHECK(maps_of_flags({"--map", ""}).starts_with("--map: takes a name"));
  CHECK(maps_of_flags({"--map"}).starts_with("--map: takes a name"));
  CHECK(maps_of_flags({"--map", "\"a* ttl 1"}) == "--map: the quotes do not balance");
  CHECK(maps_of_flags({"--map", "a* ttl"}).starts_with("--map 'a*': ttl needs a value"));
  CHECK(maps_of_flags({"--map", "db:16"}).starts_with("--map 'db:16': the server has no such"));
  CHECK(maps_of_flags({"--try-cluster", "3", "--maxmemory", "0", "--map", "a* max-size 5%"})
            .starts_with("--map 'a*': max-size is a share"));
}

TEST_CASE("the 32nd map is refused") {
  std::string text;
  for (size_t i = 0; i < kMapsMax; i++) text += "map " + std::to_string(i) + ":*\n";
  CHECK(maps_of_conf(text + "map 0:* ttl 1\n").starts_with("0:*(ttl 1s) 1:*()"));
  CHECK(maps_of_conf(text + "map a:*\n") == "r.conf:32: map 'a:*': a server has at most 31 maps");
}

TEST_CASE("a map that does not fit the other options is told with the line that is the cause") {
  const std::string why =
      ": map 'a*': max-size is a share of maxmemory, but the server has no maxmemory";
  CHECK(maps_of_conf("map a* ttl 1\nmap a* max-size 5%\nmap b*\nmap a* ttl 2\nmaxmemory 0") ==
        "r.conf:2" + why);
  CHECK(
      maps_of_toml("[map.'a*']\nttl = 1\nmax-size = '5%'\nmax-idle = 1\n[memory]\nmaxmemory = 0") ==
      "c.toml:3" + why);
  CHECK(maps_of_conf("map a* max-size 5%\nmap a* max-size 5") == "a*(max-size 5)");
}

TEST_CASE("warnings about maps are notes") {
  auto line = parse_command_line(std::vector{"--map", "${APP}:* ttl-on write"});
  REQUIRE(line.ok());
  REQUIRE(line->notes.size() == 2);
  CHECK(line->notes[0].starts_with("--map '${APP}:*': ${NAME} is not expanded"));
  CHECK(line->notes[1] == "map '${APP}:*': ttl-on has no effect without a ttl");
}

}  // namespace
}  // namespace cobnut
