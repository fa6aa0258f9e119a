#include "search/snippet/snippets.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "search/run/prepared_query.h"
#include "search/snippet/fragments.h"
#include "search/snippet/marker.h"
#include "search/text/characters.h"
#include "types/json/pack.h"
#include "types/json/print.h"

namespace cobnut::search {
namespace {

// A document's language is loaded under this name, and leaves the row again.
constexpr Bytes kLanguageColumn = "\xff__language";
constexpr size_t kSnippetBytesPerStep = 8;

// What happens to the values that rows have under one name.
struct SnippetColumn {
  std::vector<FieldNumber> fields = {};  // the TEXT fields that index these values
  const Highlight* highlight = nullptr;
  const Summary* summary = nullptr;
  bool is_json = false;      // the value is the text of a JSON array
  bool wants_first = false;  // the client has asked only for the first element of that array
};

// Finds the columns that get snippets, and makes the selection load what these need.
class SnippetPlan {
 public:
  SnippetPlan(const SearchRequest& request, const Definition& definition, Budget& budget)
      : selection(request.selection),
        options_(request.snippets),
        definition_(definition),
        budget_(budget) {
    if (definition.no_offsets || definition.no_highlight)
      budget.fail("ERR an index with NOHL or NOOFFSETS has no HIGHLIGHT or SUMMARIZE");
    for (const Highlight& highlight : options_.highlights) check_names(highlight.fields);
    for (const Summary& summary : options_.summaries) check_names(summary.fields);
    for (LoadItem& load : selection.loads) add_load(load);
    if (selection.load_all) add_all_fields();
    if (!columns.empty() && !definition.language_field.empty()) load_language();
  }

  Selection selection;
  std::map<std::string, SnippetColumn, std::less<>> columns;

 private:
  void check_names(std::span<const std::string> names) {
    const std::vector<Field>& fields = definition_.fields;
    for (const std::string& name : names) {
      if (!budget_.step(2 * fields.size() + selection.loads.size())) return;
      if (definition_.find(name) == nullptr &&
          std::ranges::count(fields, name, &Field::identifier) == 0 &&
          std::ranges::count(selection.loads, name, &LoadItem::name) == 0)
        budget_.fail("Property `" + shown(name) + "` is not in schema");
    }
  }

  // The last clause that names the column, or else the last that names no field.
  template <typename Clause>
  const Clause* clause_for(const std::vector<Clause>& clauses, Bytes name,
                           std::span<const FieldNumber> fields) const {
    const auto means_column = [&](Bytes given) {
      const auto is_given = [&](FieldNumber number) {
        const Field& field = definition_.fields[number];
        return given == field.name || given == field.identifier;
      };
      return budget_.step(fields.size()) &&
             (given == name || std::ranges::any_of(fields, is_given));
    };
    const Clause *named = nullptr, *general = nullptr;
    for (const Clause& clause : clauses) {
      if (clause.fields.empty()) general = &clause;
      if (std::ranges::any_of(clause.fields, means_column)) named = &clause;
    }
    return named != nullptr ? named : general;
  }

  // nullptr: the values stay as they are. Of two columns with one name, rows have only the first.
  SnippetColumn* add_column(Bytes identifier, const std::string& name) {
    if (!budget_.step(definition_.fields.size()) || !names_.insert(name).second) return nullptr;
    SnippetColumn column;
    for (const Field& field : definition_.fields) {
      if (field.type == FieldType::kText && field.identifier == identifier)
        column.fields.push_back(field.number);
    }
    if (column.fields.empty()) return nullptr;
    column.highlight = clause_for(options_.highlights, name, column.fields);
    column.summary = clause_for(options_.summaries, name, column.fields);
    if (column.highlight == nullptr && column.summary == nullptr) return nullptr;
    return &columns.emplace(name, std::move(column)).first->second;
  }

