#include "types/json/path/path.h"

#include <doctest/doctest.h>

#include "types/json/testing/test_json.h"

namespace cobnut::json {
namespace {

constexpr Bytes kShelf = R"({"n":[0,1,2,3,4],"a-1:b":7,"it's":8,"max":2.0,
    "nuts":[{"name":"cob","kg":1.5},{"name":"Pecan","kg":2,"tags":[1]},{"name":"wäl\n"}]})";

// The matches with blanks between them, or the error.
std::string selected(Bytes path, Bytes text = kShelf) {
  const std::string document = packed(text);
  Work work;
  work.allow_for(document.size());
  std::string shown;
  const Matches matches = select(parse_path(path, work), Node(document.data()), work);
  if (work.failed()) return work.error();
  for (const Location* match : matches) shown += (shown.empty() ? "" : " ") + text_of(match->value);
  return shown;
}

std::string repeated(Bytes text, size_t times) {
  std::string all;
  for (size_t i = 0; i < times; i++) all += text;
  return all;
}

TEST_CASE("json path: selectors and filters") {
  constexpr std::pair<const char*, const char*> kCases[] = {
      {"$.n[-1]", "4"},
      {"n[5]", ""},
      {".n.[-6]", ""},
      {"a-1:b", "7"},
      {R"(['it\'s'])", "8"},
      {R"($ [ "\u006dax" ])", "2.0"},
      {"$.n[3, 0,0]", "3 0 0"},
      {"$.n[1:-1]", "1 2 3"},
      {"$.n[::-2]", "4 2 0"},
      {"$.n[3:-9:-2]", "3 1"},
      {"$.n[::0]", ""},
      {"$..kg", "1.5 2"},
      {"$..tags.*", "1"},
      {"$.n[?@ >= $.max && @ != 3 || !(@ > 0)]", "0 2 4"},
      {"$.nuts[?@.tags].kg", "2"},
      {"$.nuts[?@.tags == @.none].kg", "1.5"},
      {"$.nuts[?@ == $.nuts[1]].kg", "2"},
      {"$.nuts[?@.name < 'a'].kg", "2"},
      {"$.nuts[?length(@.name) == 4].name", R"("wäl\n")"},
      {"$.nuts[?count(@..*) == 4].kg", "2"},
      {"$.nuts[?value(@..[0]) == 1].kg", "2"},
      {"$.nuts[?match(@.name, '[a-z].*')].name", R"("cob")"},
      {"$.nuts[?search(@.name, 'c.')].kg", "1.5 2"},
      {"$.nuts[?(@.name =~ '(?i)^p')].kg", "2"},
      {"$.nuts[?@.name =~ '[']", ""}};
  for (const auto& each : kCases)
    CHECK_MESSAGE(selected(each.first) == each.second, std::string(each.first));
}

TEST_CASE("json path: a pattern keeps its meaning when it is translated") {
  constexpr Bytes kTexts = R"(["aa","a{2}","]-ë","x\nb"])";
  constexpr std::pair<const char*, const char*> kCases[] = {{"a{2}", R"("aa")"},
                                                            {R"(\\x{61}{2,1001}?)", R"("aa")"},
                                                            {R"(\\x61{2,1001})", R"("aa")"},
                                                            {R"(\\Qa{2})", R"("a{2}")"},
                                                            {"[[:digit:]{2000}]{3}", R"("a{2}")"},
                                                            {R"(^[]\\w-]{3}$)", R"("]-ë")"},
                                                            {"ë{1,1001}$", R"("]-ë")"},
                                                            {"(?i)B{1,20}", R"("x\nb")"},
                                                            {"q{20}|^b", ""},
                                                            {"a{3,2}", ""},
                                                            {"a{1,20})(a", ""},
                                                            {R"(a{1,20}\\)", ""}};
  for (const auto& each : kCases) {
    const std::string path = "$[?@ =~ '" + std::string(each.first) + "']";
    CHECK_MESSAGE(selected(path, kTexts) == each.second, path);
  }
}

TEST_CASE("json path: a mistake is named with its position") {
  CHECK_EQ(selected("$.n[1"),
           "ERR Error occurred on position 6 of the path, expected one of the following: an "
           "operator, ',', ']'");
  for (const char* path :
       {"", "$.", "$..", "$ ", "$[01]", "$[-0]", "$['a]", "$['\\q']", "$.\xff", "$[?1]",
        "$[?length(@)]", "$[?count(1)==1]", "$[?length(@.*)==1]", "$[?match(@,'a')==true]"})
    CHECK_MESSAGE(selected(path).starts_with("ERR Error occurred on position"), std::string(path));
}

TEST_CASE("json path: each limit is named") {
  const std::string deep = repeated("[", 120) + repeated("]", 120);
  CHECK_EQ(selected(repeated(".a", 70'000)), "ERR the path is longer than 131072 bytes");
  for (const char* opening : {"(", "@[?", "length("})
    CHECK(selected("$[?" + repeated(opening, 10'000)).ends_with("it nests deeper than 128"));
  CHECK(
      selected("$..*..*..*..*..*", deep).starts_with("ERR the path takes more than 1000000 steps"));
  CHECK_EQ(selected(repeated("$" + repeated("[0]", 100) + "[?", 9) + "@" + repeated("]", 9), deep),
           "ERR the path and its filters lead deeper than 512");
  CHECK_EQ(selected(R"($..[?@ =~ '\\p{L}{999}'])"),
           "ERR a pattern of the path takes more than 1048576 bytes");
  CHECK_EQ(selected("$..[?@ =~ '(?:){40000000}']"),
           "ERR a pattern of the path takes more than 1048576 bytes");
  CHECK_EQ(selected("$..[?@ =~ '" + repeated("a", 5000) + "']"),
           "ERR a pattern of the path is longer than 4096 bytes");
}

}  // namespace
}  // namespace cobnut::json
