#include "commands/server/keysizes.h"

#include <array>
#include <bit>
#include <map>
#include <utility>
#include <vector>

#include "base/errors.h"
#include "base/format.h"
#include "base/text.h"
#include "config/option_table.h"
#include "executor/tasks/task.h"
#include "types/hash/hash.h"
#include "types/list/list_value.h"
#include "types/set/set.h"
#include "types/zset/zset.h"

namespace cobnut {
namespace {

// The types that Redis 8.8 shows, in its order. Sizes count members that have expired and are
// still there, so the views need no time.
struct SizedType {
  Type type;
  const char* name;
  size_t (*size_of)(const Entry&);
};
constexpr SizedType kSizedTypes[] = {
    {Type::kString, "strings_sizes", [](const Entry& e) -> size_t { return e.text_size(); }},
    {Type::kList, "lists_items", [](const Entry& e) { return list_size(&e); }},
    {Type::kSet, "sets_items", [](const Entry& e) { return SetView(e, 0).size(); }},
    {Type::kZset, "zsets_items", [](const Entry& e) { return ZsetView(&e, 0).size(); }},
    {Type::kHash, "hashes_items", [](const Entry& e) { return HashView(e, 0).size(); }},
};

// A stub knows the length of a string, but not the number of fields of a hash.
bool is_cold_hash(const Entry& entry) { return entry.is_cold() && entry.type() == Type::kHash; }

// Bin n counts the sizes of n bits.
using SizeBins = std::array<uint64_t, 65>;

// The least size of a bin: 0, 1, 2, 4, ... 512, 1K, 2K, ...
std::string size_bin_label(size_t bin) {
  constexpr const char* kUnits[] = {"", "K", "M", "G", "T", "P", "E"};
  return bin == 0 ? "0" : std::to_string(1 << ((bin - 1) % 10)) + kUnits[(bin - 1) / 10];
}

std::string size_bins_text(const SizeBins& bins) {
  std::vector<std::string> filled;
  for (size_t bin = 0; bin < bins.size(); bin++) {
    if (bins[bin] > 0) filled.push_back(formatted("{}={}", size_bin_label(bin), bins[bin]));
  }
  return join(filled, ",");
}

class KeysizesTask final : public Task {
 public:
  KeysizesTask(Context& cx, Args args, std::string info)
      : Task(cx, args, {}), info_(std::move(info)) {}

 private:
  // Only a cold hash needs a visit. All other keys are counted while the scan chooses.
  void perform(Reply& reply) override {
    constexpr int64_t kSliceUs = 100;
    const auto count_or_choose = [this](int db, Bytes, const Entry& entry) {
      if (!is_cold_hash(entry)) count(db, entry);
      return is_cold_hash(entry);
    };
    const KeyScan::Plan plan{.end_db = server.shards[0]->keyspace.databases(),
                             .expired = SlicedWalk::Expired::kVisited,
                             .chooses = count_or_choose,
                             .needs_value = is_cold_hash,
                             .on_fault = KeyScan::OnFault::kFailWithoutName,
                             .slice_us = kSliceUs};
    for_each_key(plan, [this](const ScannedKey& at) {
      count(at.db, at.entry);
      return KeyScan::Next::kKey;
    });
    if (error() == err::kLoadingData) {  // The other sections are still right.
      clear_error();
      bins_.clear();
    }
    reply.verbatim(text(), "txt");
  }

  // It shows no key, so neither a pause nor a new role stops it.
  bool is_admitted() override {
    if (!server.lifecycle.has_data()) fail(std::string(err::kLoadingData));
    return ok();
  }

  void count(int db, const Entry& entry) {
    for (const SizedType& row : kSizedTypes) {
      if (row.type == entry.type()) bins_[{db, &row}][std::bit_width(row.size_of(entry))]++;
    }
  }

  std::string text() const {
    std::string all = info_ + (info_.empty() ? "" : "\r\n") + "# Keysizes\r\n";
    for (const auto& [of, bins] : bins_) {
      all += formatted("db{}_distrib_{}:{}\r\n", of.first, of.second->name, size_bins_text(bins));
    }
    return all;
  }

  const std::string info_;
  std::map<std::pair<int, const SizedType*>, SizeBins> bins_;  // by database and type
};

}  // namespace

void reply_with_keysizes(Context& cx, Args args, std::string info) {
  if (!Task::can_yield(cx)) return cx.reply.verbatim(info, "txt");
  (new KeysizesTask(cx, args, std::move(info)))->start();
}

}  // namespace cobnut