  // Only as an array can a JSON string be told from the text of a JSON array.
  bool add_load(LoadItem& load) {
    const Field* const field = definition_.find(load.source);
    if (field != nullptr && field->type != FieldType::kText) {
      names_.insert(load.name);
      return false;
    }
    SnippetColumn* const column =
        add_column(field != nullptr ? field->identifier : load.source, load.name);
    if (column != nullptr && definition_.on == KeyType::kJson) {
      column->is_json = true;
      column->wants_first = !std::exchange(load.as_array, true);
    }
    return column != nullptr;
  }

  // A JSON document stays as it is stored. The snippets come beside it, under their fields' names.
  void add_all_fields() {
    for (const Field& field : definition_.fields) {
      if (definition_.on == KeyType::kHash) {
        add_column(field.identifier, field.identifier);
      } else if (field.type == FieldType::kText) {
        LoadItem load{field.name, field.name, selection.options.dialect >= kDialectOfArrays};
        if (add_load(load)) selection.loads.push_back(std::move(load));
      }
    }
  }

  // A row loads only those JSON paths that begin with "$".
  void load_language() {
    std::string source = definition_.language_field;
    if (definition_.on == KeyType::kJson && !source.starts_with('$'))
      source.insert(0, source.starts_with('.') || source.starts_with('[') ? "$" : "$.");
    selection.loads.push_back({std::move(source), std::string(kLanguageColumn)});
  }

  const SnippetOptions& options_;
  const Definition& definition_;
  Budget& budget_;
  std::set<std::string> names_;
};

// Puts a snippet together from a text and its marks. It takes the snippet's size from the budget.
class SnippetBuilder {
 public:
  SnippetBuilder(Bytes text, std::span<const Mark> marks, const SnippetColumn& column,
                 Budget& budget)
      : text_(text), marks_(marks), column_(column), budget_(budget) {}

  std::string build() && {
    const Summary* const summary = column_.summary;
    if (summary == nullptr) {
      add_fragment({0, text_.size()});
    } else if (marks_.empty()) {
      add_fragment(leading_fragment(text_, *summary, budget_));
    } else {
      for (const TextRange fragment : best_fragments(text_, marks_, *summary, budget_)) {
        add_fragment(fragment);
        add(summary->separator);
      }
    }
    return std::move(snippet_);
  }

 private:
  void add_fragment(TextRange fragment) {
    auto mark = std::ranges::lower_bound(marks_, fragment.begin, {}, &Mark::begin);
    for (; column_.highlight != nullptr && mark != marks_.end() && mark->end <= fragment.end;
         ++mark) {
      add_text({std::exchange(fragment.begin, mark->end), mark->begin});
      add(column_.highlight->open_tag);
      add_text(*mark);
      add(column_.highlight->close_tag);
    }
    add_text(fragment);
  }

  // In a summary, each run of white space becomes one blank. So a newline can be the separator.
  void add_text(TextRange range) {
    Bytes rest = range.of(text_);
    if (column_.summary == nullptr) return add(rest);
    while (!rest.empty() && budget_.ok()) {
      const bool is_blank = is_space(rest[0]);
      const auto differs = [&](char byte) { return is_space(byte) != is_blank; };
      const size_t size = std::ranges::find_if(rest, differs) - rest.begin();
      add(is_blank ? " " : rest.substr(0, size));
      rest.remove_prefix(size);
    }
  }

  void add(Bytes bytes) {
    if (budget_.take(bytes.size()) && budget_.step(1 + bytes.size() / kSnippetBytesPerStep))
      snippet_ += bytes;
  }

  const Bytes text_;
  const std::span<const Mark> marks_;
  const SnippetColumn& column_;
  Budget& budget_;
  std::string snippet_;
};

class RowRewriter {
 public:
  RowRewriter(const SnippetPlan& plan, const Query& query, const Definition& definition,
              Budget& budget)
      : plan_(plan),
        definition_(definition),
        budget_(budget),
        marker_(query.root, definition, budget) {}

