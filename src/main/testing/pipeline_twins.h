// Checks that a pipeline means the same as its commands one by one. One server gets a sequence of
// requests in one piece, and its twin gets each request after the end of the one before. All bytes
// that the two clients receive must be equal, and so must the keys afterwards.
//
// Both servers start each sequence alike, so a sequence fails in the same way when it runs alone.
// guarded_table.h lists the replies that cannot be compared.
#pragma once

#include <algorithm>
#include <cstdio>
#include <string>
#include <vector>

#include "base/hash.h"
#include "base/log.h"
#include "base/numbers.h"
#include "executor/locks/shard_guard.h"
#include "keyspace/upkeep.h"
#include "main/testing/request_generator.h"
#include "main/testing/socketless_server.h"
#include "rdb/codec.h"
#include "tests/support/frozen_clock.h"

namespace cobnut::testing {

struct TwinSetup {
  size_t threads;
  bool has_acl;  // the default user has a password, and the user `app` may not do everything
  bool is_full;  // It refuses writes. A server that evicts would choose its victims at random.
};
inline constexpr TwinSetup kTwinSetups[] = {{1, false, false}, {8, false, false}, {1, true, false},
                                            {8, true, false},  {1, false, true},  {8, true, true}};

struct PipelineCase {
  PipelineCase(const RequestGenerator& generator, Choices& choices)
      : logs_in(!choices.one_in(8)),
        busy_loop(choices.one_in(8) ? 1 + choices.below(7) : 0),
        busy_shards(static_cast<uint32_t>(choices.below(1 << 16))),
        busy_mode(choices.one_in(3) ? LockMode::kShared : LockMode::kExclusive),
        requests(generator.sequence(choices)) {}

  bool logs_in;  // as `app`, if there is such a user
  // With several threads, this loop holds these shards when the pipeline arrives. 0: none does.
  size_t busy_loop;
  uint32_t busy_shards;
  LockMode busy_mode;
  std::vector<Words> requests;
};

inline std::string printable_excerpt(Bytes bytes, size_t bytes_max) {
  std::string text;
  for (const char c : bytes.substr(0, bytes_max)) {
    if (c != '\r') text += c == '\n' ? ' ' : c >= ' ' && c <= '~' ? c : '?';
  }
  return bytes.size() > bytes_max ? text + "..." : text;
}

inline std::string describe_case(const PipelineCase& tried) {
  std::string text = "logs_in=" + std::to_string(tried.logs_in) +
                     " busy_loop=" + std::to_string(tried.busy_loop) + "\n";
  for (const Words& request : tried.requests) {
    for (const std::string& word : request) text += " \"" + printable_excerpt(word, 100) + "\"";
    text += "\n";
  }
  return text;
}

// Returns where the value of RESP ends that begins at `at`. It knows those that pushes have.
inline size_t end_of_pushed(Bytes bytes, size_t at) {
  const size_t line_end = bytes.find("\r\n", at);
  const int64_t size = parse_int(bytes.substr(at + 1, line_end - at - 1)).value_or(-1);
  size_t end = line_end + 2;
  if (bytes[at] == '$') return size < 0 ? end : end + static_cast<size_t>(size) + 2;
  for (int64_t i = 0; i < size; i++) end = end_of_pushed(bytes, end);
  return end;
}

// Removes the pushes that have this text after their first byte, and returns them.
inline std::string take_pushes(std::string& received, Bytes marker) {
  std::string pushes;
  for (size_t at = 0; (at = received.find(marker, at + 1)) != std::string::npos;) {
    at--;
    const size_t size = end_of_pushed(received, at) - at;
    pushes.append(received, at, size);
    received.erase(at, size);
  }
  return pushes;
}

// Pushes travel through a mailbox, so their place among the replies depends on timing. Each kind is
// therefore compared by itself, and not at all if the connection has closed before its end.
// Invalidations are left out, because one stands for all changes of a key in its batch.
inline std::string with_pushes_apart(std::string received, bool is_closed) {
  take_pushes(received, "2\r\n$10\r\ninvalidate\r\n");
  std::string pushes;
  for (const Bytes marker : {"3\r\n$7\r\nmessage\r\n", "4\r\n$8\r\npmessage\r\n",
                             "3\r\n$8\r\nsmessage\r\n", "4000000000.000000 ["})
    pushes += take_pushes(received, marker);
  return received + (is_closed ? "(closed)" : "(pushes)" + pushes);
}

// One of the two servers.
class PipelineTwin {
 public:
  explicit PipelineTwin(const TwinSetup& setup)
      : setup_(setup), node_(options_of(setup), setup.threads) {
    // This makes the server full at 512 MB, whatever its few keys take.
    node_.server.budget.publish(int64_t{1} << 30);
    if (setup.has_acl) {
      administer(encode_line("ACL|SETUSER|default|>pw") +
                 encode_line("ACL|SETUSER|app|on|>pw|+@all|-decr|-discard|~[^pr]*|%R~r*|&a"));
    }
    users_ = node_.server.users.all();
    for (const StartKey& key : kStartKeys)
      key_requests_.push_back(key.line.empty() ? "" : encode_line(key.line));
    load_scripts();
  }

