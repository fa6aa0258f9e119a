#include "persist/snapshot/aof_import.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/format.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/quoting.h"
#include "base/text.h"
#include "executor/locks/shard_guard.h"
#include "executor/replay.h"
#include "executor/slot_purge.h"
#include "executor/tier/loading.h"
#include "keyspace/upkeep.h"
#include "keyspace/values/lazy_free_debt.h"
#include "persist/file_bytes.h"
#include "persist/snapshot/aof_dialect.h"
#include "persist/snapshot/dump_file.h"
#include "persist/snapshot/skipped_commands.h"
#include "server_state/compression.h"

namespace cobnut {
namespace {

using Argv = std::vector<Bytes>;

// -- the manifest

struct AofPart {
  std::string path;
  int64_t number = 0;
  bool is_base = false;
};

// Lines such as: file appendonly.aof.1.incr.aof seq 1 type i
Result<std::vector<AofPart>> read_manifest(const std::string& path, const std::string& directory) {
  auto file = FileBytes::read(path);
  if (!file.ok()) return Error{path + ": " + file.error()};
  std::vector<AofPart> parts;
  for (Bytes rest = (*file)->bytes(); !rest.empty();) {
    const Bytes line = take_until(rest, '\n');
    if (line.empty() || line[0] == '#') continue;
    const auto argv = split_quoted(line);
    AofPart part;
    char type = 0;
    for (size_t i = 0; argv && i + 1 < argv->size(); i += 2) {
      const std::string& value = (*argv)[i + 1];
      if ((*argv)[i] == "file") part.path.assign(directory).append("/").append(value);
      if ((*argv)[i] == "seq") part.number = parse_int(value).value_or(0);
      if ((*argv)[i] == "type" && value.size() == 1) type = value[0];
    }
    if (part.path.empty() || part.path.find('/', directory.size() + 1) != std::string::npos ||
        part.number <= 0 || (type != 'b' && type != 'i' && type != 'h'))
      return Error{path + ": cannot read the line " + in_quotes(line)};
    part.is_base = type == 'b';
    if (type != 'h') parts.push_back(std::move(part));  // h: an old file that is to be deleted
  }
  // A server that has just begun names a file already, so this one has lost its content.
  if (parts.empty()) return Error{path + ": it names no file to read"};
  std::ranges::stable_sort(parts, [](const AofPart& a, const AofPart& b) {
    return a.is_base != b.is_base ? a.is_base : a.number < b.number;
  });
  return parts;
}

// -- commands

// The requests of a file, as clients send them. Lines that begin with # are notes.
class AofRequests {
 public:
  AofRequests(FileBytes& file, size_t begin)
      : file_(file), rest_(file.all().data() + begin, 0), begin_(rest_.data()) {}

  enum class Next : uint8_t { kRequest, kEnd, kTorn, kMalformed };
  Next next(Argv* argv) {
    for (;;) {
      const Next read = next_there(argv);
      if ((read != Next::kTorn && read != Next::kEnd) || !bring_more()) return read;
    }
  }
  size_t offset() const { return static_cast<size_t>(rest_.data() - begin_); }
  // The arguments of all requests so far are void.
  void forget() { file_.forget(rest_.data()); }

 private:
  // Finds the next request in the bytes that are in memory.
  Next next_there(Argv* argv) {
    while (rest_.starts_with('#')) {
      const size_t end = rest_.find('\n');
      if (end == Bytes::npos) return Next::kTorn;
      rest_.remove_prefix(end + 1);
    }
    if (rest_.empty()) return Next::kEnd;
    const Bytes before = rest_;
    const Next read = read_request(argv);
    if (read != Next::kRequest) rest_ = before;
    return read;
  }
  // Twice as many as before: a long request is read again each time. False: there are no more.
  bool bring_more() {
    const Bytes all = file_.all();
    const auto left = static_cast<size_t>(all.data() + all.size() - rest_.data());
    const size_t before = rest_.size();
    if (before < left) {
      const char* const end = file_.bring(rest_.data() + std::min(left, 2 * before + 1));
      rest_ = {rest_.data(), static_cast<size_t>(end - rest_.data())};
    }
    return rest_.size() > before;
  }

