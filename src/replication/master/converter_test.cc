#include "replication/master/converter.h"

#include <doctest/doctest.h>

#include "command_api/changes/record_content.h"
#include "rdb/format.h"
#include "rdb/writer.h"
#include "replication/testing/test_stream.h"

namespace cobnut::replication {
namespace {

using testing::for_each_command;
using testing::KeptBytes;

constexpr uint8_t kJoined = Record::kJoined;

// The arguments of each command. Payloads stand as <bytes>, hidden commands in brackets.
std::string shown(Bytes stream) {
  std::string text;
  for_each_command(stream, [&](const std::vector<std::string>& argv) {
    if (!text.empty()) text += "; ";
    for (size_t i = 0; i < argv.size(); i++) {
      const Bytes arg = argv[i];
      if (i > 0) text += ' ';
      if (arg.starts_with(Converter::kHiddenMark)) {
        text += "[" + shown(arg.substr(Converter::kHiddenMark.size())) + "]";
      } else if (argv[0] == "RESTORE" && i == 3) {
        text += "<" + std::to_string(arg.size()) + ">";
      } else {
        text += arg;
      }
    }
  });
  return text;
}

struct Conversion {
  Conversion() { testing::use_commands_of_converter(); }

  std::string records;
  KeptBytes kept;
  Converter converter{kept};

