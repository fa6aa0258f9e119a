#include "replication/master/translator.h"

#include <doctest/doctest.h>

#include "replication/master/converter.h"
#include "replication/testing/test_stream.h"

namespace cobnut::replication {
namespace {

// One line for each command: the offset at which it ends, and its arguments. A hidden command is
// "..".
std::vector<std::string> commands_with_ends(Bytes stream) {
  std::vector<std::string> lines;
  for (Bytes rest = stream; !rest.empty();) {
    rest.remove_prefix(rest.find_first_not_of('\n'));
    std::string argv;
    for (const std::string& arg : testing::take_command(&rest))
      argv += arg.starts_with(Converter::kHiddenMark) ? " .." : " " + arg;
    lines.push_back(std::to_string(stream.size() - rest.size()) + argv);
  }
  return lines;
}

std::string stream_of_changes(const Renames& renames) {
  testing::use_commands_of_converter();
  std::string records;
  const auto add = [&](std::initializer_list<Bytes> argv, uint8_t flags = 0) {
    append_record(records, {.flags = flags, .key_index = 1, .argv = {argv.begin(), argv.size()}});
  };
  add({"HSET", "h", "f", "*2\r\n$4\r\nECHO\r\n"});
  add({"HPEXPIREAT", "h", "5", "FIELDS", "1", "f"}, Record::kJoined);
  add({"SPERSIST", "s", "MEMBERS", "1", "m"});
  add({"hpersist", "h", "FIELDS", "1", "f"});
  testing::KeptBytes kept;
  Converter(kept, renames).convert(records);
  return kept.take();
}

// Checks that it does not matter where the stream is cut, and that each command ends at its offset.
std::string translated_commands(const Translator::Target& target, const std::string& stream) {
  std::string whole, in_bytes, text;
  Translator(target).translate(stream, whole);
  Translator translator(target);
  for (const char& byte : stream) translator.translate(Bytes(&byte, 1), in_bytes);
  CHECK(in_bytes == whole);
  const std::vector<std::string> before = commands_with_ends(stream);
  const std::vector<std::string> after = commands_with_ends(whole);
  REQUIRE(after.size() == before.size());
  for (size_t i = 0; i < after.size(); i++) {
    if (target.counts_offsets) CHECK(std::stoi(after[i]) == std::stoi(before[i]));
    text += after[i].substr(after[i].find(' ')) + ";";
  }
  if (!target.counts_offsets) CHECK(whole.find("\n\n") == std::string::npos);
  return text;
}

TEST_CASE("translator: only a replica that knows field TTLs gets their commands") {
  const std::string stream = stream_of_changes({});
  CHECK(translated_commands({.knows_field_ttls = true}, stream) ==
        " MULTI; SELECT 0; HSET h f *2\r\n$4\r\nECHO\r\n; HPEXPIREAT h 5 FIELDS 1 f; EXEC; ECHO ..;"
        " hpersist h FIELDS 1 f;");
  std::string same;
  Translator({}).translate(stream, same);
  CHECK(same == stream);
}

TEST_CASE("translator: commands get their new names, shorter or longer ones") {
  const std::string long_name(100, 'p');
  const Renames renames({{"hset", "h"}, {"echo", "say-it-again"}, {"hpersist", long_name}});
  const std::string begin =
      " MULTI; SELECT 0; h h f *2\r\n$4\r\nECHO\r\n; HPEXPIREAT h 5 FIELDS 1 f; EXEC;";
  const std::string renamed = begin + " say-it-again ..; " + long_name + " h FIELDS 1 f;";
  Translator::Target target{.knows_field_ttls = true, .renames = renames};
  CHECK(translated_commands(target, stream_of_changes(renames)) == renamed);
  // A master without these renames leaves no room for longer names.
  CHECK(translated_commands(target, stream_of_changes({})) ==
        begin + " ECHO ..; hpersist h FIELDS 1 f;");
  target.counts_offsets = false;
  CHECK(translated_commands(target, stream_of_changes({})) == renamed);
}

TEST_CASE("translator: a stream that does not begin with a command is copied") {
  const std::string stream = "\n" + stream_of_changes({}).substr(5);
  std::string out;
  Translator({.knows_field_ttls = true}).translate(stream, out);
  CHECK(out == stream);
}

}  // namespace
}  // namespace cobnut::replication
