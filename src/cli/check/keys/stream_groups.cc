#include "cli/check/keys/stream_groups.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/numbers.h"
#include "cli/check/keys/trial_keyspace.h"
#include "rdb/codec.h"
#include "types/stream/stream.h"

namespace cobnut::cli::check {
namespace {

// The limits for one stream.
constexpr size_t kGroupsReadMax = 32;
constexpr int64_t kConsumersListedMax = 100'000;  // XINFO CONSUMERS has no cursor.
constexpr double kPendingReadMax = 32'000;        // The groups share them by their sizes,
constexpr double kPendingReadMin = 1000;          // but each may read so many.
constexpr int64_t kPendingAtOnce = 1000;

struct GroupCounts {
  int64_t items() const { return consumers + pending; }
  int64_t owners_max() const { return std::min(consumers, pending); }

  std::string name;
  int64_t consumers = 0, pending = 0;
};

// The pending entries of each consumer, in the order in which a dump has them.
using EntriesByConsumer = std::map<std::string, std::vector<PendingEntry>>;

int64_t count_named(const Answer& pairs, Bytes name) {
  constexpr int64_t kCountMax = int64_t{1} << 40;
  return std::clamp<int64_t>(pairs.value_of(name).integer, 0, kCountMax);
}

// The largest group comes first.
Result<std::vector<GroupCounts>> read_group_counts(KeyNode& master, const SampledKey& stream) {
  Result<Answer> listed = master.ask(stream.db, {"XINFO", "GROUPS", stream.name});
  RETURN_IF_ERROR(listed);
  std::vector<GroupCounts> groups;
  for (const Answer& group : listed->elements) {
    groups.push_back(
        {group.field("name"), count_named(group, "consumers"), count_named(group, "pending")});
  }
  std::ranges::stable_sort(groups, std::greater(), &GroupCounts::items);
  return groups;
}

// A row of XPENDING has the id, the consumer, the idle time and the number of deliveries.
std::optional<PendingEntry> parse_pending_row(const Answer& row, int64_t now_ms) {
  if (row.elements.size() != 4) return std::nullopt;
  const std::optional<StreamId> id = parse_stream_id(row.elements[0].text, 0);
  if (!id) return std::nullopt;
  return PendingEntry{
      .id = *id,
      .delivered_ms = now_ms - std::clamp<int64_t>(row.elements[2].integer, 0, now_ms),
      .deliveries = static_cast<uint64_t>(std::max<int64_t>(row.elements[3].integer, 0))};
}

class RunningMean {
 public:
  void add(double sum, double count = 1) {
    sum_ += sum;
    count_ += count;
  }
  double value_or(double fallback) const { return count_ > 0 ? sum_ / count_ : fallback; }

 private:
  double sum_ = 0, count_ = 0;
};

// Stores parts of groups in an empty stream, and learns what each kind of item costs. The first
// entry of a consumer is a kind of its own, since it pays for that consumer's table.
class GroupsTrial {
 public:
  GroupsTrial(KeyNode& master, const SampledKey& key, StreamValue& stream)
      : master_(master), key_(key), stream_(stream) {}

  Status measure(const GroupCounts& group, int64_t pending_max) {
    EntriesByConsumer entries;
    RETURN_IF_ERROR(list_consumers(group, entries));
    RETURN_IF_ERROR(read_pending(group, std::min(group.pending, pending_max), entries));
    store(group, entries);
    return Ok{};
  }

  // The fallbacks are typical sizes. They count only if the server has refused a command.
  double bytes_of(const GroupCounts& group) const {
    constexpr double kConsumerBytes = 128, kFirstEntryBytes = 128, kEntryBytes = 12;
    const double owners = static_cast<double>(group.owners_max()) * owner_share_.value_or(1);
    return group_.value_or(0) +
           static_cast<double>(group.consumers) * consumer_.value_or(kConsumerBytes) +
           owners * first_entry_.value_or(kFirstEntryBytes) +
           (static_cast<double>(group.pending) - owners) * later_entry_.value_or(kEntryBytes);
  }

