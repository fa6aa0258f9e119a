#include "config/toml.h"

#include <doctest/doctest.h>

#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include "base/machine_memory.h"
#include "base/text.h"
#include "config/option_table.h"
#include "config/reference.h"

using namespace cobnut;

namespace {

bool all_default(const Options& options) {
  for (const Option& option : option_table()) {
    if (!option_is_default(options, option)) return false;
  }
  return true;
}

std::string toml_error(Bytes text) {
  ConfigLoader loader;
  read_toml(text, "c.toml", loader);
  loader.finish();
  return loader.problem_text();
}

std::string read(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

std::string conf(const std::string& name) { return COBNUT_SOURCES "/conf/" + name; }

}  // namespace

TEST_CASE("a TOML file") {
  ConfigLoader loader;
  const Options& options = loader.options;
  read_toml(R"(
[network]
bind = ["0.0.0.0", "-::1"]
port = 7000
unixsocketperm = "700"
client-output-buffer-limit = "normal 1mb 1mb 5"
[security]
protected-mode = false
[memory]
maxmemory = "1gb"
allocator = "standard"
[log]
loglevel = "debug"
)",
            "c.toml", loader);
  REQUIRE(loader.problem_text().empty());
  CHECK(options.bind == std::vector<std::string>{"0.0.0.0", "-::1"});
  CHECK(options.port == 7000);
  CHECK(options.unixsocketperm == 0700);
  CHECK(options.output_limit_normal.soft_seconds == 5);
  CHECK(!options.protected_mode);
  CHECK(options.maxmemory == 1 << 30);
  CHECK(options.allocator == Allocator::kStandard);
  CHECK(options.loglevel == LogLevel::kDebug);
  CHECK(options.timeout == 0);
  read_toml("", "c.toml", loader);
  read_toml("[memory]\nmaxmemory = 5000", "c.toml", loader);
  CHECK(loader.problem_text().empty());
  CHECK(options.maxmemory == 5000);
}

TEST_CASE("a refused value is shown with its place and with what is allowed") {
  CHECK(toml_error("[memory]\n\nmaxmemory = \"lots\"") ==
        "c.toml:3: memory.maxmemory = \"lots\": must be bytes, a number with k, kb, m, mb, g or "
        "gb, or 1% to 100%");
  CHECK(toml_error("[memory]\nmaxmemory = -5") ==
        "c.toml:2: memory.maxmemory = -5: must be bytes, a number with k, kb, m, mb, g or gb, or "
        "1% to 100%");
  CHECK(toml_error("[network]\nport = 70000") ==
        "c.toml:2: network.port = 70000: must be a whole number from 0 to 65535");
  CHECK(toml_error("[network]\nbind = [\"1.2.3\"]") ==
        "c.toml:2: network.bind = [\"1.2.3\"]: is refused: '1.2.3' is not an IPv4 or IPv6 address");
  CHECK(toml_error("[log]\nloglevel = \"loud\"") ==
        "c.toml:2: log.loglevel = \"loud\": must be one of debug, verbose, notice, warning, "
        "nothing");
}

TEST_CASE("maxmemory may be a share of the memory that there is") {
  ConfigLoader loader;
  read_toml("[memory]\nmaxmemory = \"75%\"\nmaxmemory-policy = \"allkeys-lru\"", "c.toml", loader);
  CHECK(loader.problem_text() == "");
  CHECK(loader.options.maxmemory == available_memory() / 100 * 75);
  CHECK(
      toml_error("[memory]\nmaxmemory = \"101%\"") ==
      "c.toml:2: memory.maxmemory = \"101%\": must be bytes, a number with k, kb, m, mb, g or gb, "
      "or 1% to 100%");
}

TEST_CASE("a value of the wrong type") {
  CHECK(toml_error("[network]\nport = \"7000\"") ==
        "c.toml:2: network.port = \"7000\": must be a whole number from 0 to 65535, not a string");
  CHECK(toml_error("[network]\ntimeout = 1.5") ==
        "c.toml:2: network.timeout = 1.5: must be seconds from 0 to 2147483647, not a number with "
        "a point");
  CHECK(toml_error("[security]\nprotected-mode = \"yes\"") ==
        "c.toml:2: security.protected-mode = \"yes\": must be true or false, not a string");
  CHECK(toml_error("[network]\nunixsocketperm = 700") ==
        "c.toml:2: network.unixsocketperm = 700: must be a string: octal digits from 0 to 777, "
        "not an integer");
  CHECK(toml_error("[network]\nbind = [1]") ==
        "c.toml:2: network.bind = [1]: must be an array of strings");
  CHECK(toml_error("[network]\nport = [1]") ==
        "c.toml:2: network.port = [1]: must be a whole number from 0 to 65535, not an array");
  CHECK(toml_error("[security]\nrequirepass = 123456") ==
        "c.toml:2: security.requirepass = (hidden): must be a string: text, not an integer");
  CHECK(toml_error("[network.port]\n") ==
        "c.toml:1: network.port = a table: must be a whole number from 0 to 65535, not a table");
}

