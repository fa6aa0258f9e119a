#include "config/flags.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <string>
#include <vector>

#include "base/text.h"
#include "config/option_table.h"
#include "config/reference.h"

using namespace cobnut;

namespace {

using Action = CommandLine::Action;

Result<CommandLine> parse(const std::vector<const char*>& argv) { return parse_command_line(argv); }

std::string flag_error(const std::vector<const char*>& argv) {
  const auto line = parse(argv);
  return line ? "" : line.error();
}

struct TemporaryFile {
  std::string path;
  TemporaryFile(const std::string& name, const std::string& text)
      : path(std::string(P_tmpdir) + "/cobnut_" + std::to_string(getpid()) + "_" + name) {
    std::ofstream(path) << text;
  }
  ~TemporaryFile() { remove(path.c_str()); }
};

}  // namespace

TEST_CASE("flags") {
  auto line = parse({"--port", "7000", "--bind", "127.0.0.1", "::1", "--maxmemory=1gb",
                     "--client-output-buffer-limit", "normal", "1mb", "0", "0", "--requirepass="});
  REQUIRE(line.ok());
  CHECK(line->action == Action::kRun);
  CHECK(line->options.port == 7000);
  CHECK(line->options.bind == std::vector<std::string>{"127.0.0.1", "::1"});
  CHECK(line->options.maxmemory == 1 << 30);
  CHECK(line->options.output_limit_normal.hard == 1 << 20);
  CHECK(line->options.requirepass.empty());
  CHECK(line->source.path.empty());
  CHECK(parse({})->options.port == 6379);
  CHECK(parse({"--port", "1", "--PORT", "2"})->options.port == 2);
  CHECK(parse({"--requirepass=--x"})->options.requirepass == "--x");
  CHECK(parse({"--requirepass", ""})->options.requirepass.empty());
  CHECK(parse({"--port", "0", "--unixsocket", "/tmp/s"}).ok());
}

TEST_CASE("flags as redis-server 7.0.15 sorts its words") {
  const auto save = [](const std::vector<const char*>& argv) {
    auto line = parse(argv);
    return line ? "ok" : line.error();
  };
  CHECK(parse({"--requirepass", "--x", "--timeout", "5"})->options.requirepass == "--x");
  CHECK(parse({"--timeout 5", "--requirepass 'a b'"})->options.requirepass == "a b");
  CHECK(parse({"--timeout 5", "--requirepass 'a b'"})->options.timeout == 5);
  CHECK(parse({"--shutdown-on-sigint", "nosave", "force", "--shutdown-on-sigterm", "now force"})
            ->options.shutdown_on_sigint == "nosave force");
  CHECK(save({"--save", "--timeout", "5"}) == "ok");
  CHECK(save({"--timeout", "5", "--save"}) == "ok");
  CHECK(save({"--save", "900", "1", "--save", ""}) == "ok");
  CHECK(parse({"--save", "900", "1", "--save", "300", "10"})->options.save == "900 1 300 10");
  CHECK(parse({"--save", "900", "1", "--save", "", "--save", "5", "2"})->options.save == "5 2");
  const TemporaryFile file("w.conf", "timeout 3\nsave 900 1\n");
  CHECK(save({file.path.c_str(), "--save", ""}) == "ok");
  CHECK(parse({file.path.c_str(), "loglevel", "debug", "--save", ""})->options.loglevel ==
        LogLevel::kDebug);
}