  Next read_request(Argv* argv) {
    int64_t count = 0;
    if (const Next read = read_number('*', &count); read != Next::kRequest) return read;
    if (count <= 0) return Next::kMalformed;
    argv->clear();
    for (int64_t i = 0; i < count; i++) {
      int64_t size = 0;
      if (const Next read = read_number('$', &size); read != Next::kRequest) return read;
      if (size < 0) return Next::kMalformed;
      if (rest_.size() < 2 || static_cast<uint64_t>(size) > rest_.size() - 2) return Next::kTorn;
      argv->push_back(rest_.substr(0, static_cast<size_t>(size)));
      rest_.remove_prefix(static_cast<size_t>(size));
      if (!rest_.starts_with("\r\n")) return Next::kMalformed;
      rest_.remove_prefix(2);
    }
    return Next::kRequest;
  }
  Next read_number(char mark, int64_t* number) {
    constexpr size_t kLineMax = 32;  // bytes
    const size_t end = rest_.substr(0, kLineMax).find("\r\n");
    if (end == Bytes::npos) return rest_.size() < kLineMax ? Next::kTorn : Next::kMalformed;
    const auto value = parse_int(rest_.substr(1, end - 1));
    if (rest_[0] != mark || !value) return Next::kMalformed;
    *number = *value;
    rest_.remove_prefix(end + 2);
    return Next::kRequest;
  }

  FileBytes& file_;
  Bytes rest_;  // what is in memory of it
  const char* const begin_;
};

class Importer {
 public:
  Importer(Server& server, const AofImportOptions& how)
      : server_(server), how_(how), replay_(server) {
    replay_.accept_scripts();
  }

  Status add(const std::string& path, bool is_last) {
    auto opened = FileBytes::open(path);
    if (!opened.ok()) return Error{path + ": " + opened.error()};
    FileBytes& file = **opened;
    size_t begin = 0;
    if (begins_as_dump(file)) {
      Result<rdb::FileInfo> dump = load_dump_part(server_, file);
      if (!dump.ok()) return Error{path + ": " + dump.error()};
      begin = dump->bytes;
      replay_.set_speaks_valkey(dump->is_of_valkey);
    }
    Status added = add_requests(file, begin, is_last);
    if (!file.problem().empty()) added = Error{file.problem()};
    if (!added.ok()) return Error{path + ": " + added.error()};
    if (is_last) server_.compression.end_loading();
    server_.saving.loaded_bytes.fetch_add(file.all().size());
    return added;
  }
  uint64_t failures() const { return failures_; }
  const std::string& first_failure() const { return first_failure_; }

 private:
  static bool begins_as_dump(FileBytes& file) {
    constexpr Bytes kRedis = "REDIS", kValkey = "VALKEY";
    char head[kValkey.size()];
    if (file.all().size() < sizeof head || !file.copy(0, head, sizeof head)) return false;
    const Bytes bytes(head, sizeof head);
    return bytes.starts_with(kRedis) || bytes == kValkey;
  }

  Status add_requests(FileBytes& file, size_t begin, bool is_last) {
    AofRequests requests(file, begin);
    Argv argv;
    for (;;) {
      const size_t at = requests.offset();
      if (!in_transaction_) requests.forget();
      const AofRequests::Next next = requests.next(&argv);
      if (!file.problem().empty()) return Ok{};  // the caller looks at it
      if (next == AofRequests::Next::kMalformed)
        return Error{formatted("no command can be read at byte {} of its commands", at)};
      const bool torn =
          next == AofRequests::Next::kTorn || (next == AofRequests::Next::kEnd && in_transaction_);
      if (torn) return note_torn_end(is_last);
      if (next == AofRequests::Next::kEnd) return Ok{};
      argv[0] = replay_.with_original_name(argv)[0];
      RETURN_IF_ERROR(take(argv));
    }
  }

