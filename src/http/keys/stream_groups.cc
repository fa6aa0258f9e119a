#include "http/keys/stream_groups.h"

#include <algorithm>
#include <functional>

#include "http/keys/key_names.h"
#include "types/stream/stream.h"

namespace cobnut::http {
namespace {

struct GroupBacklog {
  const ConsumerGroup* group;
  uint64_t entries;
};

// If deletions hide the lag of a group, the stream's length is its upper bound.
std::vector<GroupBacklog> backlogs_of(const StreamValue& stream) {
  std::vector<GroupBacklog> all;
  for (auto at = stream.groups().first(); at && all.size() < StreamGroups::kReadMax; at.next()) {
    const int64_t lag = stream.lag(**at).value_or(static_cast<int64_t>(stream.length()));
    all.push_back(
        {*at, static_cast<uint64_t>(std::max<int64_t>(lag, 0)) + (*at)->pending().size()});
  }
  return all;
}

}  // namespace

StreamGroups::StreamGroups(const Entry& entry, int64_t now_ms, Limits limits) {
  const auto& stream = *static_cast<const StreamValue*>(entry.collection());
  length_ = stream.length();
  group_count_ = stream.groups().size();
  std::vector<GroupBacklog> backlogs = backlogs_of(stream);
  std::ranges::stable_sort(backlogs, std::greater(), &GroupBacklog::entries);
  backlogs.resize(std::min(backlogs.size(), limits.groups));
  for (const GroupBacklog& backlog : backlogs) {
    const ConsumerGroup& group = *backlog.group;
    groups_.push_back({std::string(truncate_name(group.name())),
                       stream.lag(group),
                       group.pending().size(),
                       group.consumers().size(),
                       group.last_id,
                       {}});
    std::vector<ConsumerRow>& rows = groups_.back().consumers;
    const size_t wanted = std::min(limits.consumers, kReadMax);
    for (auto at = group.consumers().first(); at && rows.size() < wanted; at.next()) {
      const Consumer& consumer = **at;
      rows.push_back({std::string(truncate_name(consumer.name())), consumer.pending().size(),
                      std::max<int64_t>(now_ms - consumer.seen_ms, 0)});
    }
    limits.consumers -= rows.size();
  }
}

uint64_t StreamGroups::rank_of(const Entry& entry) {
  uint64_t rank = 0;
  for (const GroupBacklog& each : backlogs_of(*static_cast<const StreamValue*>(entry.collection())))
    rank = std::max(rank, each.entries + 1);
  return rank;
}

Json StreamGroups::to_json() const {
  const auto consumer = [](const ConsumerRow& row) {
    return Json::object({{"name", row.name}, {"pending", row.pending}, {"idleMs", row.idle_ms}});
  };
  const auto group = [&](const GroupRow& row) {
    StreamIdText ids;
    return Json::object({{"name", row.name},
                         {"lag", row.lag ? Json(*row.lag) : Json()},
                         {"pending", row.pending},
                         {"lastId", ids.of(row.last_id)},
                         {"consumerCount", row.consumer_count},
                         {"consumers", Json::array(row.consumers, consumer)}});
  };
  return Json::object(
      {{"length", length_}, {"groupCount", group_count_}, {"groups", Json::array(groups_, group)}});
}

}  // namespace cobnut::http
