#include "cli/check/keys/field_ttls.h"

#include <algorithm>

#include "base/clock.h"
#include "base/numbers.h"

namespace cobnut::cli::check {
namespace {

// Redis and Valkey count such hashes for each database, so it may be another one that has them.
bool may_have_field_ttls(const Node& master, int db) {
  if (master.info().empty()) return true;
  const Fields counts = fields_of(master.info("db" + to_text(db)), ',', '=');
  return std::ranges::any_of(counts, [](const auto& count) {
    return (count.first == "subexpiry" || count.first == "keys_with_volatile_items") &&
           count.second != "0";
  });
}

}  // namespace

Result<std::vector<int64_t>> read_field_deadlines(KeyNode& master, const SampledKey& hash,
                                                  std::span<const Bytes> fields) {
  constexpr size_t kFieldsAtOnce = 500;
  constexpr int64_t kFieldTtlMsMax = int64_t{1} << 42;  // 139 years
  std::vector<int64_t> deadlines;
  if (!may_have_field_ttls(master.node(), hash.db)) return deadlines;
  for (size_t first = 0; first < fields.size(); first += kFieldsAtOnce) {
    const auto some = fields.subspan(first, std::min(kFieldsAtOnce, fields.size() - first));
    Words request = {"HPTTL", hash.name, "FIELDS", std::to_string(some.size())};
    for (const Bytes field : some) request.emplace_back(field);
    Result<Answer> ttls = master.ask(hash.db, request);
    RETURN_IF_ERROR(ttls);
    const int64_t now_ms = wall_clock_ms();
    for (size_t i = 0; i < std::min(some.size(), ttls->elements.size()); i++) {
      const int64_t ttl_ms = ttls->elements[i].integer;
      if (ttl_ms < 0) continue;
      deadlines.resize(fields.size(), kFieldWithoutTtl);
      deadlines[first + i] = now_ms + std::min(ttl_ms, kFieldTtlMsMax);
    }
  }
  return deadlines;
}

}  // namespace cobnut::cli::check