TEST_CASE("unknown names") {
  CHECK(toml_error("[memory]\nmaxmemry = 1") ==
        "c.toml:2: unknown option memory.maxmemry: did you mean memory.maxmemory?");
  CHECK(toml_error("[network]\nmaxmemory = 1") ==
        "c.toml:2: unknown option network.maxmemory: did you mean memory.maxmemory?");
  CHECK(toml_error("[network]\nfrobnicate = 1") == "c.toml:2: unknown option network.frobnicate");
  CHECK(toml_error("port = 1") ==
        "c.toml:1: option port is in no table: did you mean network.port?");
  const std::string tables =
      ": there are [network] [security] [threads] [search] [keyspace] [types] [memory] [scripts] "
      "[process] [monitoring] [log] [persistence] [backups] [replication] [failover] [cluster] "
      "[tls] [redis] [map] [rename-command] [user]";
  CHECK(toml_error("[ssl]\n") == "c.toml:1: unknown table [ssl]" + tables);
  CHECK(toml_error("[[network]]\nport = 1") ==
        "c.toml:1: [[network]]: write it once, as [network]");
  CHECK(toml_error("[[cache]]\nname = 'x'") == "c.toml:1: unknown table [cache]" + tables);
}

TEST_CASE("options of a topic stand in its table or in [redis], but not in both") {
  const std::string lines[][3] = {{"tls", "tls-session-cache-size", "7"},
                                  {"cluster", "cluster-node-timeout", "7"},
                                  {"replication", "repl-timeout", "7"},
                                  {"security", "acllog-max-len", "7"}};
  for (const auto& [table, name, value] : lines) {
    for (const std::string& heading : {table, std::string("redis")}) {
      ConfigLoader loader;
      read_toml(join(std::vector{"[" + heading, "]\n" + name, "=" + value}, ""), "c.toml", loader);
      CHECK(loader.problem_text() == "");
      CHECK(option_text(loader.options, *find_option(name)) == value);
    }
  }
  CHECK(toml_error("[tls]\ntls-port = 0\n[redis]\ntls-port = 0") ==
        "c.toml:4: tls-port stands in [redis], and in [tls] in line 2: keep the one in [tls]");
  CHECK(toml_error("[cluster]\ntls-cluster = false") ==
        "c.toml:2: unknown option cluster.tls-cluster: did you mean tls.tls-cluster?");
  CHECK(toml_error("[redis]\nrequirepass = 'x'") ==
        "c.toml:2: unknown option redis.requirepass: did you mean security.requirepass?");
}

TEST_CASE("bad files") {
  CHECK(toml_error("[network]\nport = 1\nport = 2") ==
        "c.toml:3: port stands there twice: keep one of the lines");
  CHECK(toml_error("[network\n").find("c.toml:1: not TOML: ") == 0);
  // All that is wrong, in the order of the lines.
  CHECK(toml_error("[network]\nzzzzzzzzz = 1\nport = -1\nbaz = 1") ==
        "c.toml:2: unknown option network.zzzzzzzzz\n"
        "c.toml:3: network.port = -1: must be a whole number from 0 to 65535\n"
        "c.toml:4: unknown option network.baz");
}

