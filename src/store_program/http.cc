// The driver of HTTP: one GET, PUT or DELETE for each key, several at a time, over connections that
// stay open. Errors name neither the URL nor libcurl's details, which may contain a password.
#ifdef COBNUT_HAS_HTTP

#include <algorithm>
#include <list>

#include "base/clock.h"
#include "base/format.h"
#include "base/numbers.h"
#include "store_program/curl_request.h"
#include "store_program/driver.h"
#include "store_program/http_text.h"

namespace cobnut::store_program {
namespace {

constexpr size_t kParallelRequestsMax = 16;
// Requests begin during this share of the timeout, and each has the whole timeout. So a call
// returns after 1.4 timeouts at most.
constexpr int64_t kBeginningPercent = 40;
constexpr int kCurlPollMs = 1'000;
constexpr size_t kErrorBodyBytesMax = 32 * 1024;  // holds the longest password, to be hidden
// A word in a header counts as a secret if it has at least this many bytes.
constexpr size_t kSecretBytesLeast = 8;
constexpr char kPingKey[] = "cobnut-ping";

// One request, and what has come of it.
struct Exchange {
  Bytes key;
  const Write* write = nullptr;  // for PUT and DELETE

  long status = 0;  // 0 if there is no complete response
  MaybeFailure failure;
  std::string value;  // the value that a GET has returned
  Lifetimes lifetimes;
  int64_t began_ms = 0;  // Unix time

  Bytes method() const {
    if (write == nullptr) return "GET";
    return write->action == Write::kSave ? "PUT" : "DELETE";
  }
  bool has_found() const { return !failure && status / 100 == 2; }
};

// The body of a 202 tells of work in progress, and that of a 206 is only a part.
bool lacks_whole_value(long status) { return status == 202 || status == 206; }

struct Transfer : CurlRequest {
  explicit Transfer(Exchange& served) : exchange(served) {}

  Exchange& exchange;
  std::string body;

  bool brings_value() const {
    return exchange.write == nullptr && status() / 100 == 2 && !lacks_whole_value(status());
  }
  std::string header_list(const char* name) const {
    std::string list;
    for (size_t line = 0; const auto text = header(name, line); line++) list += *text + ",";
    return list;
  }
  TimeHeaders time_headers() const {
    return {header_list("Cache-Control"), header("Expires"),  header("Date"), header("Age"),
            header("Retry-After"),        header_list("Vary")};
  }
};

// libcurl has decoded the data, so the limit also holds for a small body that unpacks to much.
size_t append_to_body(char* data, size_t /*one*/, size_t size, void* owner) {
  Transfer& transfer = *static_cast<Transfer*>(owner);
  std::string& body = transfer.body;
  if (!transfer.brings_value()) {
    body.append(data, std::min(size, kErrorBodyBytesMax - body.size()));
    return size;
  }
  if (body.size() + size > kValueBytesMax) return 0;
  body.append(data, size);
  return size;
}

Failure failure_of_curl(CURLcode code) {
  switch (code) {
    case CURLE_WRITE_ERROR:
      return refused("the value exceeds 512 MiB, or cannot be unpacked");
    case CURLE_BAD_CONTENT_ENCODING:
      return {Failure::kFailed, "the response has an unknown Content-Encoding, or is damaged"};
    case CURLE_PEER_FAILED_VERIFICATION:
      return misconfigured(
          "the service's certificate is not trusted: set store-ca-file to the authority that has "
          "signed it. It must also be valid today, and name the host of store-address");
    case CURLE_SSL_CACERT_BADFILE:
      return misconfigured(
          "cannot read the trusted certificates: store-ca-file must be a PEM file");
    case CURLE_URL_MALFORMAT:
      return misconfigured(curl_easy_strerror(code));
    default:
      return unavailable(curl_easy_strerror(code));
  }
}

// A failure that ends the session goes into the log, so it shows neither the key nor the body.
MaybeFailure failure_of_status(const Transfer& transfer, std::span<const std::string> secrets) {
  const Exchange& exchange = transfer.exchange;
  const long status = exchange.status;
  const bool is_absent = (status == 404 || status == 410) && exchange.method() != "PUT";
  if (is_absent || (exchange.write ? status / 100 == 2 : transfer.brings_value())) return {};
  const std::string text = formatted("HTTP {} for {}", status, exchange.method());
  if (status == 401) {
    return misconfigured(text + ": check the credentials in store-password-file or store-headers");
  }
  std::string cause =
      status / 100 == 3 ? "redirects are not followed" : excerpt_of(transfer.body, secrets);
  if (!cause.empty()) cause.insert(0, ": ");
  if (status == 429 || status == 503) {
    return Failure{Failure::kSlowDown, text + cause,
                   retry_after_ms(transfer.time_headers(), wall_clock_ms())};
  }
  const bool is_refused = status == 400 || status == 409 || status == 413 || status == 422;
  return Failure{is_refused ? Failure::kRefused : Failure::kFailed,
                 text + " of " + in_quotes(exchange.key) + cause};
}

void take_response(Transfer& transfer, CURLcode code, std::span<const std::string> secrets) {
  Exchange& exchange = transfer.exchange;
  const bool is_body_wrong = code == CURLE_BAD_CONTENT_ENCODING || code == CURLE_WRITE_ERROR;
  if (code != CURLE_OK && (!is_body_wrong || transfer.brings_value())) {
    exchange.failure = failure_of_curl(code);
    return;
  }
  exchange.status = transfer.status();
  exchange.failure = failure_of_status(transfer, secrets);
  if (!transfer.brings_value()) return;
  exchange.value = std::move(transfer.body);
  exchange.lifetimes = lifetimes_of(transfer.time_headers(), wall_clock_ms());
}

// Whether other requests would fail too.
bool stops_others(const MaybeFailure& failure) {
  return failure && (failure->ends_session() || failure->cause == Failure::kSlowDown);
}

// The least time between two writes. A rate limit without a burst takes only one of the requests
// that begin together, so it gets its full rate only if they are spread.
class Pace {
 public:
  int64_t wait_ms() const {
    return std::clamp<int64_t>(next_ms_ - monotonic_clock_ms(), 0, gap_ms_);
  }
  void note_begun() { next_ms_ = monotonic_clock_ms() + gap_ms_; }
  void note_slow_down() {
    gap_ms_ = std::min(gap_ms_ * 3 / 2 + 2, kGapMsMax);
    passed_ = 0;
  }
  void note_passed() {
    if (++passed_ % kPassedForStep == 0) gap_ms_ = gap_ms_ * 3 / 4;
  }

