#include "cli/check/keys/key_names.h"

#include <algorithm>
#include <utility>

#include "base/numbers.h"

namespace cobnut::cli::check {
namespace {

constexpr int64_t kNamesAtOnce = 500;
constexpr int64_t kDatabaseNumbersEnd = 1 << 16;
// A server cannot have more keys. The limit keeps sums of absurd counts from overflowing.
constexpr int64_t kKeyCountMax = int64_t{1} << 40;

int64_t key_count_of(Bytes text) {
  return std::clamp<int64_t>(parse_int(text).value_or(0), 0, kKeyCountMax);
}

// INFO has lines such as db0:keys=5,expires=1,avg_ttl=0.
std::vector<DatabaseSize> databases_in_info(const Fields& info) {
  std::vector<DatabaseSize> databases;
  for (const auto& [name, value] : info) {
    const int64_t db = name.starts_with("db") ? parse_int(Bytes(name).substr(2)).value_or(-1) : -1;
    if (db < 0 || db >= kDatabaseNumbersEnd) continue;
    Fields counts = fields_of(value, ',', '=');
    const int64_t keys = key_count_of(counts["keys"]);
    if (keys > 0)
      databases.push_back({static_cast<int>(db), keys, key_count_of(counts["expires"])});
  }
  return databases;
}

}  // namespace

// Without INFO, it tries one database after the other until SELECT fails.
Result<std::optional<std::vector<DatabaseSize>>> list_databases(KeyNode& master) {
  using Databases = std::optional<std::vector<DatabaseSize>>;
  if (!master.node().info().empty()) return Databases(databases_in_info(master.node().info()));
  std::vector<DatabaseSize> databases;
  for (int db = 0; db < kDatabaseNumbersEnd; db++) {
    Result<Answer> keys = master.ask(db, {"DBSIZE"});
    RETURN_IF_ERROR(keys);
    if (keys->is_error() && db == 0) return Databases();
    if (keys->is_error()) break;
    if (keys->integer > 0) databases.push_back({db, std::min(keys->integer, kKeyCountMax)});
  }
  return Databases(std::move(databases));
}

Result<bool> scan_names(KeyNode& master, int db, int64_t count, const TakeNames& take) {
  std::string cursor = "0";
  do {
    Result<Answer> page = master.ask(db, {"SCAN", cursor, "COUNT", to_text(kNamesAtOnce)});
    RETURN_IF_ERROR(page);
    if (page->elements.size() != 2) return false;
    cursor = page->elements[0].text;
    std::vector<std::string> names;
    for (Answer& name : page->elements[1].elements) {
      if (std::ssize(names) < count) names.push_back(std::move(name.text));
    }
    count -= std::ssize(names);
    RETURN_IF_ERROR(take(names));
  } while (cursor != "0" && count > 0);
  return true;
}

Result<bool> draw_names(KeyNode& master, int db, int64_t count, const TakeNames& take) {
  for (; count > 0; count -= kNamesAtOnce) {
    const std::vector requests(static_cast<size_t>(std::min(count, kNamesAtOnce)),
                               Words{"RANDOMKEY"});
    Result<std::vector<Answer>> answers = master.ask_all(db, requests);
    RETURN_IF_ERROR(answers);
    std::vector<std::string> names;
    for (Answer& answer : *answers) {
      if (answer.is_error()) return false;
      if (answer.kind != ParsedReply::Kind::kNull) names.push_back(std::move(answer.text));
    }
    RETURN_IF_ERROR(take(names));
  }
  return true;
}

}  // namespace cobnut::cli::check