TEST_CASE("values that are nearly TOML are told with what to write, all at once") {
  CHECK(toml_error("[memory]\nmaxmemory = 1gb # much\n[security]\nprotected-mode = yes\n"
                   "requirepass = secret\n[network]\nport 7000\ntimeout: 5\nbind = 127.0.0.1 ::1\n"
                   "tcp-backlog = x\nunixsocket = \u201c/run/s\u201d\nmaxclients =\nfoo = bar\n"
                   "port = 8000\ntcp-keepalive = -1\n") ==
        "c.toml:2: maxmemory = 1gb: write maxmemory = \"1gb\"\n"
        "c.toml:4: protected-mode = yes: write protected-mode = true\n"
        "c.toml:5: requirepass = ...: write requirepass = \"...\"\n"
        "c.toml:7: port 7000: write port = 7000\n"
        "c.toml:8: timeout 5: write timeout = 5\n"
        "c.toml:9: bind = 127.0.0.1 ::1: write bind = [\"127.0.0.1\", \"::1\"]\n"
        "c.toml:10: tcp-backlog = x: must be a whole number from 0 to 2147483647\n"
        "c.toml:11: unixsocket = \u201c/run/s\u201d: write unixsocket = \"/run/s\"\n"
        "c.toml:12: maxclients =: needs a value: a whole number from 1 to 4294967295\n"
        "c.toml:13: unknown option network.foo\n"
        "c.toml:13: foo = ...: write foo = \"...\"\n"
        "c.toml:14: port stands there twice: keep one of the lines\n"
        "c.toml:15: network.tcp-keepalive = -1: must be seconds from 0 to 32767");
  CHECK(toml_error("[network]\nport = \"7000\n").find("c.toml:2: not TOML: ") == 0);
  CHECK(toml_error("[network]\nport = 1 \xc3\xa9\n") ==
        "c.toml:2: port = 1 \xc3\xa9: must be a "
        "whole number from 0 to 65535");
  CHECK(toml_error("```toml\n[network]\nport =\xc2\xa0"
                   "7000\n```\n") ==
        "c.toml:1: ``` belongs to the text around the file: delete the line\n"
        "c.toml:3: the line has a no-break space (U+00A0): type a plain space instead\n"
        "c.toml:4: ``` belongs to the text around the file: delete the line");
  CHECK(toml_error("[log]\nsyslog-ident = \"Gr\xf6\"\n") ==
        "c.toml:2: not TOML: the line is not UTF-8: save the file as UTF-8");
  CHECK(toml_error("\xc3\xa9 = 1\n") ==
        "c.toml:1: not TOML: a letter that is not ASCII needs quotes around it");
}

TEST_CASE("a character that looks like a space, a hyphen or nothing is named") {
  const std::string space = "the line has a no-break space (U+00A0): type a plain space instead";
  for (const std::string line : {"port\u00a0=\u00a07000", "\u00a0\u00a0port = 7000", "\u00a0",
                                 "bind = [\"::1\",\u00a0\"*\"]", "[log]\u00a0# it's mine"})
    CHECK(toml_error("[network]\n" + line + "\n") == "c.toml:2: " + space);
  CHECK(
      toml_error("\u200b[memory]\nmaxmemory\u2013policy = 'noeviction'\nmaxmemory\u00a0= 1gb\n") ==
      "c.toml:1: the line has a zero-width space (U+200B): delete that character\n"
      "c.toml:2: the line has an en dash (U+2013): type - instead\n"
      "c.toml:3: maxmemory = 1gb: write maxmemory = \"1gb\"\nc.toml:3: " +
          space);
  CHECK(toml_error("# a\u00a0b\n[log]\nsyslog-ident = \"a\u00a0b\"\n").empty());
}

TEST_CASE("commands are renamed in a table of their own") {
  std::string renamed;
  ConfigLoader loader;
  loader.rename_command = [&](Bytes from, Bytes to) -> Status {
    renamed += std::string(from) + ">" + std::string(to) + " ";
    return Ok{};
  };
  read_toml("[rename-command]\nFLUSHALL = \"\"\nconfig = \"b840\"\nget = 1\n", "c.toml", loader);
  CHECK(renamed == "FLUSHALL> config>b840 ");
  CHECK(loader.problem_text() ==
        "c.toml:4: rename-command.get: must be a string: the new name, or \"\" for none");
}

TEST_CASE("the shipped files") {
  // Stale? Run `make docs` and commit the result.
  CHECK(read(conf("reference.toml")) == reference_toml());
  ConfigLoader loader;
  loader.options.timeout = 1;
  loader.options.stored["hz"] = "11";
  read_toml(read(conf("reference.toml")), "reference.toml", loader);
  CHECK(all_default(loader.options));  // every option is in it, with its default
  CHECK(!loader.options.is_written("save"));
  loader.finish();
  REQUIRE_MESSAGE(loader.problems.empty(), loader.problem_text());
  read_toml(read(conf("cobnut.toml")), "cobnut.toml", loader);
  REQUIRE_MESSAGE(loader.problems.empty(), loader.problem_text());
}