 private:
  static constexpr int64_t kGapMsMax = 50;
  static constexpr uint64_t kPassedForStep = 50;

  int64_t gap_ms_ = 0;
  int64_t next_ms_ = 0;
  uint64_t passed_ = 0;  // since the last kSlowDown
};

class HttpDriver final : public Driver {
 public:
  explicit HttpDriver(const Settings& settings) : settings_(settings) {
    curl_multi_setopt(multi_.get(), CURLMOPT_MAXCONNECTS, long{kParallelRequestsMax});
  }

  // An error for this one key says nothing about other keys. Only --check reports it.
  MaybeFailure ping() override {
    Exchange exchange{.key = kPingKey};
    if (auto failure = perform({&exchange, 1})) return failure;
    const long status = exchange.status;
    if (status >= 502 && status <= 504) return unavailable(formatted("HTTP {} for GET", status));
    const MaybeFailure& failure = exchange.failure;
    if (!settings_.is_check || !failure || failure->cause == Failure::kRefused ||
        lacks_whole_value(status))
      return {};
    const bool may_pass = status >= 500 || status == 408 || status == 429;
    return may_pass ? unavailable(failure->text) : misconfigured(failure->text);
  }

  MaybeFailure load(Rows& rows) override {
    std::vector<Exchange> exchanges;
    for (const auto& entry : rows) {
      if (fits_url(settings_.address, entry.first)) exchanges.push_back({.key = entry.first});
    }
    expiries_.clear();
    if (auto failure = perform(exchanges)) return failure;
    for (Exchange& exchange : exchanges) {
      std::optional<Row>& row = rows[std::string(exchange.key)];
      if (exchange.failure) row = Row{.failure = exchange.failure};
      if (exchange.has_found()) {
        row = Row{.value = std::move(exchange.value), .expires_ms = note_expiry(exchange)};
      }
    }
    return {};
  }

  // Requests run in parallel, so only the last write of each key is sent. Earlier ones share its
  // failure.
  MaybeFailure write(Transaction& transaction) override {
    const std::span<Write> writes = transaction.writes;
    std::map<Bytes, const Write*> last_writes;
    for (Write& write : writes) {
      if (!fits_url(settings_.address, write.key)) {
        write.failure = refused(
            "a key in a URL must have 1 to 1024 bytes, and in a path no part between slashes may "
            "be empty, '.' or '..'");
      } else if (write.action != Write::kExpire) {
        last_writes[write.key] = &write;
      }
    }
    std::vector<Exchange> exchanges;
    std::map<Bytes, size_t> places;
    for (const Write& write : writes) {
      const auto last = last_writes.find(write.key);
      if (last == last_writes.end() || last->second != &write) continue;
      places[write.key] = exchanges.size();
      exchanges.push_back({.key = write.key, .write = &write});
    }
    if (auto failure = perform(exchanges)) return failure;
    adjust_pace(exchanges);
    for (Write& write : writes) {
      const auto place = places.find(write.key);
      if (place == places.end()) continue;
      const Exchange& exchange = exchanges[place->second];
      write.failure = exchange.failure;
      write.found = exchange.write == &write && exchange.has_found();
    }
    return {};
  }

