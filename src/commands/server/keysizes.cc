#include "commands/server/keysizes.h"

#include <array>
#include <bit>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "config/option_table.h"
#include "executor/home_loop.h"
#include "executor/tier/chosen_keys.h"
#include "keyspace/cold/materialized_entry.h"
#include "keyspace/sliced_walk.h"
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
    if (bins[bin] > 0) filled.push_back(size_bin_label(bin) + "=" + std::to_string(bins[bin]));
  }
  return join(filled, ",");
}

// Owner: the loop of the client. The object deletes itself when it has replied.
class KeysizesWalk final : private MultiShardJob {
 public:
  KeysizesWalk(Session& session, std::string info)
      : session_(session), home_(*session.info().home), info_(std::move(info)) {
    runs_on = &home_.mailbox;
  }

  // A slice begins by a message, so that the loop looks at its sockets first.
  void go_on() {
    const Server& server = home_.server;
    if (session_.closing || !server.lifecycle.has_data()) {
      bins_.clear();
    } else if (shard_ < server.shards.size() && error_.empty()) {
      locks = {&server.shards[shard_]->lock};
      return home_.mailbox.post_call([this] { submit(this, home_.mailbox); });
    }
    home_.post_reply(session_, [all = text(), error = error_](Reply& reply) {
      error.empty() ? reply.verbatim(all, "txt") : reply.error(error);
    });
    delete this;
  }

 private:
  void execute(Mailbox&) override {
    constexpr int64_t kSliceUs = 100;
    if (!home_.server.lifecycle.has_data()) return;
    Keyspace& keyspace = home_.server.shards[shard_]->keyspace;
    if (!walk_) walk_.emplace(keyspace, SlicedWalk::Expired::kVisited);
    const int64_t deadline_us = monotonic_clock_us() + kSliceUs;
    bool goes_on = true;
    do {
      goes_on = cold_.empty() ? count_segment() : count_next_cold(keyspace);
    } while (goes_on && monotonic_clock_us() < deadline_us);
  }
  void finished(Mailbox&) override {
    if (!cold_.await_reads(home_, [this] { go_on(); })) go_on();
  }

  // These two return whether the slice may go on.
  bool count_segment() {
    const auto visit = [this](Found found) {
      is_cold_hash(*found.entry) ? cold_.add(found->key()) : count(*found.entry);
    };
    if (walk_->step(visit)) return true;
    walk_.reset();
    shard_++;
    return false;
  }
  bool count_next_cold(const Keyspace& keyspace) {
    if (cold_.look_ahead(keyspace, walk_->db(), is_cold_hash)) return false;
    if (const Entry* const entry = keyspace.reader(walk_->db()).with_expired().find(cold_.next())) {
      if (const MaterializedEntry whole(keyspace, *entry); whole)
        count(*whole);
      else
        error_ = tier::error_of(whole.fault());
    }
    cold_.pop();
    return error_.empty();
  }

  void count(const Entry& entry) {
    for (const SizedType& row : kSizedTypes) {
      if (row.type == entry.type())
        bins_[{walk_->db(), &row}][std::bit_width(row.size_of(entry))]++;
    }
  }

  std::string text() const {
    std::string all = info_ + (info_.empty() ? "" : "\r\n") + "# Keysizes\r\n";
    for (const auto& [of, bins] : bins_) {
      all += "db" + std::to_string(of.first) + "_distrib_" + of.second->name + ":" +
             size_bins_text(bins) + "\r\n";
    }
    return all;
  }

  Session& session_;
  HomeLoop& home_;
  const std::string info_;
  size_t shard_ = 0;
  std::optional<SlicedWalk> walk_;                             // of that shard, once it was entered
  std::map<std::pair<int, const SizedType*>, SizeBins> bins_;  // by database and type
  ChosenKeys cold_;                                            // the cold hashes of one segment
  std::string error_;
};

}  // namespace

void reply_with_keysizes(Session& session, std::string info) {
  session.defer_reply();
  (new KeysizesWalk(session, std::move(info)))->go_on();
}

}  // namespace cobnut
