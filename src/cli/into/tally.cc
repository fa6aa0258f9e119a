#include "cli/into/tally.h"

#include <algorithm>
#include <numeric>
#include <vector>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "config/option_table.h"

namespace cobnut::cli::into {
namespace {

constexpr size_t kTalliedPrefixesMax = 10'000, kShownPrefixesMax = 50, kPrefixBytesMax = 60;
constexpr size_t kShownKeysMax = 20, kShownKeyBytesMax = 100;
constexpr char kOtherPrefixes[] = "(others)";

template <typename Cells>
std::string table_line(const Cells& cells, Bytes last) {
  constexpr size_t kWidth = 10;
  std::string line;
  for (const std::string& cell : cells)
    line += std::string(kWidth - std::min(kWidth - 1, cell.size()), ' ') + cell;
  return line + "  " + std::string(last) + "\n";
}

}  // namespace

void Tally::add(Bytes key, Fate fate) {
  const size_t colon = key.substr(0, kPrefixBytesMax).find(':');
  std::string prefix =
      colon == Bytes::npos ? kOtherPrefixes : printable(key.substr(0, colon)) + ":*";
  if (by_prefix_.size() >= kTalliedPrefixesMax && !by_prefix_.contains(prefix))
    prefix = kOtherPrefixes;
  by_prefix_[prefix][static_cast<size_t>(fate)]++;
  all_[static_cast<size_t>(fate)]++;
  if (fate == Fate::kAdded || fate == Fate::kReplaced) restored_++;
  if (fate == Fate::kPresent && first_present_.size() < kShownKeysMax)
    first_present_.push_back("'" + printable(key, kShownKeyBytesMax) + "'");
}

std::string Tally::table() const {
  std::vector<std::pair<std::string, Counts>> rows;
  Counts others{};
  const auto add_to_others = [&](const Counts& counts) {
    for (size_t i = 0; i < others.size(); i++) others[i] += counts[i];
  };
  for (const auto& row : by_prefix_)
    row.first == kOtherPrefixes ? add_to_others(row.second) : rows.push_back(row);
  const auto sum_of = [](const auto& row) {
    return std::accumulate(row.second.begin(), row.second.end(), uint64_t{0});
  };
  std::ranges::stable_sort(rows, std::greater(), sum_of);
  for (; rows.size() > kShownPrefixesMax; rows.pop_back()) add_to_others(rows.back().second);
  if (others != Counts{}) rows.emplace_back(kOtherPrefixes, others);

  const std::vector<std::string> heads = {"added", "replaced", "present", "in-store", "expired"};
  std::string text = table_line(heads, "prefix");
  for (const auto& [prefix, counts] : rows) {
    std::vector<std::string> cells;
    for (const uint64_t count : counts) cells.push_back(to_text(count));
    text += table_line(cells, prefix);
  }
  return text;
}

std::string Tally::present_keys() const {
  if (first_present_.empty()) return "";
  const uint64_t more = count(Fate::kPresent) - first_present_.size();
  return "these keys exist, so they lack what only the old ones had: " +
         join(first_present_, ", ") + (more > 0 ? formatted(" and {} more", more) : "") + "\n";
}

std::string Tally::summary(bool is_dry) const {
  return (is_dry ? "would restore keys=" : "restored keys=") + to_text(restored()) +
         " libraries=" + to_text(functions) + " indexes=" + to_text(indexes) +
         "; skipped present=" + to_text(count(Fate::kPresent)) +
         " in-store=" + to_text(count(Fate::kStored)) +
         " expired=" + to_text(count(Fate::kExpired)) + "\n";
}

}  // namespace cobnut::cli::into
