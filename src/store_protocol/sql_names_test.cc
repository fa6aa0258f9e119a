#include "store_protocol/sql_names.h"

#include <doctest/doctest.h>

using namespace cobnut;

namespace {

// Each name is in <>. Slashes separate key, value, fields and expiry.
std::string shown_columns(Bytes text) {
  Result<ColumnNames> names = parse_column_names(text);
  if (!names) return names.error();
  const auto show = [](const std::vector<std::string>& list) {
    std::string shown;
    for (const std::string& name : list) shown += name.empty() ? "" : "<" + name + ">";
    return shown;
  };
  return show(names->key) + "/" + show({names->value}) + "/" + show(names->fields) + "/" +
         show({names->expiry});
}

}  // namespace

TEST_CASE("columns are names, lists and a star") {
  const std::pair<Bytes, std::string> cases[] = {
      {"id,body", "<id>/<body>//"},
      {" id , * , ends ", "<id>///<ends>"},
      {"(tenant, id), (name, price), ends", "<tenant><id>//<name><price>/<ends>"},
      {"( id ),(name)", "<id>//<name>/"},
      {"(a,b),*", "<a><b>///"},
      {"(a,b), count(*)", "<a><b>/<count(*)>//"},
      {R"-(("a,)", "b""c"), "(d)", "*")-", R"(<a,)><b"c>/<(d)>//<*>)"},
      {"my id, (net) price", "<my id>/<(net) price>//"},
  };
  for (const auto& [text, shown] : cases) CHECK(shown_columns(text) == shown);
  CHECK(parse_column_names("(a, b)")->has_only_key);
  CHECK(!parse_column_names("a, *")->has_only_key);
}

TEST_CASE("malformed columns are refused") {
  for (const std::string text :
       {"", "*", "*,a", "a,", "a,b,*", "a,b,c,d", "(),a", "a,()", "(a,),b", "a,(*)", "a,b,(c)",
        "(a,b),(c,d", "a,\"b", "a,\"b\"c", "(a,b),c,*"}) {
    CAPTURE(text);
    CHECK(shown_columns(text) == std::string(kColumnNamesAllowed));
  }
  for (const Bytes text : {"a,a", "a,*,a", "(a,a),b", "(a,b),(c,\"a\")"}) {
    CHECK(shown_columns(text) == "columns names one column twice");
  }
  CHECK(parse_column_names("(a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p),*").ok());
  CHECK(!parse_column_names("(a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q),*").ok());
}

TEST_CASE("all short columns without a list mean what their names say") {
  constexpr Bytes kLetters = "a,\"().* ";
  constexpr size_t kTexts = 299'593;  // all of up to six letters
  for (size_t number = 0; number < kTexts; number++) {
    std::string text = "key,";
    for (size_t rest = number; rest > 0; rest = (rest - 1) / kLetters.size())
      text += kLetters[(rest - 1) % kLetters.size()];
    const bool may_have_list = text.find(')', text.find('(')) != Bytes::npos;
    auto names = split_names(text, ',').value_or(std::vector<std::string>());
    const bool is_valid =
        names.size() == 2 || (names.size() == 3 && !names[2].empty() && names[1] != names[2]);
    names.resize(3);
    Result<ColumnNames> got = parse_column_names(text);
    const bool agrees =
        got ? is_valid && got->value == names[1] && got->expiry == names[2] : !is_valid;
    if (!may_have_list && !agrees) FAIL(text);
  }
}

TEST_CASE("items end at commas outside of quotes and lists") {
  CHECK((split_items(R"( a.(b, c) , "d,e".f,g(h,i)") ==
         std::vector<Bytes>{"a.(b, c)", R"("d,e".f)", "g(h", "i"}));
  CHECK((split_names(R"(app."a.b")", '.') == std::vector<std::string>{"app", "a.b"}));
  CHECK(!parse_name_list("a, b"));
}
