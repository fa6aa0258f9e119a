// Any text as settings, as SQL, as a key and as a header, and any requests to both sides of the
// protocol: the session of cobnut-store, and store.h. Each request must get one whole reply.
#include <algorithm>
#include <string>
#include <vector>

#include "base/assert.h"
#include "base/numbers.h"
#include "resp/request_encoder.h"
#include "store_program/check/own_sql.h"
#include "store_program/client_session.h"
#include "store_program/follow/subscriber.h"
#include "store_program/hex.h"
#include "store_program/http_text.h"
#include "store_program/sql/key_columns.h"
#include "store_program/sql/postgres_address.h"
#include "store_program/store.h"
#include "store_protocol/cell_equality.h"

using namespace cobnut;
using namespace cobnut::store_program;

namespace {

// Every key exists. The keys "a" and "r" fail their whole request, and "f" fails alone.
class EchoDriver final : public Driver {
 public:
  MaybeFailure ping() override { return unavailable("two\r\nlines"); }
  MaybeFailure load(Rows& rows) override {
    for (auto& [key, row] : rows) row = Row{key, {{key, key}}, 7, failure_of(key)};
    return rows.contains("a") ? ping() : MaybeFailure();
  }
  MaybeFailure write(Transaction& transaction) override {
    std::vector<Write>& writes = transaction.writes;
    for (Write& write : writes) {
      ASSERT(write.map != nullptr && (write.conditions.empty() || write.action == Write::kSave));
      for (Condition& condition : write.conditions) {
        condition.present = condition.value;
        transaction.has_failed_conditions = condition.has_failed = true;
      }
      ASSERT(!write.keeps_expiry || !write.row.expires_ms);
      write.failure = failure_of(write.key);
      write.found = write.has_defaults = write.has_value;
    }
    const bool fails =
        transaction.has_failed_conditions || std::ranges::count(writes, "r", &Write::key) > 0;
    return fails ? refused("no") : MaybeFailure();
  }
  MaybeFailure claim(Bytes, Bytes owner, Claim& claim) override {
    claim = Claim::kUsed;
    return failure_of(owner);
  }

