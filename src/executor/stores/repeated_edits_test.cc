#include "executor/stores/repeated_edits.h"

#include <doctest/doctest.h>

#include <string>

namespace cobnut {

TEST_CASE("O29: an edit of a document is repeated on another document, unless they conflict") {
  using enum RowChange::Basis::Edit;
  struct Case {
    RowChange::Basis::Edit edit;
    const char *basis, *result, *value, *repeated;
  };
  const Case cases[] = {
      {kUnknown, R"({"a":1,"b":1})", R"({"a":2,"b":1})", R"({"b":3,"a":1})", R"({"b":3,"a":2})"},
      {kUnknown, R"({"a":1})", R"({"a":1,"b":[]})", R"({"c":{}})", R"({"c":{},"b":[]})"},
      {kUnknown, R"({"a":1})", R"({"a":2})", R"({"a":3})", "conflict"},
      {kAssigns, R"({"a":1})", R"({"a":2})", R"({"a":3})", R"({"a":2})"},
      {kAssigns, R"({"a":1})", R"({})", R"({"a":3,"b":1})", R"({"b":1})"},
      {kAssigns, R"({"a":{"b":1}})", R"({"a":{"b":2}})", R"({})", "conflict"},
      {kAssigns, R"([{"a":1},2])", R"([{"a":5},2])", R"([{"a":1},3])", R"([{"a":5},3])"},
      {kAssigns, "[1,2]", "[5,2]", "[1,2,3]", "[5,2,3]"},
      {kAssigns, "[1,2]", "[5,2]", "[0,1,2]", "conflict"},
      {kAdds, R"({"a":1.5})", R"({"a":2.5})", R"({"a":10})", R"({"a":11})"},
      {kAdds, R"({"a":1})", R"({"a":2})", R"({"a":"x"})", "conflict"},
      {kAppends, "[1]", "[1,2]", "[1,2]", "[1,2,2]"},
      {kAppends, R"(["a"])", R"(["a\""])", R"(["\n"])", R"(["\n\""])"},
      {kAssigns, R"({"a":1})", R"({"a":2.50})", R"({"a":1,"b":1e2})", R"({"a":2.50,"b":1e2})"},
      {kAssigns, "1", "2", "no document", "conflict"}};
  for (const Case& each : cases) {
    INFO(std::string(each.result), " on ", std::string(each.value));
    const RowChange::Basis basis{.old = each.basis, .edit = each.edit};
    CHECK(repeat_document_edit(basis, each.result, each.value).value_or("conflict") ==
          each.repeated);
  }
}

}  // namespace cobnut