  // A transaction without its end is left out, too.
  Status note_torn_end(bool is_last) {
    if (!is_last) return Error{"it is truncated, and other files follow it"};
    if (!how_.cuts_torn_end)
      return Error{"it is truncated; to start without its end, set aof-load-truncated to yes"};
    log::warning("aof", "the append-only file is truncated: its last command is skipped");
    return Ok{};
  }

  Status take(const Argv& argv) {
    if (equal_ignore_case(argv[0], "multi")) {
      in_transaction_ = true;
      return Ok{};
    }
    if (equal_ignore_case(argv[0], "exec")) {
      in_transaction_ = false;
      for (const Argv& queued : std::exchange(queued_, {})) {
        RETURN_IF_ERROR(run(queued));
      }
      return Ok{};
    }
    if (!in_transaction_) return run(argv);
    queued_.push_back(argv);
    return Ok{};
  }

  Status run(const Argv& argv) {
    if (equal_ignore_case(argv[0], "select") && argv.size() == 2) {
      const auto db = parse_int(argv[1]);
      if (!db || *db < 0) return Error{"it has a database " + printable(argv[1], 32)};
      const int databases = server_.shards[0]->keyspace.databases();
      RETURN_IF_ERROR(check_database(*db, databases));
      db_ = static_cast<int>(*db);
      return Ok{};
    }
    if (std::optional<SlotPurge> purge = SlotPurge::of(argv)) {
      while (purge->step(server_, nullptr)) {
      }
      make_room_after(argv);
      return Ok{};
    }
    if (const auto skipped = as_skipped_command(server_, argv, db_)) return skip(*skipped);
    const auto others = translate_request(argv);
    if (!others) return run_here(argv);
    for (const std::vector<std::string>& other : *others) {
      RETURN_IF_ERROR(run_here(Argv(other.begin(), other.end())));
    }
    return Ok{};
  }

  Status skip(const SkippedCommand& skipped) {
    server_.saving.commands_skipped.fetch_add(1);
    if (skipped.replaced_key)
      RETURN_IF_ERROR(replay_.run_request(Argv{"del", *skipped.replaced_key}, skipped.db));
    return Ok{};
  }

  Status run_here(const Argv& argv) {
    delay_load(server_);
    auto failed = replay_.run_request(argv, db_);
    if (failed.ok() && replay_.has_met_tier_fault())
      return Error{"the command " + printable(argv[0], kNameShown) + " replied " +
                   log::error_reply(*failed, failed->size())};
    make_room_after(argv);
    // The other server has carried it out, so it knows more than this one.
    if (failed.ok() && *failed == kSyntaxError) {
      failed = Error{"the command " + printable(argv[0], kNameShown) + " has an unknown option"};
    }
    // Nobody knows which writes of a script are missing after an error.
    if (failed.ok() && !failed->empty() && to_lower(argv[0]).starts_with("eval"))
      failed = Error{"a script fails with " + log::error_reply(*failed, kNameShown)};
    if (!failed.ok()) {
      std::string key = argv.size() > 1 && !log::hides_user_data()
                            ? " (" + in_quotes(argv[1].substr(0, kNameShown)) + ")"
                            : "";
      return Error{failed.error() + key +
                   ". If this server has no such type, delete the key on the server that wrote the "
                   "file and run BGREWRITEAOF there, or set skip-unsupported-keys to yes"};
    }
    if (!failed->empty() && failures_++ == 0)
      first_failure_ = log::error_reply(*failed, failed->size());
    return Ok{};
  }

