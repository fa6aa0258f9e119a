// The driver of HTTP: one GET, PUT or DELETE for each key, several at a time, over connections that
// stay open. Errors name neither the URL nor libcurl's details, which may contain a password.
#include <curl/curl.h>

#include <algorithm>
#include <list>

#include "base/clock.h"
#include "base/numbers.h"
#include "store_program/driver.h"
#include "store_program/http_text.h"

namespace cobnut::store_program {
namespace {

constexpr size_t kParallelRequestsMax = 16;
constexpr size_t kUrlKeyBytesMax = 1'024;  // three times as many still fit into most servers' URLs
constexpr int kCurlPollMs = 1'000;
constexpr char kPingKey[] = "cobnut-ping";

// An empty key would name the whole collection.
bool fits_url(Bytes key) { return !key.empty() && key.size() <= kUrlKeyBytesMax; }

struct Exchange {
  Bytes key;
  Write* write = nullptr;             // for PUT and DELETE
  std::optional<Row>* row = nullptr;  // for GET
};

struct Transfer {
  Exchange exchange;
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy{curl_easy_init(), curl_easy_cleanup};
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers{nullptr, curl_slist_free_all};
  std::string body;

  const char* method() const {
    if (exchange.write == nullptr) return "GET";
    return exchange.write->action == Write::kSave ? "PUT" : "DELETE";
  }
  void add_header(const std::string& line) {
    headers.reset(curl_slist_append(headers.release(), line.c_str()));
  }
};

size_t append_to_body(char* data, size_t /*one*/, size_t size, void* body) {
  std::string& text = *static_cast<std::string*>(body);
  if (text.size() + size > kValueBytesMax) return 0;
  text.append(data, size);
  return size;
}

Failure failure_of_curl(CURLcode code) {
  if (code == CURLE_WRITE_ERROR) return refused("the value exceeds 512 MiB");
  const bool is_ours = code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE ||
                       code == CURLE_URL_MALFORMAT;
  return {is_ours ? Failure::kMisconfigured : Failure::kAway, curl_easy_strerror(code)};
}

// With max-age=0 the value exists, so it is answered with the shortest life.
std::optional<int64_t> expiry_of_response(CURL* easy) {
  curl_header* header = nullptr;
  for (size_t i = 0;
       curl_easy_header(easy, "Cache-Control", i, CURLH_HEADER, -1, &header) == CURLHE_OK; i++) {
    if (const std::optional<int64_t> seconds = max_age_of(header->value)) {
      return wall_clock_ms() + std::max<int64_t>(*seconds * 1000, 1);
    }
  }
  return std::nullopt;
}

MaybeFailure take_response(Transfer& transfer, CURLcode code) {
  if (code != CURLE_OK) return failure_of_curl(code);
  long status = 0;
  curl_easy_getinfo(transfer.easy.get(), CURLINFO_RESPONSE_CODE, &status);
  if (status == 404 && Bytes(transfer.method()) != "PUT") return {};
  if (status / 100 == 2) {
    if (transfer.exchange.write) {
      transfer.exchange.write->found = true;
    } else {
      *transfer.exchange.row = Row{.value = std::move(transfer.body),
                                   .expires_ms = expiry_of_response(transfer.easy.get())};
    }
    return {};
  }
  const std::string text = "HTTP " + to_text(status) + " for " + transfer.method();
  if (status == 400 || status == 409 || status == 413 || status == 422) {
    return refused(text + " of " + in_quotes(transfer.exchange.key));
  }
  if (status / 100 == 3) return misconfigured(text + ": redirects are not followed");
  return status >= 500 || status == 408 || status == 429 ? away(text) : misconfigured(text);
}

class HttpDriver final : public Driver {
 public:
  explicit HttpDriver(const Settings& settings) : settings_(settings) {
    curl_multi_setopt(multi_.get(), CURLMOPT_MAXCONNECTS, long{kParallelRequestsMax});
  }

  // A service that refuses the key has shown that it works.
  MaybeFailure ping() override {
    std::optional<Row> row;
    const MaybeFailure failure = perform({{.key = kPingKey, .row = &row}});
    return failure && failure->cause == Failure::kRefused ? MaybeFailure() : failure;
  }

  MaybeFailure load(Rows& rows) override {
    std::vector<Exchange> exchanges;
    for (auto& [key, row] : rows) {
      if (fits_url(key)) exchanges.push_back({.key = key, .row = &row});
    }
    return perform(exchanges);
  }

