// HIGHLIGHT and SUMMARIZE, from the arguments of FT.SEARCH to its rows. COBNUT_SEED=7 runs that
// seed of the random texts.
#include "search/snippet/snippets.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "search/testing/test_index.h"
#include "search/text/stemmer.h"
#include "search/text/synonyms.h"

namespace cobnut::search {
namespace {

// An index with one document.
class OneDocument {
 public:
  OneDocument(const std::string& schema, Bytes content) : index_(schema) { set(content); }
  explicit OneDocument(const std::string& text)
      : OneDocument("SCHEMA t TEXT NOSTEM", "t `" + text + "`") {}

  void set(Bytes content) {
    index_.set("key", content);
    index_.publish();
  }

  // The values of the row with "|" between them, or the error.
  std::string ask(const std::string& line) {
    Result<SearchRequest> request = parse_search(TestIndex::argv_of(line), index_.definition,
                                                 {.dialect = 2, .synonyms = synonyms});
    if (!request) return request.error();
    Budget budget;
    const ResultRows found = find_with_snippets(*request, index_.definition, index_, budget);
    if (!budget.ok()) return budget.error();
    if (found.rows.empty()) return "no match";
    std::string text;
    for (const NamedValue& named : found.rows[0].values) text += "|" + named.value.text;
    return text.substr(text.empty() ? 0 : 1);
  }

  std::shared_ptr<const Synonyms> synonyms;

