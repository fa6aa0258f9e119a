#include "http/keys/key_browser.h"

#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "command_api/scan_arguments.h"
#include "commands/values.h"
#include "http/keys/key_names.h"
#include "http/keys/shard_reads.h"
#include "http/keys/stream_groups.h"
#include "http/keys/value_preview.h"
#include "keyspace/maps/map_table.h"
#include "server_state/cluster.h"
#include "server_state/key_distribution.h"

namespace cobnut::http {
namespace {

constexpr size_t kBrowsePageKeys = 50;  // the last step may add some more
constexpr size_t kBrowseStepKeys = 16;  // about so many are copied under one lock
constexpr int64_t kBrowseMaxUs = 5000;
constexpr StreamGroups::Limits kGroupsOfOneKey = {.groups = StreamGroups::kReadMax,
                                                  .consumers = 200};

Json ttl_json(int64_t expiry_ms, int64_t now_ms) {
  return expiry_ms == kNoExpiry ? Json() : Json(expiry_ms - now_ms);
}

class BrowsePage {
 public:
  BrowsePage(Server& server, const KeyPermissions& permissions, const BrowseRequest& request)
      : server_(server),
        permissions_(permissions),
        request_(request),
        empty_(server, request.db),
        cursor_(request.cursor) {}

  Json::Members fill() {
    const int64_t end_us = monotonic_clock_us() + kBrowseMaxUs;
    ShardRead result = server_.lifecycle.has_data() ? ShardRead::kDone : ShardRead::kLoading;
    bool is_complete = false;
    while (result == ShardRead::kDone && !is_complete && keys_.size() < kBrowsePageKeys) {
      result = step();
      is_complete = result == ShardRead::kDone && cursor_ == kScanEnd;
      if (monotonic_clock_us() >= end_us) break;
    }
    return {
        {"state", state_text(result)},
        {"keys", Json::array(keys_)},
        {"cursor", is_complete ? Json() : Json(cursor_)},
        {"progress", is_complete ? 1.0F : static_cast<float>(scan_cursor_slot(cursor_)) / kSlots}};
  }

 private:
  struct Seen {
    size_t at, size;  // where the key's name lies in names_
    Type type;
    bool is_cold;
    int64_t expiry_ms;
  };

  ShardRead step() {
    const size_t shard = server_.shards.index_of_slot(scan_cursor_slot(cursor_));
    if (const size_t next = empty_.skip(shard); next != shard) {
      cursor_ = scan_cursor_at(server_.shards.first_slot(next));
      return ShardRead::kDone;
    }
    const auto read = [this](Keyspace& keyspace, const HiddenSlots& hidden) {
      copy(keyspace, hidden);
    };
    const ShardRead result = try_read_shard(server_, shard, read);
    keep_matches();
    return result;
  }

  void copy(const Keyspace& keyspace, const HiddenSlots& hidden) {
    const auto visit = [&](Bytes key, const Entry& entry) {
      if (hidden.hides(key)) return;
      const Bytes name = truncate_name(key);
      seen_.push_back(
          {names_.size(), name.size(), entry.type(), entry.is_cold(), entry.expiry_ms()});
      names_ += name;
    };
    now_ms_ = keyspace.now_ms();
    cursor_ = keyspace.reader(request_.db).scan(cursor_, kBrowseStepKeys, visit);
  }

  // A pattern may be costly, so no shard is held here.
  void keep_matches() {
    const ScanPattern pattern{request_.pattern};
    for (const Seen& key : seen_) {
      const Bytes name = Bytes(names_).substr(key.at, key.size);
      if (!permissions_.may_read(name, is_truncated_name(name)) || !pattern.takes(name)) continue;
      keys_.push_back(named_key_json(name, is_truncated_name(name), request_.db,
                                     {{"type", type_name(key.type)},
                                      {"isCold", key.is_cold},
                                      {"ttlMs", ttl_json(key.expiry_ms, now_ms_)}}));
    }
    seen_.clear();
    names_.clear();
  }