  void rewrite(ResultRow& row) {
    take_language(row);
    for (auto& [name, value] : row.values) {
      const auto column = plan_.columns.find(name);
      if (!budget_.step(4)) return;
      if (column == plan_.columns.end() || value.kind != RowValue::Kind::kText) continue;
      const std::string stored = std::exchange(value.text, {});
      if (column->second.is_json) {
        value = json_snippets(stored, column->second);
      } else {
        value.text = snippet(stored, column->second);
      }
      budget_.give_back(stored.size());
    }
  }

 private:
  void take_language(ResultRow& row) {
    language_ = definition_.language;
    const auto loaded = std::ranges::find(row.values, kLanguageColumn, &NamedValue::name);
    if (definition_.language_field.empty() || loaded == row.values.end()) return;
    language_ = find_language(loaded->value.text).value_or(language_);
    row.values.erase(loaded);
  }

  std::string snippet(Bytes text, const SnippetColumn& column) {
    const std::span<const Mark> marks = marker_.marks(text, column.fields, language_);
    return SnippetBuilder(text, marks, column, budget_).build();
  }

  RowValue json_snippets(Bytes array, const SnippetColumn& column) {
    Reservation memory(budget_);
    json::Buffer packed;
    if (!memory.take(array.size()) || !budget_.step(array.size() / kSnippetBytesPerStep)) return {};
    if (const Result<uint32_t> depth = json::pack(array, {}, packed); !depth) {
      budget_.fail("ERR a JSON value cannot have snippets: " + depth.error());
      return {};
    }
    json::Node value(packed.data());
    if (column.wants_first) {
      const auto take = [&](const json::Child& first) {
        value = first.value;
        return false;
      };
      json::each_child(value, take);
    }
    if (value.is(json::Kind::kNull)) return {};
    if (value.is(json::Kind::kString))
      return {RowValue::Kind::kText, 0, snippet(value.text(), column)};
    json::Buffer printed(Budget::kBytesMax);
    print_snippets(value, column, printed, memory);
    if (!budget_.take(printed.failed() ? Budget::kBytesMax + 1 : printed.size())) return {};
    return {RowValue::Kind::kText, 0, std::string(printed.bytes())};
  }

  // A TEXT field has only strings, nulls and arrays of these, so the recursion stays shallow.
  void print_snippets(json::Node value, const SnippetColumn& column, json::Buffer& out,
                      Reservation& memory) {
    if (value.is(json::Kind::kString)) {
      const std::string text = snippet(value.text(), column);
      json::print_string(out, text);
      budget_.give_back(text.size());
      memory.take(text.size());  // for its copy in `out`
      return;
    }
    if (!value.is(json::Kind::kArray)) return json::print(out, value);
    out.append('[');
    bool is_first = true;
    json::each_child(value, [&](const json::Child& child) {
      if (!std::exchange(is_first, false)) out.append(',');
      print_snippets(child.value, column, out, memory);
      return budget_.step(4) && !out.failed();
    });
    out.append(']');
  }

  const SnippetPlan& plan_;
  const Definition& definition_;
  Budget& budget_;
  Marker marker_;
  Language language_ = Language::kEnglish;  // the current row's language
};

}  // namespace

ResultRows find_with_snippets(const SearchRequest& request, const Definition& definition,
                              Finder& finder, Budget& budget) {
  if (request.snippets.empty()) return finder.find(request.selection, budget);
  const SnippetPlan plan(request, definition, budget);
  if (!budget.ok()) return {};
  ResultRows found = finder.find(plan.selection, budget);
  if (!budget.ok() || plan.columns.empty() || found.rows.empty()) return found;
  Result<PreparedQuery> query = prepare_query(plan.selection, definition, budget);
  if (!query) {
    budget.fail(query.error());
    return {};
  }
  RowRewriter rewriter(plan, *query, definition, budget);
  for (size_t i = 0; i < found.rows.size() && budget.ok(); i++) rewriter.rewrite(found.rows[i]);
  return found;
}

}  // namespace cobnut::search
