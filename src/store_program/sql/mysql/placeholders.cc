#include "store_program/sql/mysql/placeholders.h"

#include <algorithm>
#include <cctype>

#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::store_program {
namespace {

bool is_in_mysql_word(uint8_t c) { return std::isalnum(c) || c == '_' || c == '$' || c >= 0x80; }

// A word, a comment, a text in quotes, or else one byte. REQUIRES: !sql.empty()
Bytes first_mysql_token(Bytes sql) {
  if (sql[0] == '#' ||
      (sql.starts_with("--") && sql.size() > 2 && static_cast<uint8_t>(sql[2]) <= ' ')) {
    return sql.substr(0, sql.find('\n'));
  }
  if (sql.starts_with("/*")) return sql.substr(0, std::min(sql.find("*/", 2), sql.size()) + 2);
  size_t end = 1;
  if (sql[0] == '\'' || sql[0] == '"' || sql[0] == '`') {
    while (end < sql.size() && sql[end] != sql[0]) end += sql[end] == '\\' && sql[0] != '`' ? 2 : 1;
    return sql.substr(0, end + 1);
  }
  while (is_in_mysql_word(sql[0]) && end < sql.size() && is_in_mysql_word(sql[end])) end++;
  return sql.substr(0, end);
}

}  // namespace

Placeholders replace_placeholders(Bytes sql, Bytes replacement) {
  Placeholders result;
  Bytes first_word;
  while (!sql.empty()) {
    const Bytes token = first_mysql_token(sql);
    sql.remove_prefix(token.size());
    if (first_word.empty() && is_in_mysql_word(token[0])) first_word = token;
    const size_t number = token[0] == '$' ? parse_uint(token.substr(1)).value_or(0) : 0;
    if (number > 0) result.numbers.push_back(number);
    result.sql += number > 0 ? replacement : token;
  }
  result.is_call = equal_ignore_case(first_word, "CALL");
  return result;
}

}  // namespace cobnut::store_program