 private:
  TestIndex index_;
};

struct SnippetCase {
  std::string query, marked;  // The stored text is `marked` without its brackets.
};

void check_marks(const std::string& schema, std::initializer_list<SnippetCase> cases,
                 std::vector<Synonym> synonyms = {}) {
  OneDocument document(schema, "t x");
  document.synonyms = std::make_shared<const Synonyms>(std::move(synonyms));
  for (const SnippetCase& each : cases) {
    std::string text = each.marked;
    std::erase_if(text, [](char byte) { return byte == '[' || byte == ']'; });
    document.set("t `" + text + "`");
    CHECK_EQ(document.ask("`" + each.query + "` HIGHLIGHT TAGS [ ]"), each.marked);
  }
}

TEST_CASE("snippets: each kind of operand marks its words") {
  check_marks("SCHEMA t TEXT NOSTEM", {{"nut", "A [Nut], a [NUT] and nuts"},
                                       {"cob*", "[Cobnuts] in a [cob], not Jacob"},
                                       {"*nut", "[cobnut] nuts"},
                                       {"*bnu*", "a [cobnut] nut"},
                                       {"w'c?b*s'", "[cabs] [cobnuts] cob"},
                                       {"%hazle%", "[haze] [hale] hazelnut"},
                                       {R"("red nut")", "a [red] [nut] is [red]"},
                                       {"red ~nut -(nut shell)", "[red] [nut]"},
                                       {"red | -shell", "[red] shell"},
                                       {"-(-red)", "[red] shell"},
                                       {R"(e\-nut)", R"(an [E\-nut] e-nut)"},
                                       {"the nut", "the [nut]"},
                                       {"*", "a nut"}});
}

TEST_CASE("snippets: any script") {
  check_marks("SCHEMA t TEXT NOSTEM", {{"strasse", "[Straße] [STRAẞE] [strasse]"},
                                       {"nut", "İİİ’[nut] ȺȺȺ—[NUT]…K"},
                                       {"nut", R"(Ⱥ\-\-é’[nut])"},
                                       {"οδος", "«[ΟΔΟΣ]»"},
                                       {"dog’s", "a [dog’s] bone"},
                                       {"東京都", "私は[東京都]と京都と東京に"},
                                       {"東京*", "私は[東京]に"},
                                       {R"("東京 大学")", "[東京]、[大学]と東大"},
                                       {"w'私*に'", "[私は東京に]"},
                                       {"葛", "[葛\U000E0100]城"},
                                       {"か", "あ[か\u3099]き"},
                                       {"*กรุงเทพ*", "ไป[กรุงเทพ]วันนี้"},
                                       {"*วันน*", "ไป[วันนี้]ไป"},
                                       {"שלום", "אמר [שלום]، עולם"},
                                       {"cafe*", "[cafe\u0301] noir"},
                                       {"nut", "\xff\xe2\x82 [nut] \xc3’[nut]’\x80"}});
}

TEST_CASE("snippets: synonyms") {
  check_marks("SCHEMA t TEXT NOSTEM",
              {{"Cobnut", "[filbert], [hazel] [nut], 和[榛子]和, pecan"},
               {"straße", "[road] [STRASSE]"},
               {"pecan", "cobnut [filbert]"},
               {R"("cobnut")", "[cobnut] filbert"}},
              {{"1", "cobnut"},
               {"1", "filbert"},
               {"1", "hazel nut"},
               {"1", "榛子"},
               {"2", "filbert"},
               {"2", "pecan"},
               {"3", "road"},
               {"3", "strasse"}});
}

TEST_CASE("snippets: stems follow the field, and the language of the document") {
  if (!has_stemmer(Language::kEnglish) || !has_stemmer(*find_language("german"))) return;
  check_marks("SCHEMA t TEXT", {{"roasting", "[Roasted], [roast], «[roasts]», roaster"}});
  OneDocument hash("LANGUAGE_FIELD l SCHEMA t TEXT u TEXT NOSTEM",
                   "t `Häuser haus` u `Häuser haus` l german");
  CHECK_EQ(hash.ask("haus HIGHLIGHT TAGS [ ] LANGUAGE german"),
           "[Häuser] [haus]|Häuser [haus]|german");
  CHECK_EQ(hash.ask("haus HIGHLIGHT TAGS [ ] VERBATIM RETURN 1 t"), "Häuser [haus]");
  OneDocument json("ON JSON LANGUAGE_FIELD $.l SCHEMA $.t AS t TEXT",
                   R"({"t":"Häuser","l":"german"})");
  CHECK_EQ(json.ask("haus HIGHLIGHT LANGUAGE german RETURN 1 t"), "<b>Häuser</b>");
}

TEST_CASE("snippets: the choice of fields") {
  OneDocument hash("SCHEMA t TEXT NOSTEM u AS v TEXT NOSTEM c TAG", "t nut u nut c nut other nut");
  CHECK_EQ(hash.ask("nut HIGHLIGHT"), "<b>nut</b>|<b>nut</b>|nut|nut");
  CHECK_EQ(hash.ask("@v:nut HIGHLIGHT TAGS [ ]"), "nut|[nut]|nut|nut");
  CHECK_EQ(hash.ask("nut HIGHLIGHT FIELDS 1 v TAGS [ ] SUMMARIZE FIELDS 1 t"),
           "nut... |[nut]|nut|nut");
  CHECK_EQ(hash.ask("nut HIGHLIGHT FIELDS 1 t TAGS [ ] HIGHLIGHT TAGS ( ) RETURN 2 u t"),
           "(nut)|[nut]");
  CHECK_EQ(hash.ask("nut HIGHLIGHT FIELDS 1 w TAGS [ ] RETURN 4 v AS w t"), "[nut]|nut");
  CHECK_EQ(hash.ask("nut HIGHLIGHT RETURN 4 c AS t t"), "nut");
  CHECK_EQ(hash.ask("nut HIGHLIGHT FIELDS 1 t RETURN 1 v"), "nut");
  CHECK_EQ(hash.ask("nut HIGHLIGHT NOCONTENT"), "");
  CHECK_EQ(hash.ask("nut HIGHLIGHT FIELDS 1 other"), "Property `other` is not in schema");
  OneDocument shared("SCHEMA t TEXT NOSTEM t AS c TAG", "t nut");
  CHECK_EQ(shared.ask("nut HIGHLIGHT TAGS [ ] RETURN 2 t c"), "[nut]|nut");
}

TEST_CASE("snippets: JSON stays valid") {
  const std::string stored = R"({"t":"[\"nut\"]\n","u":["a\nnut",null,"b"],"v":null})";
  OneDocument json("ON JSON SCHEMA $.t AS t TEXT NOSTEM $.u AS u TEXT NOSTEM $.v AS v TEXT NOSTEM",
                   stored);
  CHECK_EQ(json.ask("nut HIGHLIGHT TAGS < > RETURN 1 $.t"), "[\"<nut>\"]\n");
  CHECK_EQ(json.ask(R"(nut HIGHLIGHT TAGS " \ RETURN 2 u v)"), R"(["a\n\"nut\\",null,"b"]|)");
  CHECK_EQ(json.ask("nut HIGHLIGHT TAGS < > RETURN 1 t DIALECT 3"), R"(["[\"<nut>\"]\n"])");
  CHECK_EQ(json.ask("nut HIGHLIGHT FIELDS 1 u TAGS < >"), R"(["a\n<nut>",null,"b"]|)" + stored);
}

TEST_CASE("snippets: fragments") {
  OneDocument document(
      "Long ago a red\n\tsquirrel hid one nut under an old oak, and much later "
      "it dug up the red nut, ate it, and slept well");
  const std::string marked = " HIGHLIGHT TAGS [ ] SUMMARIZE SEPARATOR / LEN ";
  CHECK_EQ(document.ask("nut" + marked + "3"), "hid one [nut] under an/the red [nut], ate it/");
  CHECK_EQ(document.ask("`nut red`" + marked + "2 FRAGS 1"), "the [red] [nut], ate/");
  CHECK_EQ(document.ask("nut" + marked + "0"), "[nut]/[nut]/");
  CHECK_EQ(document.ask("hid SUMMARIZE LEN 5"), "red squirrel hid one nut under... ");
  CHECK_EQ(document.ask("* SUMMARIZE LEN 2 FRAGS 2"), "Long ago a red squirrel");
  // Redis leaves out the words at the ends of a text.
  CHECK_EQ(OneDocument("One old nut lay here").ask("nut SUMMARIZE"), "old nut lay... ");
  CHECK_EQ(OneDocument("Nut two").ask("nut SUMMARIZE"), "Nut ... ");
  CHECK_EQ(OneDocument("今日は朝から東京に行きました").ask("東京" + marked + "2"),
           "から[東京]に行/");
  const std::string run(100, 'x'), part(59, 'x');
  CHECK_EQ(OneDocument(run + " nut " + run).ask("nut SUMMARIZE"), part + " nut " + part + "... ");
}

TEST_CASE("snippets: limits") {
  std::string many_words, many_clauses;
  for (int i = 0; i < 1000; i++) many_words += "x ";
  for (size_t i = 0; i <= SnippetOptions::kClausesMax; i++) many_clauses += " HIGHLIGHT";
  OneDocument document(many_words);
  CHECK(document.ask("x SUMMARIZE").size() < 600);
  CHECK(document.ask("x" + many_clauses).starts_with("ERR a query has at most 64"));
  for (const std::string bad : {"HIGHLIGHT TAGS a", "HIGHLIGHT FIELDS 2 t", "SUMMARIZE FRAGS 0",
                                "SUMMARIZE LEN -1", "SUMMARIZE LEN 9999999", "SUMMARIZE SEPARATOR"})
    CHECK(document.ask("x " + bad).starts_with("Bad arguments for"));
  CHECK_EQ(document.ask("x HIGHLIGHT TAGS a " + std::string(1025, 'b')),
           "Bad arguments for TAGS: It has more than 1024 bytes");
  for (const std::string option : {"NOHL", "NOOFFSETS"})
    CHECK(OneDocument(option + " SCHEMA t TEXT", "t x")
              .ask("x SUMMARIZE")
              .starts_with("ERR an index"));
}

// ---- random texts

// No snippet may be cut inside one of these, and no two of them form a longer one.
constexpr Bytes kClusters[] = {"n",
                               "u",
                               "T",
                               "nut",
                               "ß",
                               "ẞ",
                               "İ",
                               "Ⱥ",
                               "K",
                               "ς",
                               "e\u0301",
                               "A\u0308\u0323",
                               "ש\u05b8",
                               "م",
                               "क\u093f",
                               "น\u0e35\u0e49",
                               "ก",
                               "東",
                               "京",
                               "都",
                               "か\u3099",
                               "葛\U000E0100",
                               "\u1112\u1161\u11ab",
                               "👩\u200d🔬",
                               "👍🏽",
                               "\xff",
                               "\xe2\x82",
                               "\xf0",
                               " ",
                               " ",
                               " ",
                               " ",
                               " \u0301",
                               "’",
                               "。",
                               "—\u0301",
                               ",",
                               "\\-",
                               "\u00a0",
                               "\u202b"};
constexpr Bytes kRandomQueries[] = {"nut",       "nu*",      "*ut",    "*ss*", "%nut%", "w'?'",
                                    "w'*東*'",   "東",       "東京",   "京都", "か",    "葛",
                                    "*ก*",       "*น*",      "ss",     "ⱥ",    "i",     "k",
                                    "\"京 都\"", "*\u0301*", "\u3099", "*👩*"};
constexpr char kOpen = '\2', kClose = '\3', kSeparator = '\4';

struct RandomText {
  explicit RandomText(std::mt19937& random) {
    for (size_t count = 1 + random() % 120; count > 0; count--) {
      const Bytes cluster = kClusters[random() % std::size(kClusters)];
      if (text.ends_with(' ') && cluster.starts_with(' ')) continue;  // A summary would join them.
      if (cluster == "\\-") cuts.insert(text.size() + 1);
      cuts.insert((text += cluster).size());
    }
  }

