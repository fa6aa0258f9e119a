#include "persist/dump/aof_dialect.h"

#include <algorithm>

#include "base/numbers.h"
#include "base/text.h"
#include "keyspace/scopes.h"
#include "types/stream/stream.h"

namespace cobnut {
namespace {

using Request = std::vector<std::string>;
using Requests = std::vector<Request>;

bool is(Bytes word, Bytes name) { return equal_ignore_case(word, name); }

Request without(std::span<const Bytes> words, size_t first, size_t count) {
  Request request(words.begin(), words.end());
  const auto begin = request.begin() + static_cast<ptrdiff_t>(first);
  request.erase(begin, begin + static_cast<ptrdiff_t>(count));
  return request;
}

// A comparison with the old value was true on the master, so it is left out. It could fail here:
// the bytes of a HyperLogLog may differ, and Redis accepts NX or XX after a comparison.
std::optional<Requests> set_in_known_words(std::span<const Bytes> words) {
  const auto compares = [](Bytes word) {
    return is(word, "ifeq") || is(word, "ifne") || is(word, "ifdeq") || is(word, "ifdne");
  };
  if (words.size() <= 3 || std::ranges::none_of(words.subspan(3), compares)) return std::nullopt;
  Request request(words.begin(), words.begin() + 3);
  for (size_t i = 3; i < words.size(); i++) {
    if (compares(words[i])) {
      i++;
    } else {
      request.emplace_back(words[i]);
    }
  }
  return Requests{std::move(request)};
}

// IDMP producer id, or IDMPAUTO producer. An entry that was added has its id. One that was known
// already still has the client's "*", and added nothing.
std::optional<Requests> xadd_in_known_words(std::span<const Bytes> words) {
  size_t first = 0, count = 0, i = 2;
  for (; i < words.size(); i++) {
    if (is(words[i], "idmp") || is(words[i], "idmpauto")) {
      first = i;
      count = is(words[i], "idmp") ? 3 : 2;
      i += count - 1;
    } else if (is(words[i], "maxlen") || is(words[i], "minid")) {
      i += i + 1 < words.size() && (words[i + 1] == "~" || words[i + 1] == "=") ? 2 : 1;
    } else if (is(words[i], "limit")) {
      i++;
    } else if (!is(words[i], "nomkstream") && !is(words[i], "keepref") && !is(words[i], "delref") &&
               !is(words[i], "acked")) {
      break;  // the id of the entry
    }
  }
  if (first == 0 || i >= words.size()) return std::nullopt;
  return words[i] == "*" ? Requests{} : Requests{without(words, first, count)};
}

const ConsumerGroup* find_group(const Server& server, int db, Bytes key_name, Bytes group) {
  const Key key(key_name);
  Keyspace& keyspace = server.shards.of(key.position).keyspace;
  const NothingDue still(keyspace);
  const Found found = keyspace.peek(db, key);
  if (!found || found.entry->type() != Type::kStream) return nullptr;
  return static_cast<const StreamValue*>(found.entry->collection())->find_group(group);
}

// XNACK key group SILENT|FAIL|FATAL IDS count id ... [RETRYCOUNT count] [FORCE]: the entries are
// pending without a consumer. Here they get the one without a name, as from a dump.rdb.
std::optional<Requests> xnack_in_known_words(const Server& server, int db,
                                             std::span<const Bytes> words) {
  std::span<const Bytes> ids;
  Bytes deliveries;
  bool force = false;
  for (size_t i = 4; i < words.size(); i++) {
    const bool more = i + 1 < words.size();
    if (is(words[i], "force")) {
      force = true;
    } else if (is(words[i], "retrycount") && more) {
      deliveries = words[++i];
    } else if (is(words[i], "ids") && more) {
      const auto count = static_cast<uint64_t>(parse_int(words[++i]).value_or(0));
      ids = words.subspan(i + 1, std::min<uint64_t>(count, words.size() - i - 1));
      i += ids.size();
    }
  }
  const ConsumerGroup* group =
      words.size() < 4 ? nullptr : find_group(server, db, words[1], words[2]);
  if (group == nullptr || ids.empty()) return std::nullopt;
  Requests requests;
  for (const Bytes text : ids) {
    const auto id = parse_stream_id(text, 0);
    const auto pending = id ? group->find_pending(*id) : std::nullopt;
    if (!pending && !force) continue;
    uint64_t count = pending ? pending->deliveries : 0;
    if (is(words[3], "silent") && count > 0) count--;
    if (is(words[3], "fatal")) count = INT64_MAX;
    requests.push_back({"XCLAIM", std::string(words[1]), std::string(words[2]), "", "0",
                        std::string(text), "TIME", "0", "RETRYCOUNT",
                        deliveries.empty() ? std::to_string(count) : std::string(deliveries),
                        "JUSTID", "FORCE"});
  }
  return requests;
}

}  // namespace

std::optional<std::vector<std::vector<std::string>>> in_known_words(const Server& server, int db,
                                                                    std::span<const Bytes> words) {
  if (is(words[0], "set")) return set_in_known_words(words);
  if (is(words[0], "xadd")) return xadd_in_known_words(words);
  if (is(words[0], "xnack")) return xnack_in_known_words(server, db, words);
  // What a stream knows of its producers has no place here.
  if (is(words[0], "xcfgset") || is(words[0], "xidmprecord")) return Requests{};
  // They tell how far a slot migration is, and change no key.
  if (is(words[0], "cluster") && words.size() > 1 &&
      (is(words[1], "setslot") || is(words[1], "syncslots")))
    return Requests{};
  return std::nullopt;
}

}  // namespace cobnut
