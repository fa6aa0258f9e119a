#include "config/redis_conf.h"

#include <doctest/doctest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "base/text.h"
#include "config/config_file.h"

using namespace cobnut;

namespace {

std::string problems(Bytes text) {
  ConfigLoader loader;
  read_redis_conf(text, "r.conf", loader);
  loader.finish();
  return loader.problem_text();
}

std::string notes(Bytes text) {
  ConfigLoader loader;
  read_redis_conf(text, "r.conf", loader);
  loader.finish();
  CHECK(loader.problem_text() == "");
  return join(loader.notes, "\n");
}

// A directory of its own, removed with all that is in it.
struct Directory {
  std::string path;
  Directory() {
    char name[] = "/tmp/cobnut_conf_XXXXXX";
    path = mkdtemp(name);
  }
  ~Directory() { std::filesystem::remove_all(path); }
  void write(const std::string& name, const std::string& text) const {
    std::ofstream(path + "/" + name) << text;
  }
};

}  // namespace

TEST_CASE("a file in redis.conf's syntax") {
  ConfigLoader loader;
  const Options& options = loader.options;
  read_redis_conf(
      "# a comment\r\n"
      "  \t\n"
      "PORT 7000\r\n"
      "bind 127.0.0.1 \"::1\"\n"
      "  maxmemory\t1gb  \n"
      "requirepass \"a b\\x21\"\n"
      "timeout 1\n"
      "timeout 2\n"
      "save ''\n"
      "client-output-buffer-limit normal 1mb 0 0\n"
      "client-output-buffer-limit pubsub 1 2 3\n"
      "hash-max-ziplist-entries 99\n"
      "slave-priority 7\n"
      "replicaof 10.0.0.1 6379\n"
      "list-max-ziplist-entries 512\n"
      "loglevel DEBUG",
      "r.conf", loader);
  loader.finish();
  CHECK(loader.problem_text() == "");
  CHECK(options.port == 7000);
  CHECK(options.bind == std::vector<std::string>{"127.0.0.1", "::1"});
  CHECK(options.maxmemory == 1 << 30);
  CHECK(options.requirepass == "a b!");
  CHECK(options.timeout == 2);
  CHECK(options.output_limit_normal.hard == 1 << 20);
  CHECK(options.output_limit_pubsub.soft_seconds == 3);
  CHECK(options.output_limit_replica.soft_seconds == 60);
  CHECK(options.hash_max_listpack_entries == 99);
  CHECK(options.replica_priority == 7);
  CHECK(options.replicaof == "10.0.0.1 6379");
  CHECK(options.loglevel == LogLevel::kDebug);
  CHECK(join(loader.notes, "\n") ==
        "r.conf:15: list-max-ziplist-entries: has no effect: Redis ignores it, too: write "
        "list-max-listpack-size");
}

TEST_CASE("save without a value means no save points") {
  CHECK(problems("save 900 1\nsave\n").empty());
}

TEST_CASE("every problem is told with its line, what is written there and what is allowed") {
  CHECK(
      problems("port abc\n\nfoo 1\nmaxclient 3\ntimeout 1 2\nport\nrequirepass \"x\n"
               "databases 0\nloglevel loud\n") ==
      "r.conf:1: port abc: must be a whole number from 0 to 65535\n"
      "r.conf:3: unknown option foo; delete the line\n"
      "r.conf:4: unknown option maxclient: did you mean maxclients?\n"
      "r.conf:5: timeout 1 2: takes one value\n"
      "r.conf:6: port: needs a value: a whole number from 0 to 65535\n"
      "r.conf:7: requirepass: the quotes do not balance: put the value in \"...\", and write \\\" "
      "for a quote in it\n"
      "r.conf:8: databases 0: must be a whole number from 1 to 4096\n"
      "r.conf:9: loglevel loud: must be one of debug, verbose, notice, warning, nothing");
}