 private:
  Status list_consumers(const GroupCounts& group, EntriesByConsumer& entries) {
    if (group.consumers == 0 || group.consumers > consumers_left_) return Ok{};
    consumers_left_ -= group.consumers;
    Result<Answer> listed = master_.ask(key_.db, {"XINFO", "CONSUMERS", key_.name, group.name});
    RETURN_IF_ERROR(listed);
    int64_t owners = 0;
    for (const Answer& consumer : listed->elements) {
      entries.try_emplace(consumer.field("name"));
      owners += count_named(consumer, "pending") > 0;
    }
    if (!listed->is_error()) {
      owner_share_.add(static_cast<double>(std::min(owners, group.owners_max())),
                       static_cast<double>(group.owners_max()));
    }
    return Ok{};
  }

  Status read_pending(const GroupCounts& group, int64_t count, EntriesByConsumer& entries) {
    StreamId last;
    for (int64_t left = count; left > 0 && last != kStreamIdMax; left -= kPendingAtOnce) {
      const std::string from(StreamIdText().of(last.next()));
      Result<Answer> page = master_.ask(key_.db, {"XPENDING", key_.name, group.name, from, "+",
                                                  to_text(std::min(left, kPendingAtOnce))});
      RETURN_IF_ERROR(page);
      if (page->elements.empty()) break;
      const int64_t now_ms = wall_clock_ms();
      for (const Answer& row : page->elements) {
        const std::optional<PendingEntry> entry = parse_pending_row(row, now_ms);
        if (!entry || entry->id <= last) continue;
        last = entry->id;
        entries[row.elements[1].text].push_back(*entry);
      }
    }
    return Ok{};
  }

  void store(const GroupCounts& counts, const EntriesByConsumer& entries) {
    ConsumerGroup* const group = stream_.create_group(counts.name, {}, ConsumerGroup::kUnknown);
    if (group == nullptr) return;
    charge(group_);
    for (const auto& [name, pending] : entries) {
      Consumer* const consumer = group->create_consumer(stream_, name, 0);
      charge(consumer_);
      for (const PendingEntry& entry : pending) {
        group->assign(stream_, entry.id, consumer, entry.delivered_ms, entry.deliveries);
        charge(&entry == pending.data() ? first_entry_ : later_entry_);
      }
    }
  }

  // Adds the stream's growth since the last call to the cost of one kind of item.
  void charge(RunningMean& cost) {
    const auto bytes = static_cast<double>(stream_.bytes());
    cost.add(bytes - charged_bytes_);
    charged_bytes_ = bytes;
  }

  KeyNode& master_;
  const SampledKey& key_;
  StreamValue& stream_;
  double charged_bytes_ = static_cast<double>(stream_.bytes());
  int64_t consumers_left_ = kConsumersListedMax;
  RunningMean group_, consumer_, first_entry_, later_entry_;
  RunningMean owner_share_;  // the consumers that have entries, as a share of owners_max()
};

// If there are many groups, it measures some of each size.
Status measure_groups(GroupsTrial& trial, const std::vector<GroupCounts>& groups) {
  double pending = 1;
  for (const GroupCounts& group : groups) pending += static_cast<double>(group.pending);
  const size_t count = std::min(groups.size(), kGroupsReadMax);
  for (size_t i = 0; i < count; i++) {
    const GroupCounts& group = groups[i * groups.size() / count];
    const double share = kPendingReadMax * static_cast<double>(group.pending) / pending;
    RETURN_IF_ERROR(trial.measure(group, static_cast<int64_t>(std::max(share, kPendingReadMin))));
  }
  return Ok{};
}

}  // namespace

Result<GroupsEstimate> estimate_groups(KeyNode& master, const SampledKey& stream) {
  Result<std::vector<GroupCounts>> groups = read_group_counts(master, stream);
  RETURN_IF_ERROR(groups);
  GroupsEstimate estimate;
  if (groups->empty()) return estimate;
  const Options options;
  TrialKeyspace keys(options);
  auto* const value = new StreamValue(keys.keyspace().heap());
  rdb::Loaded owner(keys.keyspace());
  owner.value = {.type = Type::kStream, .encoding = Encoding::kStream, .collection = value};
  GroupsTrial trial(master, stream, *value);
  RETURN_IF_ERROR(measure_groups(trial, *groups));
  for (const GroupCounts& group : *groups) {
    estimate.bytes += trial.bytes_of(group);
    estimate.items += static_cast<double>(1 + group.items());
    estimate.is_doubtful |= group.consumers > kConsumersListedMax;
  }
  return estimate;
}

}  // namespace cobnut::cli::check