  // Returns what the client has received, and then the keys.
  std::string run(const PipelineCase& tried, bool in_one_piece) {
    std::string result;
    reset_keys(tried);
    const FrozenClock clock(kNowS);
    {
      SocketlessServer::Peer peer(node_);
      if (setup_.has_acl && tried.logs_in) peer.send(encode_line("AUTH|app|pw"));
      std::string pipeline;
      for (const Words& request : tried.requests) {
        pipeline += encode(request);
        if (!in_one_piece) result += peer.send(std::exchange(pipeline, {}));
      }
      if (in_one_piece && setup_.threads > 1 && tried.busy_loop != 0)
        node_.occupy(tried.busy_loop, tried.busy_shards, tried.busy_mode);
      if (in_one_piece) result = peer.send(pipeline);
      const bool is_closed = peer.session.closing || peer.session.info().is_killed();
      result = with_pushes_apart(std::move(result), is_closed);
    }
    result += all_keys();
    undo_settings(tried);
    return result;
  }

 private:
  // Timers do not see the frozen clock. It is far in the future, so that they let nothing expire.
  static constexpr int64_t kNowS = 4'000'000'000;

  static Options options_of(const TwinSetup& setup) {
    Options options;
    options.shards = setup.threads == 1 ? 4 : 16;
    options.databases = 3;
    options.maxmemory = setup.is_full ? 512 << 20 : 0;
    options.maxmemory_policy = "noeviction";
    options.loglevel = LogLevel::kNothing;
    return options;
  }

  static std::string encode(const Words& words) {
    std::string bytes = "*" + std::to_string(words.size()) + "\r\n";
    for (const std::string& word : words) {
      bytes.append("$").append(std::to_string(word.size())).append("\r\n");
      bytes.append(word).append("\r\n");
    }
    return bytes;
  }
  static std::string encode_line(Bytes line) { return encode(words_in(line)); }

  // Runs requests that must succeed, for a client without limits.
  void administer(Bytes requests) {
    SocketlessServer::Peer admin(node_);
    node_.server.users.begin_as_default(admin.session, true);
    admin.session.client.over_limit = true;
    const std::string replies = admin.send(requests);
    const bool has_failed = replies.starts_with('-') || replies.contains("\n-");
    if (has_failed) fprintf(stderr, "%s", replies.c_str());
    ASSERT(!has_failed);
  }

  // Keys that the sequence does not name are left out, since they would take most of its time.
  void reset_keys(const PipelineCase& tried) {
    std::vector<Bytes> words;
    for (const Words& request : tried.requests)
      words.insert(words.end(), request.begin() + 1, request.end());
    std::string requests = encode_line("FLUSHALL");
    for (size_t i = 0; i < key_requests_.size(); i++) {
      if (std::ranges::count(words, kStartKeys[i].name) > 0) requests += key_requests_[i];
    }
    const FrozenClock earlier(kNowS - 1);
    administer(requests);
    free_dropped_values();
  }

  // A real server does that on its timer.
  void free_dropped_values() {
    for (Shard* shard : node_.server.shards) {
      const auto free_all = [shard] {
        while (shard->keyspace.upkeep().free_piece()) continue;
      };
      ASSERT(try_with_shard(node_.server, shard->lock.id(), free_all));
    }
  }

