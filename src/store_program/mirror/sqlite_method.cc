// SQLite's stream reports each commit. So only a view that changes without one must be compared.
#include <cctype>
#include <map>

#include "store_program/mirror/mirror_queries.h"

namespace cobnut::store_program {
namespace {

constexpr char kSqliteViewsSql[] = "SELECT name, sql FROM sqlite_master WHERE type = 'view'";

// A word, a text in quotes without them, or any other character. It is in lower case.
struct SqlToken {
  std::string text;
  bool is_quoted = false;

  bool is(Bytes bare) const { return !is_quoted && text == bare; }
};

// Removes a text in quotes from the start of `sql`. Two quotes inside it stand for one.
std::string take_quoted_text(Bytes& sql) {
  const char quote = sql[0] == '[' ? ']' : sql[0];
  std::string text;
  size_t at = 1;
  for (; at < sql.size(); at++) {
    if (sql[at] == quote && (++at == sql.size() || sql[at] != quote)) break;
    text += sql[at];
  }
  sql.remove_prefix(at);
  return text;
}

std::vector<SqlToken> tokens_of_view(Bytes sql) {
  const auto is_letter = [](uint8_t c) { return isalnum(c) || c == '_' || c == '$' || c >= 0x80; };
  std::vector<SqlToken> tokens;
  while (!sql.empty()) {
    if (sql.starts_with("--") || sql.starts_with("/*")) {
      const Bytes closing = sql[0] == '-' ? "\n" : "*/";
      const size_t end = sql.find(closing, 2);
      sql.remove_prefix(end == Bytes::npos ? sql.size() : end + closing.size());
    } else if (sql.find_first_of("'\"`[") == 0) {
      tokens.push_back({to_lower(take_quoted_text(sql)), true});
    } else {
      const size_t size =
          std::max<size_t>(std::ranges::find_if_not(sql, is_letter) - sql.begin(), 1);
      if (!isspace(static_cast<uint8_t>(sql[0]))) tokens.push_back({to_lower(sql.substr(0, size))});
      sql.remove_prefix(size);
    }
  }
  return tokens;
}

// REQUIRES: the tokens begin after the opening parenthesis of a call.
size_t count_arguments(std::span<const SqlToken> tokens) {
  if (tokens.empty() || tokens[0].is(")")) return 0;
  size_t count = 1;
  for (size_t i = 0, depth = 1; i < tokens.size() && depth > 0; i++) {
    depth = depth + tokens[i].is("(") - tokens[i].is(")");
    count += depth == 1 && tokens[i].is(",");
  }
  return count;
}

// Names the clock or the random value with which the tokens begin. It is empty if there is none.
std::string unsteady_value_at(std::span<const SqlToken> tokens) {
  const std::string& word = tokens[0].text;
  if (tokens[0].is_quoted && (word == "now" || word.starts_with("subsec"))) return in_quotes(word);
  for (const Bytes keyword : {"current_date", "current_time", "current_timestamp"}) {
    if (tokens[0].is(keyword)) return to_upper(word);
  }
  if (tokens.size() < 2 || !tokens[1].is("(")) return "";
  // A function of time that gets no time takes the present one.
  const size_t arguments = count_arguments(tokens.subspan(2));
  bool is_unsteady =
      word == "random" || word == "randomblob" || (word == "strftime" && arguments == 1);
  for (const Bytes name : {"date", "time", "datetime", "julianday", "unixepoch"})
    is_unsteady |= word == name && arguments == 0;
  return is_unsteady ? word + "()" : "";
}

}  // namespace

// Any token that spells the name of a view counts as a use of it.
MirrorMethod method_of_sqlite(const Settings& settings, CatalogReader& reader) {
  std::map<std::string, Cells> unseen;
  for (const Cells& view : reader.rows_of(kSqliteViewsSql))
    unseen[to_lower(view[0].value_or(""))] = view;
  for (std::vector names = {to_lower(settings.table.back())}; !names.empty();) {
    const auto view = unseen.extract(names.back());
    names.pop_back();
    if (!view) continue;
    const std::vector<SqlToken> tokens = tokens_of_view(view.mapped()[1].value_or(""));
    for (size_t i = 0; i < tokens.size(); i++) {
      const std::string value = unsteady_value_at(std::span(tokens).subspan(i));
      if (!value.empty())
        return {MirrorMethod::kCompare, "the view " + *view.mapped()[0] + " uses " + value};
      names.push_back(tokens[i].text);
    }
  }
  return {};
}

}  // namespace cobnut::store_program