TEST_CASE("a redis.conf without a save line has Redis's save points") {
  const std::string redis = "3600 1 300 100 60 10000";
  const TemporaryFile stock("stock.conf", "timeout 3\n# save 3600 1 300 100 60 10000\n");
  const char* const path = stock.path.c_str();
  auto line = parse({path});
  REQUIRE(line.ok());
  CHECK(line->options.save == redis);
  CHECK(line->notes.empty());
  CHECK(parse({path, "--appendonly", "yes"})->options.save == redis);
  CHECK(parse({path, "--save", ""})->options.save == "");
  CHECK(parse({path, "--save", "900", "1"})->options.save == "900 1");

  const TemporaryFile none("none.conf", "save \"\"\n"),
      some("some.conf", "save 900 1\nsave 300 10\n");
  const TemporaryFile includes("includes.conf", "include " + some.path + "\nsave 60 5\n");
  const TemporaryFile includes_stock("includes_stock.conf", "include " + stock.path + "\n");
  CHECK(parse({none.path.c_str()})->options.save == "");
  CHECK(parse({some.path.c_str()})->options.save == "900 1 300 10");
  CHECK(parse({includes.path.c_str()})->options.save == "900 1 300 10 60 5");
  CHECK(parse({includes_stock.path.c_str()})->options.save == redis);

  const TemporaryFile toml("stock.toml", "[network]\ntimeout = 3\n");
  CHECK(parse({toml.path.c_str(), "--appendonly", "yes"})->options.save == "");
}

TEST_CASE("bad flags") {
  CHECK(flag_error({"--port", "abc"}) == "--port abc: must be a whole number from 0 to 65535");
  CHECK(flag_error({"--port"}) == "--port: needs a value: a whole number from 0 to 65535");
  CHECK(flag_error({"--port", "1", "2"}) == "--port 1 2: takes one value");
  CHECK(flag_error({"--protected-mode", "maybe"}) == "--protected-mode maybe: must be yes or no");
  CHECK(flag_error({"--prot", "1"}) == "unknown option --prot: did you mean --port?");
  CHECK(flag_error({"--frobnicate", "1"}) == "unknown option --frobnicate; --help all lists them");
  CHECK(flag_error({"--maxmemory", "0%"}) ==
        "--maxmemory 0%: must be bytes, a number with k, kb, m, mb, g or gb, or 1% to 100%");
  CHECK(flag_error({"--port", "0"}) ==
        "--port 0: there is no unixsocket either: nobody could connect");
  CHECK(flag_error({"a.toml", "b.toml"}) ==
        "'b.toml': there is a configuration file already, a.toml\n"
        "cannot read the configuration file 'a.toml': No such file or directory");
  CHECK(flag_error({"--port", "x", "--foo", "1", "--databases", "0"}) ==
        "--port x: must be a whole number from 0 to 65535\n"
        "unknown option --foo; --help all lists them\n"
        "--databases 0: must be a whole number from 1 to 4096");
  CHECK(flag_error({"/nonexistent/x.toml"}) ==
        "cannot read the configuration file '/nonexistent/x.toml': No such file or directory");
  CHECK(flag_error({"/"}) == "cannot read the configuration file '/': Is a directory");
  CHECK(flag_error({"--dir", "/nonexistent"}) == "--dir /nonexistent: No such file or directory");
  CHECK(flag_error({"--dir", "/dev/null"}) == "--dir /dev/null: is not a directory");
  CHECK(flag_error({"--rename-command", "KEYS"}) ==
        "--rename-command: takes two values: a command and its new name, or \"\"");
  CHECK(flag_error({"--test-memory", "100"}) ==
        "--test-memory: there is no memory test; memtest86+ and memtester are made for it");
  CHECK(flag_error({"--loadmodule", "x.so"}) ==
        "--loadmodule: no module can be loaded; leave it out");
  CHECK(flag_error({"--cluster-enabled", "yes", "--port", "55536"}) ==
        "--port 55536: the cluster bus needs this port + 10000: lower it, or set cluster-port");
  CHECK(flag_error({"--cluster-enabled", "yes", "--replicaof", "10.0.0.1", "1"}) ==
        "--replicaof 10.0.0.1 1: a node of a cluster gets its master by CLUSTER REPLICATE");
  CHECK(flag_error({"--replicaof", "10.0.0.1", "x"}) ==
        "--replicaof 10.0.0.1 x: is refused: Invalid master port");
  CHECK(flag_error({"--port 'x"}) == "--port 'x: the quotes do not balance");
  CHECK(flag_error({"--requirepass", "my", "secret"}) ==
        "--requirepass (hidden): takes one value: put a text with blanks in quotes");
  CHECK(flag_error({"-x"}).find("'-x'") == 0);
  CHECK(flag_error({""}) != "");
}

