#include "cli/check/keys/server_census.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/format.h"
#include "base/numbers.h"
#include "cli/check/keys/key_names.h"
#include "cli/check/keys/source_memory.h"

namespace cobnut::cli::check {
namespace {

std::vector<Words> for_each_name(const Words& command, std::span<const std::string> names) {
  std::vector<Words> requests(names.size(), command);
  for (size_t i = 0; i < names.size(); i++) requests[i].push_back(names[i]);
  return requests;
}

// The census of one master.
class MasterCensus {
 public:
  MasterCensus(KeyNode& master, size_t index, Census& census, Section& section)
      : master_(master),
        index_(index),
        census_(census),
        section_(section),
        memory_(master.node()) {}

  // It sees this share of each database's keys.
  Status run(std::span<const DatabaseSize> databases, double share) {
    constexpr int64_t kSeenKeysMin = 100;  // A small database may still have large keys.
    for (const DatabaseSize& database : databases) memory_.count(database);
    for (const DatabaseSize& database : databases) {
      const auto wanted =
          static_cast<int64_t>(std::ceil(share * static_cast<double>(database.keys)));
      RETURN_IF_ERROR(
          see(database, std::clamp(wanted, std::min(kSeenKeysMin, database.keys), database.keys)));
    }
    if (hidden_ > 0) {
      section_.not_checked(master_.node().address().text() + " hides " + counted(hidden_, "key") +
                           " from this user, or has moved them. The memory lacks them.");
    }
    if (is_whole_ && hidden_ == 0 && census_.has_all_sizes) memory_.compare(is_sampled_, section_);
    return Ok{};
  }

 private:
  // In a cluster SCAN goes by slots, so its first keys may all have one hash tag.
  Status see(const DatabaseSize& database, int64_t count) {
    const bool is_all = count == database.keys;
    const TakeNames take = [&](std::span<const std::string> names) {
      return examine(database.db, names,
                     static_cast<double>(database.keys) / static_cast<double>(count));
    };
    const int64_t seen_before = census_.keys_seen;
    const auto has_seen_none = [&] { return census_.keys_seen == seen_before; };
    const bool prefers_drawing = !is_all && master_.node().info("cluster_enabled") == "1";
    Result<bool> is_done = prefers_drawing
                               ? draw_names(master_, database.db, count, take)
                               : scan_names(master_, database.db, is_all ? INT64_MAX : count, take);
    RETURN_IF_ERROR(is_done);
    is_sampled_ |= !is_all || !*is_done;
    census_.has_seen_all &= !is_sampled_;
    if (!*is_done && has_seen_none())
      is_done = (prefers_drawing ? scan_names : draw_names)(master_, database.db, count, take);
    RETURN_IF_ERROR(is_done);
    if (*is_done) return Ok{};
    is_whole_ = census_.has_all_types = false;
    section_.not_checked(formatted("{} does not list {} of database {}. The memory lacks them.",
                                   master_.node().address().text(), counted(database.keys, "key"),
                                   database.db));
    return Ok{};
  }

  Status examine(int db, std::span<const std::string> names, double stands_for) {
    Result<std::vector<Answer>> types = master_.ask_all(db, for_each_name({"TYPE"}, names));
    RETURN_IF_ERROR(types);
    Result<std::vector<Answer>> sizes =
        master_.ask_all(db, for_each_name({"MEMORY", "USAGE"}, names));
    RETURN_IF_ERROR(sizes);
    for (size_t i = 0; i < names.size(); i++)
      add({.name = names[i], .db = db, .stands_for = stands_for, .master = index_}, (*types)[i],
          (*sizes)[i]);
    return Ok{};
  }

