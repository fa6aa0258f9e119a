#include "http/keys/key_routes.h"

#include <algorithm>
#include <functional>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/text.h"
#include "http/keys/key_browser.h"
#include "http/keys/key_names.h"
#include "http/keys/stream_groups.h"

namespace cobnut::http {
namespace {

// Some steps of a scan follow each other, because waking the thread costs as much as a step.
constexpr int64_t kScanBurstUs = 1000;
constexpr int64_t kScanWakeUs = 30;  // what is charged for waking
constexpr int64_t kScanPauseLeastMs = 5;
constexpr size_t kPrefixesShown = 8;
constexpr StreamGroups::Limits kGroupsOfListedStream = {.groups = 5, .consumers = 0};

// The CPU time since it was made. Some kernels count that in ticks, so the elapsed time bounds it.
class CpuStopwatch {
 public:
  int64_t elapsed_us() const { return monotonic_clock_us() - began_us_; }
  int64_t cpu_us() const { return thread_cpu_us() - cpu_before_us_; }
  // How long a page waits before it repeats this request, which then takes 0.1 % of a core.
  int64_t pause_ms() const { return std::min(cpu_us(), elapsed_us()); }

 private:
  int64_t began_us_ = monotonic_clock_us(), cpu_before_us_ = thread_cpu_us();
};

std::optional<int> database_parameter(const Server& server, const HttpRequest& request) {
  const std::optional<int64_t> db = parse_int(request.parameter("db", "0"));
  if (!db || *db < 0 || *db >= server.shards[0]->keyspace.databases()) return std::nullopt;
  return static_cast<int>(*db);
}

HttpResponse no_such_database() {
  return {HttpStatus::kBadRequest, "There is no such database.\n"};
}

HttpResponse members_response(const Json::Members& members) {
  return {.body = Json::object(members).text(), .type = kJson};
}

Json::Members scan_progress(const BackgroundScan& scan) {
  constexpr const char* kStates[] = {"none", "runs", "done", "given up"};
  return {{"state", kStates[static_cast<size_t>(scan.state())]},
          {"round", scan.round()},
          {"scanned", scan.keys_scanned()},
          {"expected", scan.keys_at_start()}};
}

// Pairs of a database's number and its keys, for the first ones that have any.
Json used_databases_json(const Server& server) {
  constexpr size_t kListedMax = 256;
  const std::vector<Sums::Database> databases = server.sums.databases();
  std::vector<Json> used;
  for (size_t db = 0; db < databases.size() && used.size() < kListedMax; db++) {
    if (databases[db].keys > 0) used.push_back(Json::array({db, databases[db].keys}));
  }
  return Json::array(used);
}

// Below the top level, a prefix needs 1 % of its parent's bytes. Most lighter ones are pieces of
// random tokens.
Json prefix_json(const PrefixNode& prefix, Bytes name = {}) {
  using Child = decltype(prefix.children)::value_type;
  const uint64_t bytes_least = name.empty() ? 0 : prefix.bytes / 100;
  std::vector<const Child*> children;
  for (const Child& child : prefix.children) {
    if (child.second.bytes >= bytes_least) children.push_back(&child);
  }
  std::ranges::stable_sort(children, std::greater(),
                           [](const Child* child) { return child->second.bytes; });
  children.resize(std::min(children.size(), kPrefixesShown));
  const auto convert = [](const Child* child) { return prefix_json(child->second, child->first); };
  return Json::object({{"name", name},
                       {"keys", prefix.keys},
                       {"bytes", prefix.bytes},
                       {"children", Json::array(children, convert)}});
}

}  // namespace

int64_t KeyRoutes::work(int64_t now_ms) {
  for (BackgroundScan& each : scans_) each.give_up_if_unwatched(now_ms);
  const auto scan = std::ranges::find(scans_, BackgroundScan::State::kRuns, &BackgroundScan::state);
  if (scan == scans_.end()) return INT64_MAX;
  if (now_ms >= std::max(due_ms_, budget_.background_due_ms())) {
    const CpuStopwatch watch;
    while (scan->step() && watch.elapsed_us() < kScanBurstUs) {
    }
    budget_.charge(now_ms, watch.cpu_us() + kScanWakeUs);
    due_ms_ = now_ms + kScanPauseLeastMs;
    scans_.splice(scans_.end(), scans_, scan);
  }
  return std::max(due_ms_, budget_.background_due_ms());
}

std::optional<HttpResponse> KeyRoutes::answer(Bytes name, const HttpRequest& request,
                                              const acl::UserPointer& user) {
  if (name == "browse.json") return answer_browse(request, {server_, user});
  if (name == "key.json") return answer_key(request, {server_, user});
  if (name == "keys.json") return answer_biggest(request, {server_, user});
  if (name == "hottest.json") return answer_hottest({server_, user});
  if (name == "streams.json") return answer_streams({server_, user});
  return std::nullopt;
}

HttpResponse KeyRoutes::answer_browse(const HttpRequest& request,
                                      const KeyPermissions& permissions) {
  const std::optional<int> db = database_parameter(server_, request);
  const std::optional<uint64_t> cursor = parse_uint(request.parameter("cursor", "0"));
  const Bytes pattern = request.parameter("match", "*");
  if (!db) return no_such_database();
  if (!cursor) return {HttpStatus::kBadRequest, "The cursor is not a number.\n"};
  if (pattern.size() > BrowseRequest::kPatternBytesMax)
    return {HttpStatus::kBadRequest, "The pattern is longer than 256 bytes.\n"};
  const int64_t now_ms = monotonic_clock_ms();
  if (!budget_.admits_browser(now_ms))
    return members_response(
        {{"state", "throttled"}, {"keys", Json::array({})}, {"cursor", *cursor}});
  const CpuStopwatch watch;
  Json::Members members = browse_keys(server_, permissions, {*db, pattern, *cursor});
  if (*cursor == 0) members.emplace_back("databases", used_databases_json(server_));
  members.emplace_back("readsAll", permissions.reads_all_keys());
  budget_.charge(now_ms, watch.cpu_us());
  return members_response(members);
}

HttpResponse KeyRoutes::answer_key(const HttpRequest& request, const KeyPermissions& permissions) {
  const std::optional<int> db = database_parameter(server_, request);
  if (!db) return no_such_database();
  const CpuStopwatch watch;
  const std::string key = percent_decoded(request.parameter("key"));
  Json::Members members = describe_key(server_, permissions, *db, key);
  members.emplace_back("pauseMs", watch.pause_ms());
  return members_response(members);
}

HttpResponse KeyRoutes::answer_biggest(const HttpRequest& request,
                                       const KeyPermissions& permissions) {
  BackgroundScan& scan = scan_for(permissions, BackgroundScan::Goal::kSizes);
  if (request.query.contains("start")) scan.start();
  const auto convert = [](const SizedKey& key) {
    return named_key_json(key.name, is_truncated_name(key.name), key.db,
                          {{"type", key.type}, {"bytes", key.bytes}});
  };
  Json::Members members = scan_progress(scan);
  members.emplace_back("largest", Json::array(scan.sizes().largest(), convert));
  members.emplace_back("all", prefix_json(scan.sizes().all()));
  return members_response(members);
}

HttpResponse KeyRoutes::answer_hottest(const KeyPermissions& permissions) const {
  const auto is_truncated = [](const CountedKey& key) {
    return key.name.size() >= KeySamples::kNameBytesMax;
  };
  const auto is_hidden = [&](const CountedKey& key) {
    return !permissions.may_read(key.name, is_truncated(key));
  };
  const auto convert = [&](const CountedKey& key) {
    return named_key_json(key.name, is_truncated(key), key.db, {{"uses", key.amount}});
  };
  return members_response({{"seconds", hottest_.seconds()},
                           {"uses", hottest_.uses()},
                           {"rules", permissions.fingerprint()},
                           {"keys", Json::array(hottest_.list(is_hidden), convert)}});
}

// The scan finds only the names. The groups are read now; a stream in a busy shard has null.
HttpResponse KeyRoutes::answer_streams(const KeyPermissions& permissions) {
  const CpuStopwatch watch;
  BackgroundScan& scan = scan_for(permissions, BackgroundScan::Goal::kStreams);
  scan.keep_current(monotonic_clock_ms());
  std::vector<Json> streams;
  for (const BackgroundScan::FoundStream& stream : scan.streams()) {
    std::optional<StreamGroups> groups;
    const auto read = [&](const Keyspace& keyspace, Found found) {
      if (found->type() == Type::kStream)
        groups.emplace(*found.entry, keyspace.now_ms(), kGroupsOfListedStream);
    };
    if (try_read_key(server_, stream.db, stream.name, read) != ShardRead::kBusy && !groups)
      continue;
    streams.push_back(named_key_json(stream.name, false, stream.db,
                                     {{"stream", groups ? groups->to_json() : Json()}}));
  }
  Json::Members members = scan_progress(scan);
  members.emplace_back("streams", Json::array(streams));
  members.emplace_back("isFull", scan.streams().size() == BackgroundScan::kStreamsMax);
  members.emplace_back("pauseMs", watch.pause_ms());
  return members_response(members);
}

// A user whose rules have changed gets a new scan, and never sees the results of the old one.
BackgroundScan& KeyRoutes::scan_for(const KeyPermissions& permissions, BackgroundScan::Goal goal) {
  auto scan = std::ranges::find_if(
      scans_, [&](const BackgroundScan& each) { return each.is_for(permissions.user(), goal); });
  if (scan == scans_.end()) {
    if (scans_.size() == kScansMax)
      scans_.erase(std::ranges::min_element(scans_, {}, &BackgroundScan::looked_ms));
    scan = scans_.emplace(scans_.begin(), server_, permissions, goal);
  }
  scan->note_look(monotonic_clock_ms());
  return *scan;
}

}  // namespace cobnut::http
