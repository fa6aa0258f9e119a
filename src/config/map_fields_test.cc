#include "config/map_fields.h"

#include <doctest/doctest.h>

#include "config/manual.h"
#include "config/reference.h"
#include "config/rewrite.h"

namespace cobnut {
namespace {

// What the field shows after it has read `text`.
std::string field_after(Bytes field, Bytes text) {
  MapDefinition map;
  if (set_map_field(map, field, text).ok()) return find_map_field(field)->text(map);
  CHECK(map == MapDefinition{});
  return "refused";
}

// A map in which only this field differs from its default. A new row may need another sample.
MapDefinition map_with(const MapField& field) {
  MapDefinition map{.name = "a*"};
  for (const Bytes sample : {"a \"b\" #c\\", "7", "write", "lfu", "no", "yes", "unix:/s", "behind",
                             "miss", "json", "database", "own-row"}) {
    if (field.read(map, sample) && field.text(map) != field.text({})) return map;
  }
  FAIL("no sample fits the field ", field.name);
  return map;
}

TEST_CASE("every field of a map reads its own text, and survives both syntaxes") {
  for (const MapField& field : map_fields()) {
    CAPTURE(field.name);
    CHECK(find_map_field(field.name) == &field);
    CHECK(find_map_field(field.alias) == (field.alias.empty() ? nullptr : &field));
    Options options;
    options.maps = {map_with(field)};
    const std::string text = field.text(options.maps[0]);
    CHECK(map_args(options.maps[0]) == std::vector{std::string(field.name), text});
    CHECK(field_after(field.name, text) == text);
    for (const char* path : {"r.conf", "c.toml"}) {
      // A rewrite fails unless its result reads as the options.
      Result<std::string> written = rewritten_config("", {path, ""}, options);
      REQUIRE(written.ok());
      Options defaults;
      defaults.maps = {{.name = "a*"}};
      CHECK(rewritten_config(*written, {path, ""}, defaults).ok());
    }
  }
}

TEST_CASE("every field of a map is in the help, the manual page, the reference and completion") {
  const std::string help = help_text_all(), manual = manual_page(), reference = reference_toml();
  const std::string completion = bash_completion();
  for (const MapField& field : map_fields()) {
    const std::string name(field.name), word = name.substr(0, name.find('-'));
    CHECK(help.find("\n    " + name + "  (default: ") != Bytes::npos);
    CHECK(manual.find("\n.B " + word, manual.find(".SH MAPS")) != Bytes::npos);
    CHECK(reference.find("\n# " + name + " = ") != Bytes::npos);
    CHECK(completion.find(name, completion.find("fields=")) != Bytes::npos);
  }
  CHECK(help_text().find("\n  --map ") != Bytes::npos);
  CHECK(completion.find("\n  --map\n") != Bytes::npos);
}

TEST_CASE("durations of a map") {
  CHECK(field_after("ttl", "300") == "5m");
  CHECK(field_after("ttl", "1500MS") == "1500ms");
  CHECK(field_after("ttl", "48h") == "2d");
  CHECK(field_after("ttl", "0") == "none");
  CHECK(field_after("ttl", "36500d") == "36500d");
  CHECK(field_after("max-idle", "30d") == "30d");
  for (const Bytes wrong : {"", "-1", "m", "1.5h", "5 m", "1w", "36501d", "9223372036854775807d"})
    CHECK(field_after("ttl", wrong) == "refused");
  for (const Bytes wrong : {"1500ms", "31d"}) CHECK(field_after("max-idle", wrong) == "refused");
}

TEST_CASE("sizes of a map") {
  CHECK(field_after("max-size", "1024") == "1024");
  CHECK(field_after("max-size", "2048MB") == "2gb");
  CHECK(field_after("max-size", "1000B") == "1000b");
  CHECK(field_after("max-size", "100%") == "100%");
  for (const Bytes none : {"0", "0%", "0mb", "NONE"})
    CHECK(field_after("max-size", none) == "none");
  for (const Bytes wrong : {"", "%", "gb", "-1", "101%", "1.5gb", "1tb", "9223372036854775808",
                            "99999999999999gb", "17179869185gb"}) {
    CAPTURE(wrong);
    CHECK(field_after("max-size", wrong) == "refused");
  }
}

TEST_CASE("the limit of a map in bytes") {
  Options options;
  options.maxmemory = 1000;
  CHECK(map_bytes_max({.max_size = {MapSize::Unit::kPercent, 40}}, options) == 400);
  CHECK(map_bytes_max({.max_size = {MapSize::Unit::kBytes, 40}}, options) == 40);
  CHECK(map_bytes_max({.max_size = {MapSize::Unit::kKeys, 40}}, options) == 0);
}

TEST_CASE("names of maps") {
  for (const Bytes name : {"*", "a:*", "db:0", "db:*", "?[a]*"}) CHECK(check_map_name(name).ok());
  for (const Bytes name : {"", "a", "*a", "a**", "db:", "db:-1", "db:01", "DB:1", "\xff*"}) {
    CAPTURE(name);
    CHECK(!check_map_name(name).ok());
  }
  CHECK(check_map_name(std::string(255, 'a') + "*").ok());
  CHECK(!check_map_name(std::string(256, 'a') + "*").ok());
}

}  // namespace
}  // namespace cobnut
