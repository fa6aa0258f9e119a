#include "config/option_table.h"

#include <algorithm>
#include <unordered_map>

#include "base/text.h"

namespace cobnut {
namespace {

// Edit distance (Levenshtein), any case.
size_t distance(Bytes a, Bytes b) {
  const std::string x = to_lower(a), y = to_lower(b);
  std::vector<size_t> row(y.size() + 1);
  for (size_t j = 0; j <= y.size(); j++) row[j] = j;
  for (size_t i = 1; i <= x.size(); i++) {
    size_t diagonal = row[0];
    row[0] = i;
    for (size_t j = 1; j <= y.size(); j++) {
      const size_t above = row[j];
      row[j] = std::min({above + 1, row[j - 1] + 1, diagonal + (x[i - 1] != y[j - 1])});
      diagonal = above;
    }
  }
  return row[y.size()];
}

}  // namespace

std::span<const Option> option_table() {
  static const std::vector<Option> table = [] {
    std::vector<Option> all;
    for (const OptionTopic& topic : option_topics()) {
      for (Option row : topic.rows) {
        if (row.table.empty() && row.second_table.empty()) row.second_table = topic.second_table;
        row.table = topic.table;
        all.push_back(row);
      }
    }
    return all;
  }();
  return table;
}

const Option* find_option(Bytes name) {
  static const auto by_name = [] {
    std::unordered_map<Bytes, const Option*> all;
    for (const Option& option : option_table()) {
      all.emplace(option.name, &option);
      if (!option.alias.empty()) all.emplace(option.alias, &option);
    }
    return all;
  }();
  constexpr size_t kNameBytesMax = 128;  // a client's long argument is not copied
  if (name.size() > kNameBytesMax) return nullptr;
  const auto found = by_name.find(to_lower(name));
  return found == by_name.end() ? nullptr : found->second;
}

std::string nearest_option(Bytes written) {
  const bool has_table = written.find('.') != Bytes::npos;
  const Bytes last = written.substr(has_table ? written.rfind('.') + 1 : 0);
  const Option* best = nullptr;
  size_t best_distance = 0;
  for (const Option& option : option_table()) {
    // The right key in the wrong table is as near as can be.
    const size_t away =
        distance(last, option.name) * 2 + (has_table && option.full_name() != written ? 1 : 0);
    if (best != nullptr && away >= best_distance) continue;
    best = &option;
    best_distance = away;
  }
  // At most half of the letters may differ, which matters for short names.
  const size_t away = best_distance / 2;
  if (away > std::max<size_t>(2, last.size() / 3) ||
      away * 2 > std::max(last.size(), best->name.size()))
    return {};
  return best->full_name();
}

}  // namespace cobnut