  Server& server_;
  const KeyPermissions& permissions_;
  const BrowseRequest& request_;
  EmptyShards empty_;
  uint64_t cursor_;
  std::vector<Json> keys_;

  // What the last step has copied.
  std::string names_;
  std::vector<Seen> seen_;
  int64_t now_ms_ = 0;
};

Json::Members key_metadata(const Keyspace& keyspace, int db, Found found) {
  const Entry& entry = *found.entry;
  const std::string& map = keyspace.map_table().policy_of(db, entry.key()).name;
  const std::optional<uint64_t> length = value_length(entry);
  return {{"type", type_name(entry.type())},
          {"encoding", encoding_name(entry)},
          {"bytes", keyspace.memory_of(db, found)},
          {"length", length ? Json(*length) : Json()},
          {"ttlMs", ttl_json(entry.expiry_ms(), keyspace.now_ms())},
          {"isMapTtl", entry.has_map_ttl()},
          {"map", map.empty() ? Json() : Json(map)},
          {"coldBytes", entry.is_cold() ? Json(entry.plain_size()) : Json()},
          {"compressedBytes", entry.is_compressed() ? Json(entry.stored().size()) : Json()}};
}

// nullptr: the value may be shown.
const char* why_no_preview(const KeyPermissions& permissions, const Entry& entry) {
  if (!permissions.shows_values()) return "off";
  if (!permissions.may_see_value(entry.key(), entry.type())) return "forbidden";
  return entry.is_cold() ? "cold" : nullptr;
}

Json key_slot_json(const ClusterView& cluster, Bytes key) {
  const uint32_t slot = key_slot(key);
  const NodeView* const owner = cluster.owner_of(slot);
  if (owner == nullptr) return Json::object({{"number", slot}, {"owner", "nobody"}});
  const char* const other = owner->id == cluster.myself().master_id ? "master" : "other";
  return Json::object({{"number", slot},
                       {"owner", owner == &cluster.myself() ? "myself" : other},
                       {"host", owner->hostname.empty() ? owner->ip : owner->hostname},
                       {"port", owner->port_for(false)}});
}

}  // namespace

Json::Members browse_keys(Server& server, const KeyPermissions& permissions,
                          const BrowseRequest& request) {
  return BrowsePage(server, permissions, request).fill();
}

Json::Members describe_key(Server& server, const KeyPermissions& permissions, int db, Bytes key) {
  Json::Members members;
  std::optional<ValuePreview> preview;
  std::optional<StreamGroups> groups;
  const auto read = [&](const Keyspace& keyspace, Found found) {
    members = key_metadata(keyspace, db, found);
    if (const char* const reason = why_no_preview(permissions, *found.entry)) {
      members.emplace_back("noPreview", reason);
    } else {
      preview = preview_of(*found.entry, keyspace.now_ms());
    }
    if (found->type() != Type::kStream || !permissions.may_see_groups(key)) return;
    StreamGroups::Limits limits = kGroupsOfOneKey;
    if (!permissions.may_see_consumers(key)) limits.consumers = 0;
    groups.emplace(*found.entry, keyspace.now_ms(), limits);
  };
  const char* state = "forbidden";
  if (permissions.may_read(key)) {
    const ShardRead result = try_read_key(server, db, key, read);
    state = result == ShardRead::kDone && members.empty() ? "absent" : state_text(result);
  }
  members.emplace_back("state", state);
  members.emplace_back("name", Json::long_text(key, kLinkedNameBytesMax));
  if (preview) members.emplace_back("preview", preview_json(*preview));
  if (groups) members.emplace_back("stream", groups->to_json());
  if (server.cluster.shows_slots())
    members.emplace_back("slot", key_slot_json(*server.cluster.cluster->view(), key));
  return members;
}

}  // namespace cobnut::http
