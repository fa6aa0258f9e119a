// What a client can find out of a key, as text: for tests that compare two servers.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "commands/testing/test_requests.h"
#include "commands/testing/test_server.h"
#include "keyspace/values/collection.h"
#include "types/stream/stream.h"

namespace cobnut::testing {

// The pending entries and the consumers of all groups: XINFO would also say when they were seen.
inline std::string groups_of(const StreamValue& stream) {
  std::string text;
  for (auto at = stream.groups().first(); at; at.next()) {
    const ConsumerGroup& group = **at;
    text += "\n  group " + std::string(group.name()) + " read " + std::to_string(group.last_id.ms) +
            "-" + std::to_string(group.last_id.seq) + " " + std::to_string(group.entries_read);
    for (auto each = group.consumers().first(); each; each.next())
      text += " " + std::string((*each)->name());
    for (auto each = group.pending().first(); each; each.next()) {
      const PendingEntry entry = *each;
      text += "\n    " + std::to_string(entry.id.ms) + "-" + std::to_string(entry.id.seq) + " " +
              std::string(owner_name(entry)) + " " + std::to_string(entry.idle_since_ms()) + " " +
              std::to_string(entry.deliveries);
    }
    for (auto each = group.released().first(); each; each.next())
      text += "\n    released " + std::string(StreamIdText().of(each->id));
  }
  if (const Producers* producers = stream.producers()) {  // each server expires iids by itself
    text += "\n  producers " + std::to_string(producers->limits.seconds) + " " +
            std::to_string(producers->limits.iids) + " " + std::to_string(producers->added);
  }
  return text + "\n  ids " + std::to_string(stream.last_id().ms) + "-" +
         std::to_string(stream.last_id().seq) + " " + std::to_string(stream.max_deleted_id().ms) +
         "-" + std::to_string(stream.max_deleted_id().seq) + " added " +
         std::to_string(stream.entries_added());
}

// The elements of a reply, each with the deadline that `ask` tells; `each`: strings per element.
inline std::string with_deadlines(TestServer& server, const std::string& key, Strings parts,
                                  size_t each, const char* ask, const char* list) {
  std::set<std::string> elements;
  for (size_t i = 0; i + each <= parts.size(); i += each) {
    std::string text = parts[i];
    if (each > 1)
      text += " " + (parts[i + 1] == "-0" ? "0" : parts[i + 1]);  // small sets have none
    elements.insert(text + " " + server.run({ask, key, list, "1", parts[i]}));
  }
  std::string text;
  for (const std::string& element : elements) text += "\n  " + element;
  return text;
}

// The strings of an array, as run() shows it.
inline Strings elements_of(std::string reply) {
  if (reply.size() < 2) return {};
  reply = reply.substr(1, reply.size() - 2);
  Strings parts = split_line(reply);
  std::erase(parts, ",");
  return parts;
}

inline Found found_in(TestServer& server, const std::string& key) {
  const Key name{Bytes(key)};
  Shard& shard = server.server.shards.of(name.position);
  return shard.keyspace.peek(server.client.db, name);
}

inline std::string content_of(TestServer& server, const std::string& key, const std::string& type) {
  if (type == "+string") return server.run({"get", key});
  if (type == "+ReJSON-RL") return server.run({"json.get", key});
  if (type == "+MBbloom--" || type == "+trietype0") return server.run({"dump", key});
  if (type == "+list") return server.run({"lrange", key, "0", "-1"});
  if (type == "+set")
    return with_deadlines(server, key, elements_of(server.run({"smembers", key})), 1,
                          "spexpiretime", "members");
  if (type == "+zset")
    return with_deadlines(server, key,
                          elements_of(server.run({"zrange", key, "0", "-1", "withscores"})), 2,
                          "zpexpiretime", "members");
  if (type == "+hash")
    return with_deadlines(server, key, elements_of(server.run({"hgetall", key})), 2, "hpexpiretime",
                          "fields");
  return server.run({"xrange", key, "-", "+"}) +
         groups_of(*static_cast<const StreamValue*>(found_in(server, key)->collection()));
}

// All that a client could find out of a key, but when it was last used. Expired members alone are
// nothing: they wait to be removed.
inline std::string view_of(TestServer& server, int db, const std::string& key) {
  const int before = std::exchange(server.client.db, db);
  const std::string type = server.run({"type", key});
  std::string text = "nothing";
  if (type != "+none") {
    const std::string content = content_of(server, key, type);
    if (!content.empty()) {
      text = type + " " + server.run({"pexpiretime", key}) + " " + content;
      if (found_in(server, key)->is_sticky()) text += " stays";
    }
  }
  server.client.db = before;
  return text;
}

}  // namespace cobnut::testing