TEST_CASE("actions") {
  CHECK(parse({"--help"})->action == Action::kHelp);
  CHECK(parse({"--nope", "1", "-h"})->action == Action::kHelp);
  CHECK(parse({"--help", "all"})->action == Action::kHelpAll);
  CHECK(parse({"-h", "all"})->action == Action::kHelpAll);
  CHECK(parse({"--check-config", "--help"})->action == Action::kHelp);
  CHECK(parse({"-v"})->action == Action::kVersion);
  CHECK(parse({"--version"})->action == Action::kVersion);
  CHECK(parse({"--check-config"})->action == Action::kCheckConfig);
  CHECK(parse({"--check-config", "--port", "1"})->options.port == 1);
  CHECK(flag_error({"--check-config", "--port", "x"}) != "");
  CHECK(parse({"--print-reference-config"})->action == Action::kPrintReferenceConfig);
  CHECK(parse({"--print-command-table"})->action == Action::kPrintCommandTable);
}

TEST_CASE("flags go before the file, the file before the defaults") {
  const TemporaryFile file("c.toml", "[network]\nport = 7000\ntimeout = 30\n");
  const std::vector<std::vector<const char*>> lines = {
      {file.path.c_str(), "--port", "8000"},
      {"--port=8000", file.path.c_str()},
      {"--port", "8000", "--check-config", file.path.c_str()},
  };
  for (const auto& argv : lines) {
    auto line = parse(argv);
    REQUIRE(line.ok());
    CHECK(line->options.port == 8000);
    CHECK(line->options.timeout == 30);
    CHECK(line->options.maxclients == 10000);
    CHECK(line->source.path == file.path);
  }
  CHECK(parse({file.path.c_str()})->options.port == 7000);
  const TemporaryFile bad("b.toml", "[network]\nport = 'x'\n");
  CHECK(flag_error({bad.path.c_str()}).find(bad.path + ":2: network.port") == 0);
}

TEST_CASE("a trial cluster keeps its own flags, and hands the others to its nodes") {
  auto line = parse({"--try-cluster", "3"});
  CHECK(line->action == Action::kTryCluster);
  CHECK(line->trial.nodes() == 3);
  CHECK(line->trial.first_port == 7001);
  line = parse({"--replicas=2", "--try-cluster", "4", "--port", "8001", "--maxmemory=1gb", "--dir",
                "/nonexistent"});
  CHECK(line->trial.nodes() == 12);
  CHECK(line->trial.first_port == 8001);
  CHECK(line->trial.dir == "/nonexistent");
  CHECK(line->trial.node_args == std::vector<std::string>{"--maxmemory", "1gb"});
  CHECK(parse({"--try-cluster", "3", "--help"})->action == Action::kHelp);
}

TEST_CASE("a trial cluster that cannot work is refused") {
  CHECK(flag_error({"--try-cluster"}) == "--try-cluster: must be a whole number from 1 to 100");
  CHECK(flag_error({"--replicas", "1"}) == "--replicas needs --try-cluster");
  CHECK(flag_error({"--try-cluster", "60", "--replicas", "1"}) ==
        "--try-cluster starts at most 100 nodes, and these would be 120");
  CHECK(flag_error({"--try-cluster", "3", "--port", "60000"}) ==
        "--port 60000: must be a whole number from 1 to 55435");
  CHECK(flag_error({"--try-cluster", "3", "--http-port", "7004"}).empty());
  CHECK(flag_error({"--try-cluster", "3", "--http-port", "6999"}).ends_with("client or bus ports"));
  CHECK(flag_error({"--try-cluster", "3", "--http-port", "17003"}).ends_with("or bus ports"));
  CHECK(flag_error({"--try-cluster", "3", "--http-port", "65534"}).ends_with("port is 65535"));
  CHECK(flag_error({"--try-cluster", "3", "--bind", "*"}) ==
        "--bind cannot be used with --try-cluster");
  CHECK(flag_error({"a.toml", "--try-cluster", "3"}) ==
        "--try-cluster takes flags, and no configuration file");
  CHECK(flag_error({"--try-cluster", "3", "--prot", "1"}) ==
        "unknown option --prot: did you mean --port?");
}

