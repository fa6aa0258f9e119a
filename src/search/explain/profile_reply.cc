#include "search/explain/profile_reply.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "resp/reply.h"

namespace cobnut::search {
namespace {

using NamedTime = std::pair<Bytes, uint64_t>;

std::array<NamedTime, 4> times_of(const Profile& profile) {
  return {{{"Total profile time", profile.total_us},
           {"Parsing time", profile.parsing_us},
           {"Index wait time", profile.waiting_us},
           {"Pipeline creation time", profile.lookup_us}}};
}

double milliseconds_of(uint64_t us) { return static_cast<double>(us) / 1000; }

class ProfileWriter {
 public:
  ProfileWriter(Reply& reply, bool is_limited, Budget& budget)
      : reply_(reply), is_limited_(is_limited), budget_(budget) {}

  void write(const Profile& own, std::span<const ShardProfile> shards) {
    reply_.map(2);
    reply_.simple("Shards");
    reply_.array(std::max<size_t>(shards.size(), 1));
    if (shards.empty()) write_shard({}, own);
    for (const ShardProfile& shard : shards) write_shard(shard.node_id, shard.profile);
    reply_.simple("Coordinator");
    shards.empty() ? reply_.map(0) : write_coordinator(own);
  }

 private:
  static constexpr size_t kStepsPerMap = 50;

  void write_shard(Bytes node_id, const Profile& profile) {
    const bool has_iterators = !profile.iterators.empty();
    reply_.map(size_t{9} + !node_id.empty() + has_iterators);
    if (!node_id.empty()) text("Shard ID", node_id);
    for (const auto& [name, us] : times_of(profile)) time(name, us);
    text("Warning", "None");
    count("Dialect", profile.dialect);
    count("Documents", profile.documents);
    count("Segments", profile.segments);
    if (has_iterators) reply_.simple("Iterators profile");
    for (std::span<const IteratorProfile> left = profile.iterators;
         !left.empty() && budget_.step(kStepsPerMap);)
      left = left.subspan(write_iterator(left[0], left.subspan(1)));
    write_stages(profile);
  }

  void write_coordinator(const Profile& profile) {
    reply_.map(3);
    time("Total Coordinator time", profile.total_us);
    time("Parsing time", profile.parsing_us);
    write_stages(profile);
  }

  // The children are the last value of the map, so the next iterators in preorder complete it.
  // Returns how many iterators it has dealt with.
  size_t write_iterator(const IteratorProfile& node, std::span<const IteratorProfile> later) {
    const auto is_leaf = [](const IteratorProfile& child) { return child.children == 0; };
    const bool is_folded = is_limited_ && node.type == "UNION" &&
                           std::ranges::all_of(later.first(node.children), is_leaf);
    const bool has_condition = !node.condition.empty(), has_terms = node.term_count && !is_limited_;
    reply_.map(size_t{4} + has_condition + (node.estimate ? 2 : 0) + node.term_count.has_value() +
               has_terms + !is_leaf(node));
    text("Type", node.type);
    if (has_condition) text("Term", node.condition);
    time("Time", node.time_us);
    count("Number of reading operations", node.reads);
    count("Matches", node.matches);
    if (node.estimate) count("Estimated number of matches", *node.estimate);
    if (node.estimate) time("Lookup time", node.lookup_us);
    if (node.term_count) count("Number of terms", *node.term_count);
    if (has_terms) write_terms(node);
    if (is_leaf(node)) return 1;
    reply_.simple("Child iterators");
    if (!is_folded) {
      reply_.array(node.children);
      return 1;
    }
    reply_.bulk("The number of iterators in the union is " + std::to_string(node.children));
    return 1 + size_t{node.children};
  }

  void write_terms(const IteratorProfile& node) {
    reply_.simple("Terms");
    reply_.array(node.terms.size());
    for (const std::string& term : node.terms) reply_.bulk(term);
    budget_.step(node.terms.size());
  }

  void write_stages(const Profile& profile) {
    reply_.simple("Result processors profile");
    reply_.array(profile.stages.size());
    for (const StageProfile& stage : profile.stages) {
      if (!budget_.step(kStepsPerMap)) return;
      reply_.map(3);
      text("Type", stage.type);
      time("Time", stage.time_us);
      count("Results processed", stage.rows);
    }
  }

  void text(Bytes name, Bytes value) {
    reply_.simple(name);
    reply_.bulk(value);
  }
  void time(Bytes name, uint64_t us) {
    reply_.simple(name);
    reply_.real(milliseconds_of(us));
  }
  void count(Bytes name, uint64_t value) {
    reply_.simple(name);
    reply_.integer(static_cast<int64_t>(value));
  }

  Reply& reply_;
  const bool is_limited_;
  Budget& budget_;
};

}  // namespace

void write_profile(Reply& reply, const Profile& own, std::span<const ShardProfile> shards,
                   bool is_limited, Budget& budget) {
  ProfileWriter(reply, is_limited, budget).write(own, shards);
}

void write_profile_times(Reply& reply, const Profile& own) {
  const auto times = times_of(own);
  reply.array(times.size());
  for (const auto& [name, us] : times) {
    reply.array(2);
    reply.simple(name);
    reply.real(milliseconds_of(us));
  }
}

}  // namespace cobnut::search
