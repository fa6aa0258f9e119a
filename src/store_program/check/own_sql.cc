#include "store_program/check/own_sql.h"

#include <algorithm>
#include <cctype>
#include <vector>

#include "base/quoting.h"
#include "base/text.h"

namespace cobnut::store_program {
namespace {

bool begins_sql_name(uint8_t c) {
  return isalpha(c) || c >= 0x80 || c == '_' || c == '"' || c == '`';
}

// Names with their quotes and dots, and single other characters. A string leaves its first quote.
std::vector<Bytes> sql_tokens(Bytes sql) {
  const auto after = [&](Bytes end, size_t from) {
    const size_t at = sql.find(end, from);
    return at == Bytes::npos ? sql.size() : at + end.size();
  };
  const auto continues_name = [](uint8_t c) {
    return begins_sql_name(c) || isdigit(c) || c == '.' || c == '$';
  };
  std::vector<Bytes> tokens;
  for (size_t size = 0; !sql.empty(); sql.remove_prefix(size)) {
    if (sql.starts_with("--") || sql.starts_with("/*")) {
      size = after(sql[0] == '-' ? "\n" : "*/", 2);
    } else if (begins_sql_name(sql[0])) {
      for (size = 0; size < sql.size() && continues_name(sql[size]);)
        size =
            sql[size] == '"' || sql[size] == '`' ? after(sql.substr(size, 1), size + 1) : size + 1;
      tokens.push_back(sql.substr(0, size));
    } else {
      size = sql[0] == '\'' ? after("'", 1) : 1;
      if (!is_space(sql[0])) tokens.push_back(sql.substr(0, 1));
    }
  }
  return tokens;
}

bool is_any_keyword(Bytes token, std::initializer_list<Bytes> keywords) {
  return std::ranges::any_of(keywords, [&](Bytes each) { return equal_ignore_case(token, each); });
}

}  // namespace

void add_rights_of_statement(Bytes sql, RightsByTable& rights) {
  std::vector<Bytes> tokens = sql_tokens(sql);
  std::erase_if(tokens, [](Bytes token) { return equal_ignore_case(token, "ONLY"); });
  std::vector<bool> lists_tables = {false};  // for each open parenthesis: a table follows a comma
  std::string inserted;
  for (size_t i = 0; i + 1 < tokens.size(); i++) {
    const std::string before = i == 0 ? "" : to_upper(tokens[i - 1]), word = to_upper(tokens[i]);
    const std::string next(tokens[i + 1]);
    if (word == "(") lists_tables.push_back(false);
    if (word == ")" && lists_tables.size() > 1) lists_tables.pop_back();
    if (is_any_keyword(word, {"WHERE", "GROUP", "ORDER", "SELECT", "SET", "RETURNING"}))
      lists_tables.back() = false;
    const bool is_from = is_any_keyword(word, {"FROM", "JOIN", "USING"}) && before != "DISTINCT";
    if (is_from) lists_tables.back() = true;
    if (word == "CONFLICT" && !inserted.empty()) rights[inserted].insert("SELECT");
    if (!begins_sql_name(next[0]) || next.ends_with('.')) continue;
    if (is_from || (word == "," && lists_tables.back())) rights[next].insert("SELECT");
    if (is_from && before == "DELETE") rights[next].insert("DELETE");
    if (word == "INTO") rights[inserted = next].insert("INSERT");
    if (word == "UPDATE" && before != "FOR")
      rights[before == "DO" && !inserted.empty() ? inserted : next].insert({"SELECT", "UPDATE"});
  }
}

std::string zoned_function_in(Bytes sql) {
  std::vector<Bytes> tokens = sql_tokens(sql);
  tokens.resize(tokens.size() + 2);
  for (size_t i = 0; i + 2 < tokens.size(); i++) {
    const Bytes name = tokens[i];
    if (is_any_keyword(name, {"CURRENT_TIMESTAMP", "CURRENT_DATE", "CURRENT_TIME", "LOCALTIME",
                              "LOCALTIMESTAMP"}))
      return to_upper(name);
    if (tokens[i + 1] != "(") continue;
    if (is_any_keyword(name, {"NOW", "SYSDATE", "CURDATE", "CURTIME", "FROM_UNIXTIME"}) ||
        (equal_ignore_case(name, "UNIX_TIMESTAMP") && tokens[i + 2] != ")"))
      return to_upper(name) + "()";
  }
  return {};
}

}  // namespace cobnut::store_program
