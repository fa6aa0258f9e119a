#include "archive/owner/standing.h"

#include <algorithm>
#include <utility>

#include "archive/format/names.h"
#include "base/quoting.h"
#include "command_api/changes/record.h"
#include "executor/locks/shard_guard.h"
#include "persist/change_feed.h"
#include "server_state/server.h"
#include "server_state/stores.h"

namespace cobnut::archive {
namespace {

constexpr Bytes kRoleRecord = "archive-role", kOriginRecord = "archive-origin";
constexpr Bytes kSilent = "silent ";

std::vector<std::string> words_of_record(Bytes text) {
  return split_quoted(text).value_or(std::vector<std::string>());
}

std::string role_text(Role role, const std::string& url) {
  switch (role) {
    case Role::kOwner:
      break;
    case Role::kPromoted:
      return "promoted";
    case Role::kGuest:
      return "guest";
    case Role::kCopy:
      return "copy " + in_quotes(url);
    case Role::kSuccessor:
      return "successor " + in_quotes(url);
  }
  return "";
}

}  // namespace

std::string Origin::encode() const {
  std::string text = (is_copy ? "copy " : "waiting ") + in_quotes(shard) + " " + in_quotes(history);
  for (const auto& [name, value] : place) text += " " + in_quotes(name) + " " + in_quotes(value);
  return text;
}

std::optional<Origin> Origin::decode(Bytes text) {
  const std::vector<std::string> words = words_of_record(text);
  if (words.size() < 3) return std::nullopt;
  Origin origin{words[0] == "copy", words[1], words[2], {{"url", ""}}};
  for (size_t i = 3; i + 1 < words.size(); i += 2) origin.place[words[i]] = words[i + 1];
  return origin;
}

std::string records_of_restore(Role role, Origin origin) {
  origin.is_copy = role == Role::kCopy;
  const std::pair<Bytes, std::string> records[] = {
      {kRoleRecord, role_text(role, origin.url())},
      {kOriginRecord, role == Role::kSuccessor ? "" : origin.encode()}};
  std::string encoded;
  for (const auto& [name, value] : records) {
    const Bytes argv[] = {ReplicaSetRecords::kCommand, name, value};
    append_record(encoded, {.key_index = 0, .argv = argv});
  }
  return encoded;
}

std::vector<std::string> lineage_of(const Server& server) {
  std::vector<std::string> names = words_of_record(server.replica_set_records.get(kLineageRecord));
  std::erase_if(names, [](const std::string& each) { return !is_history_name(each); });
  return names;
}

// Returns this server's role for the archive at `url`. If the stored role is for another URL, the
// result is kGuest. The two URLs may name the same archive, so the server must first check for a
// live owner, as a guest does.
Role Standing::role_at(const std::string& url) const {
  const std::optional<Origin> from = origin();
  const bool is_restored_there = from && from->url() == url;
  if (is_restored_there && from->is_copy) return Role::kCopy;
  const std::string text = server_.replica_set_records.get(kRoleRecord);
  for (const Role role : {Role::kOwner, Role::kPromoted, Role::kCopy, Role::kSuccessor}) {
    if (text == role_text(role, url) && (role == Role::kCopy || !is_restored_there)) return role;
  }
  return Role::kGuest;
}

std::optional<Origin> Standing::origin() const {
  const std::string text = server_.replica_set_records.get(kOriginRecord);
  return text.starts_with(kSilent) ? std::nullopt : Origin::decode(text);
}

std::optional<Origin> Standing::watched() const {
  std::string text = server_.replica_set_records.get(kOriginRecord);
  if (text.starts_with(kSilent)) text.erase(0, kSilent.size());
  const std::optional<Origin> origin = Origin::decode(text);
  return origin && !origin->is_copy ? origin : std::nullopt;
}

void Standing::set_role(Role role, const std::string& url) {
  post_record(kRoleRecord, role_text(role, url));
}

void Standing::set_origin(const std::optional<Origin>& origin) {
  post_record(kOriginRecord, origin ? origin->encode() : "");
}

void Standing::set_silent_owner(const Origin& owner) {
  post_record(kOriginRecord, std::string(kSilent) + owner.encode());
}

void Standing::decide(Role role, const std::string& url, Effects* effects) {
  Origin from = origin().value_or(Origin::of_copy(url));
  from.is_copy = true;
  ReplicaSetRecords& records = server_.replica_set_records;
  records.set(effects, kOriginRecord, role == Role::kCopy ? from.encode() : "");
  if (!url.empty()) records.set(effects, kRoleRecord, role_text(role, url));
}

void Standing::post_record(Bytes name, std::string value) {
  std::string before = server_.replica_set_records.get(name);
  if (before == value) return;
  post_with_all_shards(
      server_, [&server = server_, &feed = feed_, name, value = std::move(value),
                before = std::move(before), role_epoch = server_.replication.role_epoch.load()] {
        const bool is_same_role = !server.replication.is_replica.load() &&
                                  server.replication.role_epoch.load() == role_epoch;
        if (!is_same_role || server.lifecycle.phase() == Phase::kLastSave) return;
        if (server.replica_set_records.get(name) != before) return;
        if (feed.stream().readers().empty()) {
          server.replica_set_records.set(nullptr, name, value);
        } else {
          feed.write_replica_set_record(name, value);
        }
      });
}

bool is_locked_out(const Server& server) {
  return std::ranges::any_of(server.stores.all(),
                             [](const StorePointer& store) { return store->stats().is_fenced; });
}

}  // namespace cobnut::archive