  void add(std::initializer_list<Bytes> argv, int db = 0, uint8_t flags = 0,
           uint8_t key_index = 1) {
    append_record(records, {.flags = flags,
                            .key_index = key_index,
                            .db = static_cast<uint16_t>(db),
                            .argv = {argv.begin(), argv.size()}});
  }
  void add_value(Bytes key, Bytes value, int64_t expiry_ms = -1, uint8_t flags = 0) {
    append_record(records, {.kind = Record::Kind::kValue,
                            .flags = flags,
                            .key = key,
                            .expiry_ms = expiry_ms,
                            .value = value});
  }
  std::string bytes() {
    converter.convert(std::exchange(records, {}));
    return kept.take();
  }
  std::string run() { return shown(bytes()); }
};

TEST_CASE("converter: scores that only strtod() reads are sent in decimal") {
  Conversion c;
  c.add({"zadd", "0x1", "XX", "CH", "0x10", "0x2", "1.50", "0x3", "-0X.8", "c"});
  c.add({"zincrby", "z", "0x1p2", "0x4"});
  c.add({"zremrangebyscore", "z", "(0x10", "1e999"});
  c.add({"zremrangebyscore", "z", "", " 5"});
  c.add({"ZREM", "z", "0x10"});
  CHECK(c.run() ==
        "SELECT 0; zadd 0x1 XX CH 16 0x2 1.50 0x3 -0.5 c; zincrby z 4 0x4; "
        "zremrangebyscore z (16 inf; zremrangebyscore z 0 5; ZREM z 0x10");
}

TEST_CASE("converter: words stay, and SELECT stands where the database changes") {
  Conversion to;
  to.add({"set", "k", "v"}, 3);
  to.add({"DEL", "k"}, 3, Record::kGone);
  to.add({"rpush", "l", ""}, 0);
  CHECK(to.run() == "SELECT 3; set k v; DEL k; SELECT 0; rpush l ");
  to.add({"incr", "n"});
  CHECK(to.bytes() == "*2\r\n$4\r\nincr\r\n$1\r\nn\r\n");
  to.converter.forget_database();
  to.add({"incr", "n"});
  CHECK(to.run() == "SELECT 0; incr n");
}

TEST_CASE("converter: what takes effect at once is a transaction, and one command stands bare") {
  Conversion to;
  to.add({"set", "a", "1"});
  to.add({"set", "b", "1"});
  to.add({"set", "c", "1"}, 2, kJoined);
  to.add({"set", "d", "1"}, 2, kJoined);
  to.add({"set", "e", "1"}, 2);
  CHECK(to.run() == "SELECT 0; set a 1; MULTI; set b 1; SELECT 2; set c 1; set d 1; EXEC; set e 1");
  to.add({"set", "b", "1"}, 1);
  to.add({"set", "c", "1"}, 1, kJoined);
  CHECK(to.run() == "MULTI; SELECT 1; set b 1; set c 1; EXEC");
}

TEST_CASE("converter: a rename is its command, without the records that only the log gets") {
  using enum RenameContent::Command;
  Conversion to;
  const auto add = [&](uint16_t db, const RenameContent& rename) {
    append_record(to.records,
                  {.kind = Record::Kind::kRename, .db = db, .value = content_of(rename)});
    const Bytes del[] = {"DEL", rename.from};
    append_record(to.records, {.flags = kJoined, .db = db, .is_log_only = true, .argv = del});
  };
  add(2, {kRename, 2, "a", "b"});
  add(2, {kRenamenx, 2, "b", "c"});
  add(1, {kMove, 12, "k", "k"});
  to.add({"PEXPIREAT", "k", "5"}, 12, kJoined);
  CHECK(to.run() ==
        "SELECT 2; RENAME a b; RENAMENX b c; MULTI; SELECT 1; MOVE k 12; SELECT 12; PEXPIREAT k 5; "
        "EXEC");
}

TEST_CASE("converter: commands on whole databases need no other one") {
  Conversion to;
  to.add({"FLUSHALL"}, 0, 0, 0);
  to.add({"set", "a", "1"}, 5);
  to.add({"swapdb", "0", "5"}, 0, 0, 0);
  to.add({"FUNCTION", "FLUSH"}, 0, 0, 0);
  to.add({"flushdb", "async"}, 1, 0, 0);
  CHECK(to.run() ==
        "SELECT 0; FLUSHALL; SELECT 5; set a 1; swapdb 0 5; FUNCTION FLUSH; SELECT 1; "
        "flushdb async");
  to.converter.add({"PUBLISH", "channel", "text"});
  to.converter.add_of_link({"PING"});
  CHECK(shown(to.kept.take()) == "PUBLISH channel text; PING");
  to.converter.forget_database();
  to.converter.add_of_link({"REPLCONF", "GETACK", "*"});
  to.converter.add({"PUBLISH", "channel", "text"});
  CHECK(shown(to.kept.take()) == "REPLCONF GETACK *; SELECT 0; PUBLISH channel text");
}

TEST_CASE("converter: commands that others may not know are hidden") {
  Conversion to;
  to.converter.convert({});
  for (const Bytes name : {"SPEXPIREAT", "spersist", "ZPEXPIREAT", "zpersist", "STICK"})
    to.add({name, "k", "x"});
  to.add({"bless", "set", "k", "no-evict"}, 0, 0, 2);
  CHECK(to.run() ==
        "SELECT 0; ECHO [SPEXPIREAT k x]; ECHO [spersist k x]; ECHO [ZPEXPIREAT k x]; "
        "ECHO [zpersist k x]; ECHO [STICK k x]; ECHO [bless set k no-evict]");
  to.add({"hpexpireat", "h", "5", "fields", "1", "f"});
  to.add({"HPERSIST", "h", "fields", "1", "f"}, 0, kJoined);
  const std::string records = to.records;
  CHECK(to.run() == "MULTI; ECHO [hpexpireat h 5 fields 1 f]; ECHO [HPERSIST h fields 1 f]; EXEC");
  to.converter.set_migrates(true);
  to.records = records;
  CHECK(to.run() == "MULTI; hpexpireat h 5 fields 1 f; HPERSIST h fields 1 f; EXEC");
}

TEST_CASE("converter: values are payloads with the sum that Redis computes") {
  Conversion to;
  // The value is encoded as in a DUMP payload of redis-server 7.0, without the footer.
  rdb::Writer value(rdb::LongTexts::kPlain);
  value.type(rdb::ValueType::kString);
  value.text("hello");
  to.add_value("k", value.written());
  to.add_value("k", value.written(), 1'700'000'000'000);
  std::vector<std::vector<std::string>> commands;
  for_each_command(to.bytes(), [&](const std::vector<std::string>& argv) {
    if (argv[0] == "RESTORE") commands.push_back(argv);
  });
  REQUIRE(commands.size() == 2);
  CHECK(commands[0][2] == "0");
  CHECK(commands[1][2] == "1700000000000");
  CHECK(commands[1][4] == "REPLACE");
  CHECK(commands[1][5] == "ABSTTL");
  const Bytes payload = commands[0][3];
  CHECK(payload.starts_with(value.written()));
  CHECK(payload.size() < value.written().size() + rdb::kFooterBytes + 8);
  CHECK(payload[payload.size() - rdb::kFooterBytes] == rdb::kVersionWritten);
}

// A hash whose fields a and b expire at the same time, and c never.
std::string timed_hash() {
  rdb::Writer value(rdb::LongTexts::kPlain);
  value.type(rdb::ValueType::kHashMetadata);
  value.fixed(int64_t{5000});
  value.length(3);
  for (const auto& [field, after] : {std::pair{"a", 1}, {"b", 1}, {"c", 0}}) {
    value.length(static_cast<uint64_t>(after));
    value.text(field);
    value.text("1");
  }
  return value.take();
}

std::string timed_members(bool scored) {
  rdb::Writer value(rdb::LongTexts::kPlain);
  value.type(scored ? rdb::ValueType::kZsetDeadlines : rdb::ValueType::kSetDeadlines);
  value.length(3);
  for (const auto& [member, deadline_ms] : {std::pair{"a", 7}, {"b", -1}, {"c", 6}}) {
    value.text(member);
    if (scored) value.double_binary(1);
    value.fixed(int64_t{deadline_ms});
  }
  return value.take();
}

TEST_CASE("converter: deadlines of members follow their value") {
  Conversion to;
  to.add_value("h", timed_hash());
  CHECK(to.run() ==
        "MULTI; SELECT 0; RESTORE h 0 <24> REPLACE ABSTTL; "
        "ECHO [HPEXPIREAT h 5000 FIELDS 2 a b]; EXEC");
  to.converter.set_migrates(true);
  to.add_value("h", timed_hash());
  to.add({"del", "k"}, 0, kJoined);
  CHECK(to.run() ==
        "MULTI; RESTORE h 0 <24> REPLACE ABSTTL; HPEXPIREAT h 5000 FIELDS 2 a b; "
        "del k; EXEC");
  to.add_value("s", timed_members(false));
  to.add_value("z", timed_members(true));
  CHECK(to.run() ==
        "MULTI; RESTORE s 0 <18> REPLACE ABSTTL; "
        "ECHO [SPEXPIREAT s 6 MEMBERS 1 c]; ECHO [SPEXPIREAT s 7 MEMBERS 1 a]; EXEC; "
        "MULTI; RESTORE z 0 <42> REPLACE ABSTTL; "
        "ECHO [ZPEXPIREAT z 6 MEMBERS 1 c]; ECHO [ZPEXPIREAT z 7 MEMBERS 1 a]; EXEC");
}

TEST_CASE("converter: long words are whole, and marks of the log say nothing") {
  Conversion to;
  const std::string text(300 << 10, 'x');
  append_record(to.records, {.kind = Record::Kind::kCompaction, .key_index = 0, .from = 12});
  to.add({"set", text, text});
  to.add({"set", "k", "v"});
  CHECK(to.run() == "SELECT 0; set " + text + " " + text + "; set k v");
}

}  // namespace
}  // namespace cobnut::replication