  // All servers of a process share their scripts and functions.
  void load_scripts() {
    std::string requests = encode({"FUNCTION", "LOAD", "REPLACE", std::string(kLibrary)});
    for (const Bytes script : kScripts) requests += encode({"SCRIPT", "LOAD", std::string(script)});
    administer(requests);
  }

  void undo_settings(const PipelineCase& tried) {
    const auto has = [&](Bytes command, Bytes subcommand = {}) {
      return std::ranges::any_of(tried.requests, [&](const Words& words) {
        return words[0] == command && words.size() > 1 &&
               (subcommand.empty() || words[1] == subcommand);
      });
    };
    if (has("acl")) node_.server.users.replace(nullptr, users_);
    if (has("client", "pause")) {
      node_.server.client_pause.end();
      administer(encode_line("CLIENT|UNPAUSE"));
    }
    if (has("config", "set")) {
      administer(encode({"CONFIG", "SET", "maxmemory", setup_.is_full ? "512mb" : "0",
                         "notify-keyspace-events", "", "import-mode", "no",
                         "hash-max-listpack-entries", "512"}));
    }
    if (has("script", "flush") || has("function")) load_scripts();
  }

  std::string all_keys() {
    std::vector<std::string> keys;
    for (Shard* shard : node_.server.shards) {
      if (shard->keyspace.stats().keys.get() == 0) continue;
      const auto list_keys = [&] {
        for (int db = 0; db < shard->keyspace.databases(); db++) {
          shard->keyspace.reader(db).with_expired().for_each([&](Bytes key, const Entry& entry) {
            if (entry.has_expiry() && entry.expiry_ms() < kNowS * 1000) return;
            keys.push_back("\n" + std::to_string(db) + ":" + std::string(key) + " " +
                           std::to_string(entry.expiry_ms()) + " " +
                           rdb::dump(entry, kNowS * 1000).value_or("(expired)"));
          });
        }
      };
      ASSERT(try_with_shard(node_.server, shard->lock.id(), list_keys));
    }
    std::ranges::sort(keys);
    std::string all;
    for (const std::string& key : keys) all += key;
    return all;
  }

  const TwinSetup setup_;
  SocketlessServer node_;
  acl::UserList users_;
  std::vector<std::string> key_requests_;  // one for each of kStartKeys
};

class PipelineTwins {
 public:
  explicit PipelineTwins(const TwinSetup& setup) : together_(setup), alone_(setup) {}

  // Returns nothing if the twins agree. Otherwise it describes the shortest failing part it finds.
  std::string failure_of(const PipelineCase& tried) {
    std::string failure = difference(tried);
    if (failure.empty()) return {};
    PipelineCase shortest = tried;
    for (size_t i = shortest.requests.size(); i-- > 0;) {
      PipelineCase shorter = shortest;
      shorter.requests.erase(shorter.requests.begin() + static_cast<ptrdiff_t>(i));
      if (std::string found = difference(shorter); !found.empty()) {
        shortest = std::move(shorter);
        failure = std::move(found);
      }
    }
    return describe_case(shortest) + failure;
  }

 private:
  std::string difference(const PipelineCase& tried) {
    const std::string together = together_.run(tried, true), alone = alone_.run(tried, false);
    if (together == alone) return {};
    const ptrdiff_t at = std::ranges::mismatch(together, alone).in1 - together.begin();
    const auto from = static_cast<size_t>(std::max<ptrdiff_t>(at - 100, 0));
    return "in one piece: " + printable_excerpt(Bytes(together).substr(from), 400) +
           "\none by one:   " + printable_excerpt(Bytes(alone).substr(from), 400) + "\n";
  }

  PipelineTwin together_, alone_;
};

// What twins need of the process. It must outlive them.
class TwinProcess {
 public:
  TwinProcess() {
    set_command_table(&GuardedTable::get());
    set_hash_seed(1);
    log::set_level(log::Level::kNothing);
  }
  ~TwinProcess() {
    set_command_table(nullptr);
    set_hash_seed(old_seed_);
    log::set_level(log::Level::kNotice);
  }
  TwinProcess(const TwinProcess&) = delete;
  TwinProcess& operator=(const TwinProcess&) = delete;

 private:
  const uint64_t old_seed_ = hash_seed();
};

}  // namespace cobnut::testing