  bool has_worked() const override { return has_worked_; }

 private:
  // The server keeps the expiry of a row by asking for it just before the write. A service must get
  // its own max-age back then, and not the time for which the value may be cached.
  struct Expiry {
    int64_t answered_ms;
    std::optional<int64_t> stored_ms;
  };

  // A stale value exists, so it is answered with the shortest life.
  std::optional<int64_t> note_expiry(const Exchange& exchange) {
    const auto& [cached_ms, stored_ms] = exchange.lifetimes;
    if (!cached_ms) return std::nullopt;
    Expiry& expiry = expiries_[std::string(exchange.key)];
    const int64_t soonest_ms = wall_clock_ms() + 1;
    expiry.answered_ms = std::max(exchange.began_ms + *cached_ms, soonest_ms);
    if (stored_ms) expiry.stored_ms = std::max(exchange.began_ms + *stored_ms, soonest_ms);
    return expiry.answered_ms;
  }

  std::optional<int64_t> expiry_to_send(const Write& write) const {
    const auto noted = expiries_.find(write.key);
    const bool is_kept =
        noted != expiries_.end() && noted->second.answered_ms == write.row.expires_ms;
    return is_kept ? noted->second.stored_ms : write.row.expires_ms;
  }

  void adjust_pace(std::span<const Exchange> exchanges) {
    bool slows_down = false;
    for (const Exchange& exchange : exchanges) {
      if (!exchange.failure) pace_.note_passed();
      slows_down |= exchange.failure && exchange.failure->cause == Failure::kSlowDown;
    }
    if (slows_down) pace_.note_slow_down();
  }

  // Gives each exchange its result. It returns a failure only if that is true for all of them.
  MaybeFailure perform(std::span<Exchange> exchanges) {
    has_worked_ = false;
    if (auto failure = read_credentials()) return failure;
    if (exchanges.empty()) return {};
    const std::span<Exchange> begun = exchanges.first(transfer_all(exchanges));
    const auto is_away = [](const Exchange& each) {
      return each.failure && each.failure->ends_session();
    };
    if (std::ranges::all_of(begun, is_away)) return begun[0].failure;
    const auto stop = std::ranges::find_if(begun, stops_others, &Exchange::failure);
    const std::string cause = stop == begun.end() ? "the time has run out" : stop->failure->text;
    for (Exchange& exchange : exchanges.subspan(begun.size())) {
      exchange.failure = Failure{Failure::kTryAgain, "the request was not sent: " + cause};
    }
    has_worked_ = std::ranges::any_of(begun, [](const Exchange& each) { return !each.failure; });
    return {};
  }

  // Begins the requests in their order, and returns how many have begun: at least one. Those under
  // way are always awaited, so that none lands after a later batch.
  size_t transfer_all(std::span<Exchange> exchanges) {
    const int64_t until_ms = monotonic_clock_ms() + settings_.timeout_ms * kBeginningPercent / 100;
    std::list<Transfer> transfers;
    size_t begun = 0;
    const bool is_paced = exchanges[0].write != nullptr;
    for (bool stops = false;; stops |= begun > 0 && monotonic_clock_ms() > until_ms) {
      const auto may_begin = [&] {
        return !stops && begun < exchanges.size() && transfers.size() < kParallelRequestsMax;
      };
      while (may_begin() && (!is_paced || pace_.wait_ms() == 0)) {
        if (is_paced) pace_.note_begun();
        Exchange& exchange = exchanges[begun++];
        transfers.emplace_back(exchange);
        exchange.failure = begin(transfers.back());
        stops = exchange.failure.has_value();
        if (stops) transfers.pop_back();
      }
      if (transfers.empty() && !may_begin()) return begun;
      const size_t under_way = transfers.size();
      int unused = 0;
      curl_multi_perform(multi_.get(), &unused);
      while (const CURLMsg* done = curl_multi_info_read(multi_.get(), &unused)) {
        const auto transfer = std::ranges::find_if(
            transfers, [&](const Transfer& each) { return each.easy() == done->easy_handle; });
        take_response(*transfer, done->data.result, secrets_);
        stops |= stops_others(transfer->exchange.failure);
        curl_multi_remove_handle(multi_.get(), transfer->easy());
        transfers.erase(transfer);
      }
      if (transfers.size() == under_way) {
        const int wait_ms = may_begin() ? static_cast<int>(pace_.wait_ms()) : kCurlPollMs;
        curl_multi_poll(multi_.get(), nullptr, 0, wait_ms, nullptr);
      }
    }
  }

