// TestArchive is a bucket in memory, for unit tests. It can also make up histories, whose times are
// small numbers and whose pieces cannot be decoded.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "archive/catalog.h"

namespace cobnut::archive::testing {

struct TestArchive final : Bucket {
  Status put(const std::string& name, Bytes content) override {
    if (before_put) RETURN_IF_ERROR(before_put(name, content));
    objects[name] = content;
    return Ok{};
  }
  Result<std::optional<std::string>> get(const std::string& name) override {
    if (reads_refused && refused.contains(name)) return Error{"cannot read " + name};
    return objects.contains(name) ? std::optional(objects[name]) : std::nullopt;
  }
  Status list(const std::string& directory, const Visit& visit) override {
    if (is_away) return Error{"the bucket is away"};
    if (before_list) before_list(directory);
    for (const auto& [name, content] : objects) {
      if (name.starts_with(directory)) visit(name, content.size());
    }
    return Ok{};
  }
  Status remove(const std::string& name) override {
    if (refused.contains(name)) return Error{"cannot delete " + name};
    if (removals_left-- == 0) return Error{"the bucket is away"};
    objects.erase(name);
    return Ok{};
  }
  void cancel() override {}

  // Adds a history that has one base at `since_ms`, and its last change at `until_ms`.
  History add_history(int64_t since_ms, int64_t until_ms, const History* parent = nullptr) {
    History history;
    history.name = history.newest_base.history = new_history_name(since_ms);
    history.keep_ms = 1000;
    history.since_ms = since_ms;
    history.changed_ms = history.until_ms = until_ms;
    if (parent != nullptr) {
      history.parent = parent->name;
      history.ancestors = parent->ancestors;
      history.ancestors.insert(history.ancestors.begin(), parent->name);
    }
    add_base(history, since_ms);
    return history;
  }

  // Adds a base that lists one piece, and one piece of the stream after it. The base lists `old` if
  // that is given, and else a new piece. Returns the listed piece.
  PieceId add_base(History& history, int64_t time_ms, const std::optional<PieceId>& old = {}) {
    const uint64_t number = ++history.newest_base.number;
    history.newest_base.time_ms = time_ms;
    history.stream_pieces = number;
    const PieceId own{{history.name, Series::Kind::kBase}, number};
    objects[own.name()] = objects[PieceId{{history.name}, number}.name()] = "piece";
    Base base{.next_stream_piece = number, .next_base_piece = number + 1};
    base.files[{.number = 1}].append({old.value_or(own), 1});
    objects[history.newest_base.name()] = encode_base(history.newest_base.name(), base);
    publish(history);
    return old.value_or(own);
  }

  void publish(const History& history) {
    const VersionId id{history.name, 1};
    objects[id.name()] = encode_history(id, history);
  }

  std::map<std::string, std::string> objects;
  std::function<void(const std::string& directory)> before_list;
  std::function<Status(const std::string& name, Bytes content)> before_put;  // It may fail the put.
  std::set<std::string> refused;    // These objects cannot be deleted.
  bool reads_refused = true;        // They cannot be read either.
  bool is_away = false;             // Listings fail.
  size_t removals_left = SIZE_MAX;  // After so many removals, one fails.
};

}  // namespace cobnut::archive::testing