TEST_CASE("a trial of a failover group has three members, and refuses flags that it sets itself") {
  auto line = parse({"--try-failover", "--port", "8001", "--backup-count", "2"});
  CHECK(line->action == Action::kTryCluster);
  CHECK(line->trial.failover_peers == "127.0.0.1:8001 127.0.0.1:8002 127.0.0.1:8003");
  CHECK(line->trial.node_args == std::vector<std::string>{"--backup-count", "2"});
  CHECK(parse({"--try-failover", "--check-config"})->action == Action::kCheckConfig);
  CHECK(flag_error({"--try-failover=3"}) == "--try-failover takes no value");
  CHECK(flag_error({"--try-failover", "--replicas", "1"}) ==
        "--replicas cannot be used with --try-failover");
  CHECK(flag_error({"--try-cluster", "3", "--try-failover"}) ==
        "--try-cluster cannot be used with --try-failover");
  CHECK(flag_error({"--try-failover", "--master-port", "1"}) ==
        "--master-port cannot be used with --try-failover");
  CHECK(flag_error({"--try-failover", "--http-port", "7009"}).ends_with("client or bus ports"));
  CHECK(flag_error({"--try-failover", "--http-port", "7010"}).empty());
}

TEST_CASE("help begins with an example and fits a screen") {
  const std::string help = help_text();
  CHECK(help.find("\n  cobnut --port 7000 --maxmemory 1gb ") < 200);
  CHECK(std::ranges::count(help, '\n') <= 40);
  for (const char* line : {"\n  --requirepass ", "\n  --maxmemory ", "\n  --appendonly ",
                           "\n  --save ", "\n  --help "})
    CHECK(help.find(line) != Bytes::npos);
}

TEST_CASE(
    "commands are renamed in the order of reading, and what cannot be is told with the rest") {
  std::string renamed;
  const RenameCommand rename = [&](Bytes from, Bytes to) -> Status {
    if (from == "nope") return Error{"there is no such command"};
    renamed += std::string(from) + ">" + std::string(to) + " ";
    return Ok{};
  };
  const TemporaryFile file("n.conf",
                           "rename-command KEYS \"\"\nRename-Command nope x\nport x\n"
                           "rename-command GET\nrename-command SET put\n");
  const char* argv[] = {file.path.c_str(), "--rename-command", "DEL", "rm"};
  const auto line = parse_command_line(argv, rename);
  REQUIRE(!line.ok());
  CHECK(line.error() ==
        file.path + ":2: rename-command nope: there is no such command\n" + file.path +
            ":3: port x: must be a whole number from 0 to 65535\n" + file.path +
            ":4: rename-command: takes two values: a command and its new name, or \"\"");
  CHECK(renamed == "KEYS> SET>put DEL>rm ");
}

TEST_CASE("help all names every option") {
  const std::string help = help_text_all();
  for (const Option& option : option_table()) {
    const bool named = help.find("--" + std::string(option.name) + "  ") != Bytes::npos;
    CHECK(named == !option.hidden);
    if (named) CHECK(help.find(std::string(option.doc.substr(0, 25))) != Bytes::npos);
  }
}

TEST_CASE("only a cluster has backups") {
  CHECK(flag_error({"--backup-count", "1"}).ends_with("or failover-peers"));
  CHECK(flag_error({"--async-backup-count", "1"}).ends_with("or failover-peers"));
  CHECK(flag_error({"--backup-count", "1", "--cluster-enabled", "yes"}).empty());
  CHECK(flag_error({"--backup-count", "1", "--try-cluster", "3"}).empty());
}