  // Also checks the address. A key must not be able to choose the host.
  MaybeFailure read_credentials() {
    const std::string& address = settings_.address;
    const size_t key = address.find(kKeyPlaceholder);
    const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> url(curl_url(), curl_url_cleanup);
    if ((!address.starts_with("http://") && !address.starts_with("https://")) ||
        key == Bytes::npos || key < address.find('/', address.find("//") + 2) ||
        address.find('#') != Bytes::npos ||
        curl_url_set(url.get(), CURLUPART_URL, url_of(address, "k").c_str(), 0) != CURLUE_OK) {
      return misconfigured("the address must be like https://host/path/{key}");
    }
    const auto part_of_url = [&](CURLUPart part) {
      char* found = nullptr;
      curl_url_get(url.get(), part, &found, CURLU_URLDECODE);
      std::string text = found ? found : "";
      curl_free(found);
      return text;
    };
    Result<std::string> password = read_password(settings_);
    if (!password) return misconfigured(password.error());
    user_ = part_of_url(CURLUPART_USER);
    password_ = *password;
    secrets_ = {password_, part_of_url(CURLUPART_PASSWORD)};
    for (const auto& [name, value] : settings_.headers) {
      const std::string word = value.substr(value.rfind(' ') + 1);  // as in "Bearer TOKEN"
      const bool is_type =
          equal_ignore_case(name, "Content-Type") || equal_ignore_case(name, "Accept");
      if (!is_type && word.size() >= kSecretBytesLeast) secrets_.push_back(word);
    }
    return {};
  }

  MaybeFailure begin(Transfer& transfer) {
    CURL* easy = transfer.easy();
    Exchange& exchange = transfer.exchange;
    exchange.began_ms = wall_clock_ms();
    transfer.prepare(std::string(exchange.method()), url_of(settings_.address, exchange.key),
                     settings_.ca_file);
    curl_easy_setopt(easy, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(easy, CURLOPT_PROXY, "");
    curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, long{settings_.timeout_ms});
    curl_easy_setopt(easy, CURLOPT_ACCEPT_ENCODING, "identity");  // other codings are decoded too
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, append_to_body);
    curl_easy_setopt(easy, CURLOPT_WRITEDATA, &transfer);
    if (!password_.empty() && user_.empty()) {
      transfer.add_header("Authorization: Bearer " + password_);
    } else if (!password_.empty()) {
      curl_easy_setopt(easy, CURLOPT_USERNAME, user_.c_str());
      curl_easy_setopt(easy, CURLOPT_PASSWORD, password_.c_str());
    }
    if (exchange.method() == "PUT") transfer.set_body(exchange.write->row.value);
    add_headers(transfer);
    const CURLMcode code = curl_multi_add_handle(multi_.get(), easy);
    return code == CURLM_OK ? MaybeFailure() : unavailable(curl_multi_strerror(code));
  }

  // Only a PUT has a Content-Type. A client's TTL replaces the operator's Cache-Control.
  void add_headers(Transfer& transfer) const {
    const bool is_put = transfer.exchange.method() == "PUT";
    const auto expires_ms = is_put ? expiry_to_send(*transfer.exchange.write) : std::nullopt;
    std::string type = "application/octet-stream";
    for (const HeaderLine& header : settings_.headers) {
      if (equal_ignore_case(header.name, "Content-Type")) {
        type = header.value;
      } else if (!expires_ms || !equal_ignore_case(header.name, "Cache-Control")) {
        transfer.add_header(header.name + ": " + header.value);
      }
    }
    if (!is_put) return;
    transfer.add_header("Content-Type: " + type);
    transfer.add_header("Expect:");  // saves a round trip for large values
    if (!expires_ms) return;
    const int64_t now_ms = wall_clock_ms();
    const int64_t seconds = (std::max(*expires_ms, now_ms) - now_ms + 999) / 1000;
    transfer.add_header("Cache-Control: max-age=" + to_text(seconds));
  }

  const Settings& settings_;
  std::unique_ptr<CURLM, decltype(&curl_multi_cleanup)> multi_{curl_multi_init(),
                                                               curl_multi_cleanup};
  std::string user_;
  std::string password_;
  std::vector<std::string> secrets_;
  std::map<std::string, Expiry> expiries_;  // the expiries that the last load found, by key
  Pace pace_;
  bool has_worked_ = false;
};

}  // namespace

std::unique_ptr<Driver> make_http_driver(const Settings& settings) {
  [[maybe_unused]] static const CURLcode once = curl_global_init(CURL_GLOBAL_DEFAULT);
  return std::make_unique<HttpDriver>(settings);
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_HTTP