 private:
  static MaybeFailure failure_of(Bytes key) {
    return key == "f" ? Failure{Failure::kSlowDown, "two\r\nlines", 5} : MaybeFailure();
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
  const auto outage = std::make_shared<OutageLog>(
      [](OutageLog::Level, Bytes line) { ASSERT(line.find('\n') == Bytes::npos); });
  const auto map_of = [&](bool hashes) {
    return std::make_shared<ServedMap>(ServedMap{
        {.columns = {.value = hashes ? "" : "body"}}, outage, std::make_unique<EchoDriver>()});
  };
  const auto make_map =
      [&](const std::vector<std::string>& argv) -> Result<std::shared_ptr<ServedMap>> {
    if (argv.size() % 2 == 0) return Error{"two\r\nlines"};
    return map_of(!has_hashes);
  };
  std::string replies;
  ClientSession session(map_of(has_hashes), make_map, [&](Bytes bytes) { replies += bytes; });
  for (size_t at = 0; at < requests.size(); at += piece_size) {
    if (!session.receive(requests.substr(at, piece_size))) break;
    session.load();
  }
  session.flush();
  return replies;
}

// REQUIRES: requests and replies fit into the buffers of a socket.
std::string replies_on_socket(Bytes requests, void (*converse)(int socket)) {
  int ends[2];
  ASSERT(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
  cobnut_send(ends[0], requests.data(), requests.size());
  shutdown(ends[0], SHUT_WR);
  converse(ends[1]);
  shutdown(ends[1], SHUT_WR);
  std::string replies(COBNUT_BUFFER_BYTES, '\0');
  replies.resize(read(ends[0], replies.data(), replies.size()));
  close(ends[0]);
  close(ends[1]);
  return replies;
}

std::string replies_of_header(Bytes requests, bool follows = false) {
  cobnut_streams.are_offered = follows;
  return replies_on_socket(requests, [](int socket) {
    static const cobnut_store store = {nullptr, echo_get, echo_put, echo_remove, nullptr};
    static cobnut_server server = {&store, PTHREAD_MUTEX_INITIALIZER, -1, 0};
    cobnut_client client{.server = &server, .socket = socket};
    cobnut_converse(&client);
  });
}

std::string replies_of_subscriber(Bytes requests) {
  return replies_on_socket(requests, [](int socket) {
    const Settings settings;
    StreamSubscriber subscriber(settings, socket, "");
    MaybeFailure failure = subscriber.greet();
    while (!failure) failure = subscriber.wait(0);
    subscriber.end(*failure);
  });
}

// Whatever follows HELLO, the stream ends with an error of one line.
void check_streams(const std::string& text) {
  using Argv = std::vector<Bytes>;
  const std::string tracking =
      encode_request(Argv{"CLIENT", "TRACKING", "ON", "BCAST"}) + encode_request(Argv{"PING"});
  const std::string requests =
      encode_request(Argv{"HELLO", "3"}) + tracking.substr(0, text.size()) + text;
  for (const std::string& replies :
       {replies_of_header(requests, true), replies_of_subscriber(requests)}) {
    ASSERT(replies.starts_with('%') &&
           replies.find('\n', replies.find("\n-") + 1) == replies.size() - 1);
  }
}

size_t count_replies(Bytes replies) {
  size_t count = 0;
  for (int64_t elements = 0; !replies.empty() || elements > 0;) {
    const size_t end = replies.find("\r\n");
    ASSERT(end != Bytes::npos && Bytes("+-:$*").find(replies[0]) != Bytes::npos);
    if (elements > 0) {
      elements--;
    } else {
      count++;
    }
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
      {"GET", "k"},
      {"MGET", "k", "j"},
      {"MGET", "k", "a"},
      {"PEXPIRETIME", "k"},
      {"MULTI"},
      {"EXEC"},
      {"HGETALL", "k"},
      {"PEXPIRETIME", "j"},
      {"DISCARD"},
      {"DEL", "k"},
      {"SET", "r", "v"},
      {"SET", "k", "v", "PXAT", "5"},
      {"PING"},
      {"HSET", "k"},
      {"SCAN", "k6"},
      {"HSET", "k", "f", "v"},
      {"FENCE", "n"},
      {"COLUMNS"},
      {"SET", "k"},
      {"PEXPIREAT", "k", "5"},
      {"MGET", "f", "k"},
      {"PEXPIRETIME", "f"},
      {"HGETALL", "f"},
      {"DEL", "f"},
      {"FENCE", "n", "o"},
      {"CLAIM", "n", "o"},
      {"CLAIM", "n", "f"},
      {"TIMEOUT", "5"},
      {"JOIN", "n", "o"},
      {"CATALOG"},
      {"TYPES"},
      {"TYPES", "CACHED"},
      {"MULTI", "1", "5"},
      {"MULTI", "-1"},
      {"USE", "0"},
      {"USE", "1"},
      {"USE", "1", "m", "table", "t"},
      {"USE", "0", "m", "table"},
      {"CLOSE", "0"},
      {"CLOSE", "1"},
      {"WAS", "k", ""},
      {"WAS", "k", "f", "v"},
      {"KEEP", "k"},
      {"REORDER"},
      {"PUT", "k", "UPDATE", "KEEP", "0"},
      {"PUT", "k", "PATCH", "KEEP", "1", "", "v"},
      {"PUT", "f", "CREATE", "5", "0"},
      {"PUT", "k", "REPLACE", "NONE", "1", "f", "v", "g"}};
  std::string stream;
  for (const char choice : choices) {
    append_request(stream, requests[static_cast<uint8_t>(choice) % requests.size()]);
  }
  return stream;
}

// Each byte chooses an argument.
std::string put_of(Bytes choices) {
  constexpr Bytes kWords[] = {"PATCH", "KEEP", "NONE", "0", "1", "2", "-1", "9223372036854775807"};
  std::vector<Bytes> argv = {"PUT", "k", "PATCH"};
  for (const char choice : choices.substr(0, 8)) {
    argv.push_back(kWords[static_cast<uint8_t>(choice) % std::size(kWords)]);
  }
  return encode_request(argv);
}

void check_http_texts(const std::string& text) {
#ifdef COBNUT_HAS_HTTP
  for (const std::string& directives : {text, "max-age=" + text, std::string()}) {
    const TimeHeaders headers{directives, text, text.substr(text.size() / 2), text, text};
    const auto [cached_ms, stored_ms] = lifetimes_of(headers, 1'000);
    ASSERT(cached_ms >= 0 && stored_ms.value_or(0) >= 0 && retry_after_ms(headers, 1'000) >= 0);
  }
  ASSERT(url_of("{key}", text).find_first_of(Bytes("/?#{ \r\n\0", 8)) == Bytes::npos);
  ASSERT(!fits_url("/{key}", "../" + text) && !fits_url("/{key}?{key}", text + "/"));
  const std::string secrets[] = {text.substr(0, 2), text};
  ASSERT(excerpt_of(text, secrets).find('\n') == Bytes::npos);
#endif
  for (const auto& [name, value] :
       parse_header_lines("a:" + text).value_or(std::vector<HeaderLine>())) {
    ASSERT(!value.empty() && (name + value).find_first_of(Bytes("\r\n\0", 3)) == Bytes::npos);
  }
}

// Each byte chooses a piece.
std::string joined(Bytes choices, const std::vector<Bytes>& pieces) {
  std::string text;
  for (const char choice : choices) text += pieces[static_cast<uint8_t>(choice) % pieces.size()];
  return text;
}

// With --many-maps, a client begins with the name of its map and with its settings.
void check_greetings(const std::string& text) {
  const std::vector<Bytes> settings = {"address", "a", "table", "t", "sql-time-zone", text};
  const std::string greeting = encode_request(std::vector<Bytes>{text}) + encode_request(settings);
  const auto greet = [](int socket) {
    std::string input;
    std::vector<std::string> name, argv;
    if (!read_arguments(socket, input, name) || !read_arguments(socket, input, argv)) return;
    const Result<Settings> parsed = parse_settings("mysql", argv);
    ASSERT(parsed || !parsed.error().empty());
    cobnut_send(socket, input.data(), input.size());
  };
  ASSERT(replies_on_socket(greeting + text, greet) == text);
  replies_on_socket(greeting.substr(0, text.size() * 7 % greeting.size()) + text, greet);
}

void check_own_sql(const std::string& text) {
  const std::string likely =
      joined(text, {" FROM ", " INTO ", " UPDATE ", " DO", " CONFLICT ", " NOW", "t", ".", ",", "(",
                    ")", "\"", "`", "'", "--", "\n", "/*", "*/"});
  for (const std::string& sql : {text, likely}) {
    RightsByTable rights;
    add_rights_of_statement(sql, rights);
    for (const auto& table : rights) ASSERT(sql.find(table.first) != Bytes::npos);
    ASSERT(zoned_function_in(sql).size() <= sql.size() + 1);
  }
}

void check_cells(const std::string& text) {
  const std::string likely =
      joined(text.substr(0, text.size() % 12),
             {"[", "]", "{", "}", "\"a\"", ":", ",", "1", ".", "e", "-", "null", "\"", "\\"});
  for (const std::string& cell : {text, likely}) {
    ASSERT(is_same_cell(cell, cell + " ") == is_same_cell(cell + " ", cell));
    ASSERT(!is_same_cell(cell, "[" + cell + "]"));
  }
}

// A key that fits is the key of the row that it writes.
void check_key(const KeyForm& form, const std::string& part) {
  const KeyColumns columns{{{.name = "a", .form = form}, {.name = "b", .form = form}}};
  const std::string key = part + kKeySeparator + part;
  Cells row = {part, part};
  columns.join({&row, 1});
  ASSERT(!columns.fits(key) || (row[0] == key && columns.fields_of(key).at("b") == part));
}

void check_key_forms(const std::string& text) {
  const std::pair<KeyForm::Kind, std::string> examples[] = {
      {KeyForm::kDecimal, "-10.5"},
      {KeyForm::kDate, "2030-01-31"},
      {KeyForm::kTime, "23:59:00.5"},
      {KeyForm::kDateTime, "2030-01-31 23:59:00"},
      {KeyForm::kZonedDateTime, "2030-01-31 23:59:00.5"},
      {KeyForm::kZonedDateTime, "0001-01-31 23:59:00-05:30 BC"}};
  const size_t size = text.size();
  for (auto [kind, example] : examples) {
    const KeyForm form{.kind = kind, .scale = size % 7, .is_sqlite = size % 5 == 0};
    check_key(form, text);
    check_key(form, example.replace(size % example.size(), 1, text, 0, size % 3));
  }
}

void check_postgres_addresses([[maybe_unused]] const std::string& text) {
#ifdef COBNUT_HAS_POSTGRES
  const std::string likely =
      joined(text.substr(0, text.size() % 12), {" host=", " hostaddr=", " port=", " password=", "a",
                                                "1", ",", ":", "@", "/", "?", "=", "'"});
  for (const std::string& each : {text, "host=" + likely, "postgres://" + likely}) {
    PostgresAddress address;
    if (address.parse(each)) continue;
    const std::string names = address.rotated(address.names, text.size());
    ASSERT(names.empty() || std::ranges::count(names, ',') + 1 == std::ssize(address.names));
    ASSERT(address.index_of("a", "", "1") < address.hosts());
  }
#endif
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string text(reinterpret_cast<const char*>(data), std::min<size_t>(size, 500));
  for (const char* name : {"table", "columns", "timeout-ms"}) {
    const std::string argv[] = {"address", "a", "table", "t", "columns", "k,v", name, text};
    Result<Settings> settings = parse_settings("sqlite", argv);
    ASSERT(!settings || !settings->table.back().empty());
  }
  check_http_texts(text);
  check_streams(text);
  check_greetings(text);
  check_own_sql(text);
  check_cells(text);
  check_key_forms(text);
  check_postgres_addresses(text);
  ASSERT(from_hex(to_hex(text)) == text && from_hex(text).value_or("").size() <= text.size());

  const std::string requests = requests_of(text);
  ASSERT(count_replies(replies_of_session(requests, size % 2, 1 + size % 200)) == text.size());
  ASSERT(count_replies(replies_of_header(requests)) == text.size());
  ASSERT(count_replies(replies_of_session(put_of(text), size % 2, 100)) == 1);
  const std::string damaged = requests.substr(0, size % 40) + text;
  count_replies(replies_of_session(damaged, size % 2, 7));
  count_replies(replies_of_header(damaged));
  return 0;
}