  // Frees, compresses and demotes. To compress, it visits all shards only once in so many requests
  // that this is cheap: a new dictionary also concerns the shards that get no more keys.
  void make_room_after(const Argv& argv) {
    if (lazy_free_debt.values_wait()) free_dropped(server_);
    if (server_.tier == nullptr && !server_.shards[0]->keyspace.compresses()) return;
    const auto settle = [](Shard* shard) {
      shard->repacker.compress_loaded();
      shard->publish_memory();
    };
    std::vector<Position> keys;
    if (requests_++ % server_.shards.size() == 0 ||
        !add_replayed_keys(server_, replayed_row(argv), argv, keys))
      std::ranges::for_each(server_.shards, settle);
    for (const Position position : keys) settle(&server_.shards.of(position));
    demote_published(server_, server_.shards.all());
  }

  static constexpr Bytes kSyntaxError = "-ERR syntax error";
  static constexpr size_t kNameShown = 512;  // bytes

  Server& server_;
  const AofImportOptions& how_;
  Replay replay_;
  int db_ = 0;
  bool in_transaction_ = false;
  std::vector<Argv> queued_;  // views of the file
  uint64_t requests_ = 0;     // that make_room_after() has seen
  uint64_t failures_ = 0;     // commands that replied an error, as they did before
  std::string first_failure_;
};

// Holds all shards and ignores expiry, since a later command may prolong the life of a key.
class ShardsAtImport {
 public:
  explicit ShardsAtImport(Server& server) : server_(server), reads_(server.options) {
    lock_shards(server, server.shards.all());
    for (Shard* shard : server.shards) {
      shard->keyspace.upkeep().set_active_expire(false);
      shard->keyspace.set_time({monotonic_clock_ms(), kBeforeAllExpiry});
    }
  }
  ~ShardsAtImport() {
    for (Shard* shard : server_.shards) {
      shard->keyspace.upkeep().set_active_expire(true);
      shard->advance_clock(monotonic_clock_ms());
      shard->publish_all_memory();
    }
    unlock_shards(server_, server_.shards.all());
  }

 private:
  Server& server_;
  const OptionsReadGuard reads_;
};

// An error if that can't be seen, as in a directory that this user may not enter: a server that
// took it for "no" would start without the keys.
Result<bool> is_there(const std::string& path) {
  if (access(path.c_str(), F_OK) == 0) return true;
  if (errno == ENOENT || errno == ENOTDIR) return false;
  return Error{"cannot look for " + path + ": " + strerror(errno)};
}

// The files to read, in their order; none: Redis has left none.
Result<std::vector<AofPart>> find_parts(const std::string& directory, const AofImportOptions& how) {
  const std::string subdirectory = directory + "/" + how.directory;
  const std::string manifest = subdirectory + "/" + how.name + ".manifest";
  auto found = is_there(manifest);
  RETURN_IF_ERROR(found);
  if (*found) return read_manifest(manifest, subdirectory);
  const std::string single = directory + "/" + how.name;
  found = is_there(single);
  RETURN_IF_ERROR(found);
  std::vector<AofPart> parts;
  if (*found) parts.push_back({.path = single});
  return parts;
}

}  // namespace

Result<bool> import_aof(Server& server, const std::string& directory, const AofImportOptions& how) {
  auto found = find_parts(directory, how);
  RETURN_IF_ERROR(found);
  const std::vector<AofPart>& parts = *found;
  if (parts.empty()) return false;
  const int64_t began_ms = monotonic_clock_ms();
  const ShardsAtImport shards(server);
  Importer importer(server, how);
  for (const AofPart& part : parts) {
    RETURN_IF_ERROR(importer.add(part.path, &part == &parts.back()));
  }
  if (importer.failures() > 0) {
    log::warning("aof", "{} commands of the append-only file failed, the first one: {}",
                 importer.failures(), importer.first_failure());
  }
  if (const uint64_t skipped = server.saving.commands_skipped.load(); skipped > 0) {
    log::warning("aof", "skip-unsupported-keys has left out {} commands of the append-only file",
                 skipped);
  }
  log::info("aof", "Redis's append-only file is loaded files={} ms={}", parts.size(),
            monotonic_clock_ms() - began_ms);
  return true;
}

}  // namespace cobnut