  // Whether the snippet without its tags stands at `at`, with all cuts in allowed places.
  bool has_at(size_t at, Bytes snippet) const {
    bool is_open = false;
    if (!cuts.contains(at)) return false;
    for (const char byte : snippet) {
      if (byte == kOpen || byte == kClose) {
        if (std::exchange(is_open, !is_open) != (byte == kClose) || !cuts.contains(at))
          return false;
      } else if (at == text.size() || text[at++] != byte) {
        return false;
      }
    }
    return !is_open && cuts.contains(at);
  }

  bool has(Bytes snippet) const {
    return std::ranges::any_of(cuts, [&](size_t at) { return has_at(at, snippet); });
  }

  std::string text;
  std::set<size_t> cuts{0};
};

void check_random_snippets(OneDocument& document, uint32_t seed) {
  std::mt19937 random(seed);
  const RandomText stored(random);
  document.set("t `" + stored.text + "`");
  const std::string tags = {' ', kOpen, ' ', kClose};
  for (int round = 0; round < 8; round++) {
    const std::string query(kRandomQueries[random() % std::size(kRandomQueries)]);
    CAPTURE(query);
    const bool matches = document.ask("`" + query + "` NOCONTENT").empty();
    const std::string line = "`~" + query + "` HIGHLIGHT TAGS" + tags;
    const std::string whole = document.ask(line);
    const size_t marks = std::ranges::count(whole, kOpen);
    REQUIRE(stored.has_at(0, whole));
    REQUIRE_EQ(whole.size(), stored.text.size() + 2 * marks);
    REQUIRE((marks > 0 || !matches));
    if (!query.starts_with('"')) REQUIRE_EQ(marks > 0, matches);

    const size_t fragments_max = 1 + random() % 4;
    const std::string summary =
        document.ask(line + " SUMMARIZE SEPARATOR " + kSeparator + " FRAGS " +
                     std::to_string(fragments_max) + " LEN " + std::to_string(random() % 16));
    const size_t fragments = std::ranges::count(summary, kSeparator);
    REQUIRE(fragments <= fragments_max);
    REQUIRE_EQ(fragments > 0, marks > 0);
    if (fragments == 0) REQUIRE(stored.has_at(0, summary));
    for (size_t at = 0, end = 0; (end = summary.find(kSeparator, at)) != Bytes::npos;
         at = end + 1) {
      const Bytes fragment = Bytes(summary).substr(at, end - at);
      REQUIRE(fragment.find(kOpen) != Bytes::npos);
      REQUIRE(stored.has(fragment));
    }
  }
}

TEST_CASE("snippets: without its tags a snippet is the stored text, cut only between clusters") {
  constexpr uint32_t kSeeds = 400;
  const char* const one = std::getenv("COBNUT_SEED");
  const uint32_t first = one != nullptr ? std::strtoul(one, nullptr, 10) : 0;
  OneDocument document("STOPWORDS 1 n SCHEMA t TEXT NOSTEM", "t x");
  for (uint32_t seed = first; seed < first + (one != nullptr ? 1 : kSeeds); seed++) {
    CAPTURE(seed);
    check_random_snippets(document, seed);
  }
}

}  // namespace
}  // namespace cobnut::search