TEST_CASE("what would promise safety is refused in each line, with what to write instead") {
  CHECK(
      problems(
          "appendonly yes\nsave 900 1\nsave 300 10\nreplicaof 10.0.0.1 65536\n"
          "tls-cluster yes\ntls-port 6380\naclfile /a\nuser a on\nloadmodule x\n"
          "maxmemory-policy allkeys-lru\nprt 1\nmaxmemory-policy volatile-ttl\nmaxmemory 50%\n") ==
      "r.conf:4: replicaof 10.0.0.1 65536: is refused: Invalid master port\n"
      "r.conf:9: loadmodule: no module can be loaded; delete the line\n"
      "r.conf:11: unknown option prt: did you mean port?\n"
      "r.conf:7: aclfile /a: the configuration defines users too (r.conf:8: user a): keep them all "
      "in one place\n"
      "r.conf:6: tls-port 6380: TLS needs tls-cert-file and tls-key-file");
  CHECK(problems("appendonly yes\nsave 900 1\nsave 300 10\nappendonly no\nsave \"\"\n") == "");
}

TEST_CASE("lines that other formats write so") {
  CHECK(problems("port=7000\nport = 7000\nport: 7000\ntimeout 0 # never\nbind ::1 # here\n"
                 "requirepass=secret\nsearch.on-oom 5\n") ==
        "r.conf:1: port...: write port, a blank and the value\n"
        "r.conf:2: port = 7000: write a blank between the name and the value, and no =\n"
        "r.conf:3: port...: write port, a blank and the value\n"
        "r.conf:4: timeout 0 # never: a comment needs a line of its own\n"
        "r.conf:5: bind ::1 # here: a comment needs a line of its own\n"
        "r.conf:6: requirepass...: write requirepass, a blank and the value\n"
        "r.conf:7: unknown option search.on-oom: it belongs to a module, and no module can be "
        "loaded; "
        "delete the line");
}

TEST_CASE("a maxmemory of a few bytes is taken, and surely a mistake") {
  const std::string warning =
      " bytes, in which hardly any key has room: write 512mb for megabytes, and 75% for a share of "
      "the memory";
  CHECK(notes("maxmemory 1gb\nmaxmemory 512\n") ==
        "r.conf:2: maxmemory 512: is a limit of 512" + warning);
  CHECK(notes("maxmemory 100kb\n") == "r.conf:1: maxmemory 100kb: is a limit of 102400" + warning);
  CHECK(notes("maxmemory 512\nmaxmemory 1mb\n") == "");
  CHECK(notes("maxmemory 75%\n") == "");
  CHECK(notes("maxmemory 0\n") == "");
}

TEST_CASE("options without effect take one line for each reason, and none for a default") {
  CHECK(notes("aof-use-rdb-preamble yes\nhz 20\naof-timestamp-enabled yes\nrepl-timeout 60\n"
              "aof-use-rdb-preamble no\nactive-expire-effort 5\n") ==
        "no effect, because the AOF has files and a pace of its own: "
        "aof-use-rdb-preamble (r.conf:5), aof-timestamp-enabled (r.conf:3)\n"
        "no effect, because expiry and table growth set their own pace: hz (r.conf:2), "
        "active-expire-effort (r.conf:6)");
}

TEST_CASE("what may not do what its writer thinks is noted") {
  const std::string variable = ": ${NAME} is not expanded here: it is taken literally";
  const std::string quotes = ": typographic quotes are part of the value: type \" or ' instead";
  CHECK(notes("requirepass ${PASSWORD}\n") == "r.conf:1: requirepass (hidden)" + variable);
  CHECK(notes("requirepass \"$(cat /secret)\"\n") == "r.conf:1: requirepass (hidden)" + variable);
  CHECK(notes("requirepass \u201csecret\u201d\n") == "r.conf:1: requirepass (hidden)" + quotes);
  CHECK(notes("logfile ${LOG}\n") == "r.conf:1: logfile ${LOG}" + variable);
  CHECK(notes("requirepass pa$$w{o}rd\nproc-title-template \"{title}\"\n").find("NAME") ==
        std::string::npos);
  CHECK(notes("include /nonexistent/*.conf\n") ==
        "r.conf:1: include /nonexistent/*.conf: no file matches the pattern");
}

