// Any text as settings, as a key and as a header, and any requests to both sides of the protocol:
// the session of cobnut-store, and store.h. Each request must get one whole reply.
#include <algorithm>
#include <string>
#include <vector>

#include "base/assert.h"
#include "base/numbers.h"
#include "resp/request_encoder.h"
#include "store_program/http_text.h"
#include "store_program/session.h"
#include "store_program/store.h"

using namespace cobnut;
using namespace cobnut::store_program;

namespace {

// Every key exists. The keys "a" and "r" fail.
class EchoDriver final : public Driver {
 public:
  MaybeFailure ping() override { return away("two\r\nlines"); }
  MaybeFailure load(Rows& rows) override {
    for (auto& [key, row] : rows) row = Row{key, {{key, key}}, 7};
    return rows.contains("a") ? ping() : MaybeFailure();
  }
  MaybeFailure write(std::span<Write> writes) override {
    return std::ranges::count(writes, "r", &Write::key) > 0 ? refused("no") : MaybeFailure();
  }
};

cobnut_result echo_put(void*, cobnut_bytes key, cobnut_bytes, int64_t) {
  const Bytes name(key.data, key.size);
  return {name == "a" ? COBNUT_AWAY : name == "r" ? COBNUT_REFUSED : COBNUT_OK, "two\r\nlines"};
}

cobnut_result echo_remove(void* state, cobnut_bytes key) { return echo_put(state, key, key, -1); }

cobnut_result echo_get(void* state, cobnut_bytes key, cobnut_bytes* value, int64_t*) {
  const cobnut_result result = echo_remove(state, key);
  if (result.status == COBNUT_OK) *value = {strdup("value"), 5};
  return result;
}

std::string replies_of_session(Bytes requests, bool has_hashes, size_t piece_size) {
  Settings settings{.value_column = has_hashes ? "" : "body"};
  EchoDriver driver;
  std::string replies;
  Session session(
      settings, driver, [&](Bytes bytes) { replies += bytes; }, [](Bytes) {});
  for (size_t at = 0; at < requests.size(); at += piece_size) {
    if (!session.receive(requests.substr(at, piece_size))) break;
    session.load();
  }
  session.flush();
  return replies;
}

// REQUIRES: requests and replies fit into the buffers of a socket.
std::string replies_of_header(Bytes requests) {
  static const cobnut_store store = {nullptr, echo_get, echo_put, echo_remove, nullptr};
  static cobnut_server server = {&store, PTHREAD_MUTEX_INITIALIZER, -1, 0};
  int ends[2];
  ASSERT(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
  cobnut_send(ends[0], requests.data(), requests.size());
  shutdown(ends[0], SHUT_WR);
  cobnut_client client{.server = &server, .socket = ends[1]};
  cobnut_converse(&client);
  shutdown(ends[1], SHUT_WR);
  std::string replies(COBNUT_BUFFER_BYTES, '\0');
  replies.resize(read(ends[0], replies.data(), replies.size()));
  close(ends[0]);
  close(ends[1]);
  return replies;
}

size_t count_replies(Bytes replies) {
  size_t count = 0;
  for (int64_t elements = 0; !replies.empty() || elements > 0;) {
    const size_t end = replies.find("\r\n");
    ASSERT(end != Bytes::npos && Bytes("+-:$*").find(replies[0]) != Bytes::npos);
    elements > 0 ? void(elements--) : void(count++);
    const char type = replies[0];
    const int64_t size = parse_int(replies.substr(1, end - 1)).value_or(-1);
    if (type == '*') elements += size;
    replies = replies.substr(end + 2 + (type == '$' && size >= 0 ? size + 2 : 0));
  }
  return count;
}

// Each byte chooses a request.
std::string requests_of(Bytes choices) {
  static const std::vector<std::vector<Bytes>> requests = {
      {"GET", "k"},   {"MGET", "k", "j"}, {"MGET", "k", "a"}, {"PEXPIRETIME", "k"},
      {"MULTI"},      {"EXEC"},           {"HGETALL", "k"},   {"PEXPIRETIME", "j"},
      {"DISCARD"},    {"DEL", "k"},       {"SET", "r", "v"},  {"SET", "k", "v", "PXAT", "5"},
      {"PING"},       {"HSET", "k"},      {"SCAN", "k6"},     {"HSET", "k", "f", "v"},
      {"FENCE", "n"}, {"COLUMNS"},        {"SET", "k"},       {"PEXPIREAT", "k", "5"}};
  std::string stream;
  for (const char choice : choices) {
    append_request(stream, requests[static_cast<uint8_t>(choice) % requests.size()]);
  }
  return stream;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string text(reinterpret_cast<const char*>(data), std::min<size_t>(size, 500));
  for (const char* name : {"table", "columns", "timeout-ms"}) {
    const std::string words[] = {"address", "a", "table", "t", "columns", "k,v", name, text};
    Result<Settings> settings = parse_settings("sqlite", words);
    ASSERT(!settings || (!settings->key_column.empty() && !settings->table.back().empty()));
  }
  ASSERT(max_age_of("max-age=" + text).value_or(0) >= 0);
  ASSERT(url_of("{key}", text).find_first_of(Bytes("/?#{ \r\n\0", 8)) == Bytes::npos);
  ASSERT(from_hex(to_hex(text)) == text && from_hex(text).value_or("").size() <= text.size());

  const std::string requests = requests_of(text);
  ASSERT(count_replies(replies_of_session(requests, size % 2, 1 + size % 200)) == text.size());
  ASSERT(count_replies(replies_of_header(requests)) == text.size());
  const std::string damaged = requests.substr(0, size % 40) + text;
  count_replies(replies_of_session(damaged, size % 2, 7));
  count_replies(replies_of_header(damaged));
  return 0;
}