  // Requests run in parallel, so only the last write of each key is sent.
  MaybeFailure write(std::span<Write> writes) override {
    std::map<Bytes, size_t> places;
    std::vector<Exchange> exchanges;
    for (Write& write : writes) {
      if (!fits_url(write.key)) return refused("a key in a URL must have 1 to 1024 bytes");
      if (write.action == Write::kExpire) continue;
      const auto [place, is_new] = places.emplace(write.key, exchanges.size());
      if (is_new) exchanges.push_back({.key = write.key});
      exchanges[place->second].write = &write;
    }
    return perform(exchanges);
  }

 private:
  // After a failure no request begins. Those under way are awaited, so that none lands later.
  MaybeFailure perform(const std::vector<Exchange>& exchanges) {
    MaybeFailure first = read_credentials();
    std::list<Transfer> transfers;
    for (size_t next = 0;;) {
      while (!first && next < exchanges.size() && transfers.size() < kParallelRequestsMax) {
        transfers.push_back({exchanges[next++]});
        first = begin(transfers.back());
        if (first) transfers.pop_back();
      }
      if (transfers.empty()) return first;
      const size_t under_way = transfers.size();
      int unused = 0;
      curl_multi_perform(multi_.get(), &unused);
      while (const CURLMsg* done = curl_multi_info_read(multi_.get(), &unused)) {
        const auto transfer = std::ranges::find_if(
            transfers, [&](const Transfer& each) { return each.easy.get() == done->easy_handle; });
        MaybeFailure failure = take_response(*transfer, done->data.result);
        if (!first) first = std::move(failure);
        curl_multi_remove_handle(multi_.get(), transfer->easy.get());
        transfers.erase(transfer);
      }
      if (transfers.size() == under_way) {
        curl_multi_poll(multi_.get(), nullptr, 0, kCurlPollMs, nullptr);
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
    char* user = nullptr;
    curl_url_get(url.get(), CURLUPART_USER, &user, CURLU_URLDECODE);
    user_ = user ? user : "";
    curl_free(user);
    Result<std::string> password = read_password(settings_);
    if (!password) return misconfigured(password.error());
    password_ = *password;
    return {};
  }

  MaybeFailure begin(Transfer& transfer) {
    CURL* easy = transfer.easy.get();
    curl_easy_setopt(easy, CURLOPT_URL, url_of(settings_.address, transfer.exchange.key).c_str());
    curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, transfer.method());
    curl_easy_setopt(easy, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(easy, CURLOPT_PROXY, "");
    curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, long{settings_.timeout_ms});
    curl_easy_setopt(easy, CURLOPT_USERAGENT, "cobnut-store");
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, append_to_body);
    curl_easy_setopt(easy, CURLOPT_WRITEDATA, &transfer.body);
    if (!settings_.ca_file.empty()) {
      curl_easy_setopt(easy, CURLOPT_CAINFO, settings_.ca_file.c_str());
      curl_easy_setopt(easy, CURLOPT_CAPATH, nullptr);
    }
    if (!password_.empty() && user_.empty()) {
      transfer.add_header("Authorization: Bearer " + password_);
    } else if (!password_.empty()) {
      curl_easy_setopt(easy, CURLOPT_USERNAME, user_.c_str());
      curl_easy_setopt(easy, CURLOPT_PASSWORD, password_.c_str());
    }
    if (const Write* write = transfer.exchange.write; write && write->action == Write::kSave) {
      const Row& row = write->row;
      curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE,
                       static_cast<curl_off_t>(row.value.size()));
      curl_easy_setopt(easy, CURLOPT_POSTFIELDS, row.value.data());
      transfer.add_header("Content-Type: application/octet-stream");
      transfer.add_header("Expect:");  // saves a round trip for large values
      if (row.expires_ms) {
        const int64_t now = wall_clock_ms();
        const int64_t seconds = (std::max(*row.expires_ms, now) - now + 999) / 1000;
        transfer.add_header("Cache-Control: max-age=" + to_text(seconds));
      }
    }
    curl_easy_setopt(easy, CURLOPT_HTTPHEADER, transfer.headers.get());
    const CURLMcode code = curl_multi_add_handle(multi_.get(), easy);
    return code == CURLM_OK ? MaybeFailure() : away(curl_multi_strerror(code));
  }

  const Settings& settings_;
  std::unique_ptr<CURLM, decltype(&curl_multi_cleanup)> multi_{curl_multi_init(),
                                                               curl_multi_cleanup};
  std::string user_;
  std::string password_;
};

}  // namespace

std::unique_ptr<Driver> make_http_driver(const Settings& settings) {
  [[maybe_unused]] static const CURLcode once = curl_global_init(CURL_GLOBAL_DEFAULT);
  return std::make_unique<HttpDriver>(settings);
}

}  // namespace cobnut::store_program