  void add(SampledKey key, const Answer& type, const Answer& size) {
    census_.keys_seen++;
    census_.has_all_types &= !type.is_error();
    hidden_ += type.is_error() && size.is_error();
    if (type.is_error("CLUSTERDOWN")) section_.refused("Some keys", "TYPE", type);
    const bool is_gone = type.text == "none" || size.kind == ParsedReply::Kind::kNull;
    if (is_gone || (type.is_error() && size.is_error())) return;
    if (!type.is_error()) key.type = type.text;
    key.has_size = !size.is_error();
    census_.has_all_sizes &= key.has_size;
    if (key.has_size) {
      key.bytes = static_cast<double>(std::max<int64_t>(size.integer, 1));
      if (memory_.is_outlier(key)) key.stands_for = 1;
      memory_.explain(key);
    }
    if (!type.is_error() && !rdb::is_supported_type_name(key.type))
      return census_.unsupported.add(key.type, key.db, key.name);
    census_.sample.add(std::move(key));
  }

  KeyNode& master_;
  const size_t index_;
  Census& census_;
  Section& section_;
  SourceMemory memory_;
  int64_t hidden_ = 0;  // keys that told neither their type nor their size
  bool is_sampled_ = false;
  bool is_whole_ = true;  // Each database has listed its keys.
};

// These limits decide which collections are packed or compressed. A move keeps them.
Status read_packing_options(Node& node, Options& options) {
  constexpr std::pair<const char*, int64_t Options::*> kLimits[] = {
      {"hash-max-listpack-entries", &Options::hash_max_listpack_entries},
      {"hash-max-listpack-value", &Options::hash_max_listpack_value},
      {"list-compress-depth", &Options::list_compress_depth},
      {"set-max-intset-entries", &Options::set_max_intset_entries},
      {"set-max-listpack-entries", &Options::set_max_listpack_entries},
      {"set-max-listpack-value", &Options::set_max_listpack_value},
      {"zset-max-listpack-entries", &Options::zset_max_listpack_entries},
      {"zset-max-listpack-value", &Options::zset_max_listpack_value}};
  for (const char* const pattern : {"*-max-*", "list-compress-depth"}) {
    Result<Answer> settings = node.ask({"CONFIG", "GET", pattern});
    RETURN_IF_ERROR(settings);
    for (const auto& [name, field] : kLimits) {
      if (const int64_t limit = parse_int(settings->field(name)).value_or(-1); limit >= 0)
        options.*field = limit;
    }
  }
  options.appendonly = node.info("aof_enabled") == "1";
  return Ok{};
}

Result<uint64_t> read_maxmemory(Node& node) {
  if (const std::optional<uint64_t> bytes = parse_uint(node.info("maxmemory"))) return *bytes;
  Result<Answer> setting = node.ask({"CONFIG", "GET", "maxmemory"});
  RETURN_IF_ERROR(setting);
  return parse_uint(setting->field("maxmemory")).value_or(0);
}

}  // namespace

Status take_server_census(std::span<KeyNode> masters, const CheckFlags& flags, Census& census,
                          Section& section) {
  for (KeyNode& master : masters) {
    auto listed = list_databases(master);
    RETURN_IF_ERROR(listed);
    census.has_all_types &= listed->has_value() && !master.refused().contains("SELECT");
    Result<uint64_t> maxmemory = read_maxmemory(master.node());
    RETURN_IF_ERROR(maxmemory);
    census.masters.push_back({listed->value_or(std::vector<DatabaseSize>()), *maxmemory});
    for (const DatabaseSize& database : census.masters.back().databases) census.count(database);
  }
  if (census.keys() == 0) return Ok{};
  RETURN_IF_ERROR(read_packing_options(masters[0].node(), census.options));
  census.options.maxmemory = census.masters[0].maxmemory;  // as in the printed file
  const double share = static_cast<double>(flags.sample) / static_cast<double>(census.keys());
  for (size_t i = 0; i < masters.size(); i++) {
    MasterCensus counter(masters[i], i, census, section);
    RETURN_IF_ERROR(
        counter.run(census.masters[i].databases, flags.is_full_scan ? 1 : std::min(share, 1.0)));
  }
  return Ok{};
}

}  // namespace cobnut::cli::check
