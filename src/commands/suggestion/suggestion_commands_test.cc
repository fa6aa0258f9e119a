#include <cmath>
#include <initializer_list>
#include <string>
#include <utility>

#include "commands/testing/test_random.h"
#include "commands/testing/test_script.h"
#include "rdb/module_fields.h"
#include "types/suggestion/suggestion.h"

namespace cobnut::testing {
namespace {

TEST_CASE("suggestions: ranks and order are those of Redis's manual") {
  TestServer server;
  run_script(server, R"(
      ft.sugadd k hello-world 100 -> :1
      ft.sugadd k hello-there 90 -> :2
      ft.sugadd k help-me 80 -> :3
      ft.sugadd k hero 70 payload brave -> :4
      ft.sugget k he withscores max 2 ->
          ['hero', '40.414520263671875', 'help-me', '32.65986251831055']
      ft.sugget k he -> ['hero', 'help-me', 'hello-world', 'hello-there']
      ft.sugget k hell fuzzy -> ['hello-world', 'hello-there', 'help-me']
      ft.sugget k hr fuzzy withpayloads max 2 -> ['hero', 'brave', 'help-me', nil]
      ft.sugget k hero withpayloads withscores -> ['hero', '2147483648', 'brave']
      ft.sugget k x -> []
      ft.sugget absent he -> []
      type k -> +trietype0)");
  CHECK_EQ(server.events(), "");
  server.client.resp = 3;
  run_script(server, "ft.sugget k hero withscores -> ['hero', ,2147483648]");
}

TEST_CASE("suggestions: scores and payloads change, and the key goes with the last suggestion") {
  TestServer server;
  run_script(server, R"(
      ft.sugadd k Redux 1 incr payload p -> :1
      ft.sugadd k Redux 2 incr -> :1
      ft.sugget k re withscores withpayloads -> ['Redux', '1.5', 'p']
      ft.sugadd k Redux -4 payload q -> :1
      ft.sugget k re withscores withpayloads -> ['Redux', '-2', 'q']
      ft.sugdel k redux -> :0
      ft.sugadd k redux 0 -> :2
      ft.sugget k re -> ['redux', 'Redux']
      ft.sugdel k redux -> :1
      ft.suglen k -> :1
      ft.sugdel k Redux -> :1
      exists k -> :0
      ft.suglen k -> :0
      ft.sugdel k Redux -> :0)");
  server.run("ft.sugadd k a 1 payload p");
  server.run({"ft.sugadd", "k", "a", "1", "payload", ""});
  run_script(server, "ft.sugget k a withpayloads -> ['a', nil]");
}

TEST_CASE("suggestions: case and typos count by characters in any script") {
  TestServer server;
  for (const char* text : {"Straße", "ΟΔΟΣ ΜΑΣ", "Москва", "İzmir", "東京タワー", "\xff\x80x"})
    server.run({"ft.sugadd", "k", text, "1"});
  const std::pair<const char*, const char*> prefixes[] = {
      {"STRASS", "Straße"}, {"οδος", "ΟΔΟΣ ΜΑΣ"}, {"мОС", "Москва"},
      {"iz", "İzmir"},      {"東", "東京タワー"}, {"\xff", "\xff\x80x"}};
  for (const auto& [prefix, text] : prefixes)
    CHECK_EQ(server.run({"ft.sugget", "k", prefix}), bulks({text}));
  for (const char* typo : {"京タワ", "北京タ", "東タワ", "東x京タ"})
    CHECK_EQ(server.run({"ft.sugget", "k", typo, "fuzzy"}), bulks({"東京タワー"}));
  CHECK_EQ(server.run({"ft.sugget", "k", "мос", "withscores"}), bulks({"Москва", "0.5"}));
}

TEST_CASE("suggestions: mistakes and limits") {
  TestServer server;
  run_script(server, R"(
      ft.sugadd k a nan -> -ERR invalid score
      ft.sugadd k a 1 payload -> -ERR syntax error
      ft.sugadd k a 1 more -> -ERR unknown argument*
      exists k -> :0
      ft.sugadd k a inf -> :1
      ft.sugadd k a -inf incr -> -ERR invalid score
      ft.sugget k a max 0 -> -ERR MAX needs a positive integer
      ft.sugget k a max -> -ERR MAX needs a positive integer
      ft.sugget k a more -> -ERR unknown argument*
      ft.sugget k b fuzzy max 9223372036854775807 withscores -> ['a', 'inf']
      set text 1 -> +OK
      ft.sugadd text a 1 -> -WRONGTYPE*
      ft.sugdel text a -> -WRONGTYPE*
      ft.sugget text a -> -WRONGTYPE*
      ft.suglen text -> -WRONGTYPE*)");
  std::string longest;  // Folding makes this character three times as long.
  while (longest.size() < suggestion::kTextBytesMax) longest += "ΐ";
  CHECK_EQ(server.run({"ft.sugadd", "k", longest, "1"}), ":2");
  CHECK_EQ(server.run({"ft.sugget", "k", longest, "fuzzy"}), bulks({longest}));
  CHECK(server.run({"ft.sugadd", "k", longest + "x", "1"}).starts_with("-ERR a suggestion may"));
  for (int i = 0; i < 10'000; i++) server.run({"ft.sugadd", "k", "n" + std::to_string(i), "1"});
  CHECK_EQ(parts_of(server.run("ft.sugget k n max 99999")).size(), 10'000);
  CHECK(server.run("ft.sugget k n max 99999 fuzzy").starts_with("-ERR a reply may have at most"));
}

TEST_CASE("suggestions: RESTORE takes any order, but nothing that FT.SUGADD cannot make") {
  TestServer server;
  const auto restore = [&](uint64_t count, const Strings& texts, double score = 1) {
    rdb::Writer out;
    rdb::ModuleWriter fields(out, rdb::kSuggestionsId);
    fields.number(count);
    for (const std::string& text : texts) {
      fields.text(text);
      fields.real(score);
      fields.text("");
    }
    fields.end();
    out.finish();
    return server.run({"restore", "k", "0", out.take(), "replace"});
  };
  CHECK_EQ(restore(2, {"b", "A"}), "+OK");
  const std::string too_long(suggestion::kTextBytesMax + 1, 'x');
  for (const std::string& reply : {restore(0, {}), restore(2, {"a", "a"}), restore(1, {too_long}),
                                   restore(1, {"a"}, NAN), restore(UINT64_MAX, {"a"})})
    CHECK_EQ(reply, "-ERR Bad data format");
  CHECK_EQ(server.run({"ft.sugget", "k", ""}), bulks({"A", "b"}));
}

}  // namespace
}  // namespace cobnut::testing