TEST_CASE("files as Windows and old Macs write them") {
  const auto read = [](Bytes text) {
    ConfigLoader loader;
    read_config_text(text, "r.conf", loader);
    return loader.problems.empty() ? "port " + std::to_string(loader.options.port)
                                   : loader.problem_text();
  };
  CHECK(read("\xef\xbb\xbfport 7000\r\n") == "port 7000");
  CHECK(read("\xef\xbb\xbf[network]\r\nport = 7000\r\n") == "port 7000");
  CHECK(read("port 7000\r\r\n") == "port 7000");
  CHECK(read(Bytes("\xff\xfep\0o\0r\0t\0 \0\x37\0", 14)) == "port 7");
  CHECK(read(Bytes("\xfe\xff\0p\0o\0r\0t\0 \0\x37", 14)) == "port 7");
  CHECK(read(Bytes("\xff\xfe#\0\x3c\xd8", 6)) == "r.conf: is written in UTF-16: save it as UTF-8");
  CHECK(read(Bytes("p\0o\0", 4)) ==
        "r.conf: holds zero bytes: if it is text in UTF-16, save it as UTF-8");
  CHECK(
      read("# mine\rport 7000\r") ==
      "r.conf: line 1 ends with CR alone, as on old Macs: save the file with LF or CRLF line ends");
}

TEST_CASE("values in another encoding, and files without a word, are noted") {
  CHECK(notes("syslog-ident Gr\xf6\xdf"
              "e\n") ==
        "r.conf:1: the line is not UTF-8, and neither is its value: save the file as UTF-8");
  CHECK(notes("syslog-ident \"Gr\\xf6\\xdf"
              "e\"\n") == "");
  CHECK(notes("\n") == "");
  ConfigLoader loader;
  read_config_text("", "r.conf", loader);
  CHECK(join(loader.notes, "") == "r.conf: is empty: every option has its default");
}

TEST_CASE("text of the file cannot command the terminal") {
  CHECK(problems("a\x1b[2Jb 1\n") == "r.conf:1: unknown option a\\x1b[2jb; delete the line");
  CHECK(problems("port 6379\xc2\xa0\n") ==
        "r.conf:1: port 6379\\u00a0: must be a whole number from 0 to 65535");
  CHECK(problems("port\xc2\xa0"
                 "6379\n") ==
        "r.conf:1: the line has a no-break space (U+00A0): type a plain space instead");
  CHECK(problems("\u200bport 6379\nmaxmemory\u2011policy noeviction\n") ==
        "r.conf:1: the line has a zero-width space (U+200B): delete that character\n"
        "r.conf:2: the line has a no-break hyphen (U+2011): type - instead");
  std::string many;
  for (int i = 0; i < 150; i++) many += "zzzzzzzzz 1\n";
  CHECK(problems(many).ends_with(
      "r.conf:100: unknown option zzzzzzzzz; delete the line\n... and 50 more"));
}

TEST_CASE("a password is not shown") {
  CHECK(problems("requirepass a b\n") ==
        "r.conf:1: requirepass (hidden): takes one value: put a text with blanks in quotes");
}

TEST_CASE("included files") {
  const Directory directory;
  directory.write("a.conf", "timeout 5\ninclude b*.conf\nport 7\n");
  directory.write("b1.conf", "timeout 6\nmaxclients 100\n");
  directory.write("b2.conf", "timeout 7\nport 8\n");
  directory.write("c.toml", "[network]\ntcp-backlog = 9\n");
  directory.write("loop.conf", "include loop.conf\n");
  ConfigLoader loader;
  loader.directory = directory.path;
  read_redis_conf("include a.conf\ninclude none*.conf\ninclude c.toml\n", "r.conf", loader);
  CHECK(loader.problem_text() == "");
  CHECK(loader.options.timeout == 7);
  CHECK(loader.options.port == 7);
  CHECK(loader.options.maxclients == 100);
  CHECK(loader.options.tcp_backlog == 9);
  read_redis_conf("include none.conf\ninclude loop.conf\ninclude\n", "r.conf", loader);
  REQUIRE(loader.problems.size() == 3);
  CHECK(loader.problems[0] == "r.conf:1: include none.conf: cannot read the configuration file '" +
                                  directory.path + "/none.conf': No such file or directory");
  CHECK(loader.problems[1].find("loop.conf:1: include loop.conf: files include each other") !=
        std::string::npos);
  CHECK(loader.problems[2] == "r.conf:3: include: takes one value: a file, or a pattern with *");
}
