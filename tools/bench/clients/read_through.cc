// A cache's client: reads a batch of keys, writes those that were missing, and counts the hits.
//
//   read_through PORT LOAD [SEED]     with a server on 127.0.0.1
//   read_through lru:KEYS LOAD [SEED] with an exact LRU list of so many keys, to compare
//
// 1M keys of 16 bytes with values of 100, in batches of 32 GETs. The hit ratio is that of the last
// half of the requests. A number after SEED replaces the 6M requests of all loads except `once`.
// Two further numbers say how many connections take turns, and how large a batch is. The loads:
//
//   zipf    popularity by Zipf's law, exponent 0.99
//   scan    the same, and after each 200,000 requests 50,000 keys that were never seen and never
//           come again; these do not count
//   drift   the same as zipf, but after 10 requests a random key changes places with one of the
//           200,000 most popular ones
//   once    each second request writes a new key, and the others read one of the last 120,000
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <list>
#include <memory>
#include <numeric>
#include <random>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "connection.h"

namespace {

constexpr uint32_t kKeys = 1'000'000;
constexpr uint32_t kDefaultBatch = 32;
constexpr uint32_t kPerScan = 200'000, kScan = 50'000;
constexpr size_t kValueBytes = 100;

[[noreturn]] void fail(const char* what) {
  fprintf(stderr, "read_through: %s\n", what);
  exit(1);
}

// ---- what answers

class Cache {
 public:
  virtual ~Cache() = default;
  // Reads the keys. hits[i]: keys[i] is there.
  virtual void read(const std::vector<uint64_t>& keys, std::vector<bool>& hits) = 0;
  virtual void write(const std::vector<uint64_t>& keys) = 0;
};

class Server final : public Cache {
 public:
  Server(int port, int connections) {
    for (int i = 0; i < std::max(1, connections); i++) connections_.emplace_back(port);
  }

  void read(const std::vector<uint64_t>& keys, std::vector<bool>& hits) override {
    turn_ = (turn_ + 1) % connections_.size();
    for (const uint64_t key : keys) add("*2\r\n$3\r\nGET\r\n", key);
    send_all();
    hits.clear();
    for (size_t i = 0; i < keys.size(); i++) {
      const std::string_view line = connections_[turn_].next_line();
      if (line[0] != '$') fail(std::string(line).c_str());
      hits.push_back(line != "$-1");
      if (hits.back()) connections_[turn_].skip(kValueBytes + 2);
    }
  }
  void write(const std::vector<uint64_t>& keys) override {
    static const std::string value =
        "$" + std::to_string(kValueBytes) + "\r\n" + std::string(kValueBytes, 'v') + "\r\n";
    for (const uint64_t key : keys) {
      add("*3\r\n$3\r\nSET\r\n", key);
      out_ += value;
    }
    send_all();
    for (size_t i = 0; i < keys.size(); i++) {
      const std::string_view line = connections_[turn_].next_line();
      if (line != "+OK") fail(std::string(line).c_str());
    }
  }

 private:
  void add(const char* words, uint64_t key) {
    char text[32];
    snprintf(text, sizeof text, "$16\r\nkey:%012llu\r\n", static_cast<unsigned long long>(key));
    (out_ += words) += text;
  }
  void send_all() {
    connections_[turn_].send_all(out_);
    out_.clear();
  }

  std::deque<Connection> connections_;
  size_t turn_ = 0;
  std::string out_;
};

class ExactLru final : public Cache {
 public:
  explicit ExactLru(size_t most) : most_(most) {}
  void read(const std::vector<uint64_t>& keys, std::vector<bool>& hits) override {
    hits.clear();
    for (const uint64_t key : keys) {
      const auto found = places_.find(key);
      hits.push_back(found != places_.end());
      if (hits.back()) order_.splice(order_.begin(), order_, found->second);
    }
  }
  void write(const std::vector<uint64_t>& keys) override {
    for (const uint64_t key : keys) {
      if (places_.contains(key)) continue;
      order_.push_front(key);
      places_[key] = order_.begin();
      if (places_.size() <= most_) continue;
      places_.erase(order_.back());
      order_.pop_back();
    }
  }

 private:
  const size_t most_;
  std::list<uint64_t> order_;
  std::unordered_map<uint64_t, std::list<uint64_t>::iterator> places_;
};

// ---- loads

class Client {
 public:
  Client(Cache& cache, uint32_t batch, uint64_t seed)
      : cache_(cache), batch_(batch), random_(seed) {}

  double run_zipf(bool scans, bool drifts, uint64_t requests) {
    make_popularity();
    uint64_t unseen = kKeys;
    for (uint64_t i = 0; i < requests; i += batch_) {
      counts_ = i >= requests / 2;
      for (uint32_t k = 0; k < batch_; k++) {
        keys_.push_back(popular());
        if (drifts && (i + k) % 10 == 0)
          std::swap(by_rank_[random_() % kKeys], by_rank_[random_() % 200'000]);
      }
      read_batch();
      if (!scans || (i + batch_) % kPerScan != 0) continue;
      counts_ = false;
      for (uint32_t scanned = 0; scanned < kScan; scanned += batch_) {
        for (uint32_t k = 0; k < batch_; k++) keys_.push_back(unseen++);
        read_batch();
      }
    }
    return ratio();
  }

  double run_once() {
    constexpr uint32_t kRequests = 3'000'000, kReach = 120'000;
    uint64_t written = kReach;
    for (uint32_t i = 0; i < kRequests; i += batch_) {
      counts_ = i >= kRequests / 2;
      for (uint32_t k = 0; k < batch_ / 2; k++) fresh_.push_back(written++);
      cache_.write(fresh_);
      fresh_.clear();
      for (uint32_t k = 0; k < batch_ / 2; k++) keys_.push_back(written - 1 - random_() % kReach);
      read_batch();
      if (counts_) requests_ += batch_ / 2;  // the writes
    }
    return ratio();
  }

 private:
  void make_popularity() {
    double sum = 0;
    for (uint32_t rank = 1; rank <= kKeys; rank++) {
      sum += std::pow(rank, -0.99);
      up_to_.push_back(sum);
    }
    by_rank_.resize(kKeys);
    std::iota(by_rank_.begin(), by_rank_.end(), 0);
  }
  uint64_t popular() {
    const double at = std::uniform_real_distribution<double>(0, up_to_.back())(random_);
    const auto rank = std::lower_bound(up_to_.begin(), up_to_.end(), at) - up_to_.begin();
    return by_rank_[static_cast<size_t>(rank)];
  }
  void read_batch() {
    cache_.read(keys_, hits_);
    for (size_t i = 0; i < keys_.size(); i++) {
      if (!hits_[i]) missed_.push_back(keys_[i]);
    }
    if (counts_) {
      requests_ += keys_.size();
      hit_count_ += keys_.size() - missed_.size();
    }
    if (!missed_.empty()) cache_.write(missed_);
    missed_.clear();
    keys_.clear();
  }
  double ratio() const { return static_cast<double>(hit_count_) / static_cast<double>(requests_); }

  Cache& cache_;
  const uint32_t batch_;
  std::mt19937_64 random_;
  std::vector<double> up_to_;  // by rank: the popularity of all keys up to it
  std::vector<uint32_t> by_rank_;
  std::vector<uint64_t> keys_, missed_, fresh_;
  std::vector<bool> hits_;
  bool counts_ = false;
  uint64_t requests_ = 0, hit_count_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3)
    fail(
        "usage: read_through PORT|lru:KEYS zipf|scan|drift|once [SEED [REQUESTS [CONNECTIONS "
        "[BATCH]]]]");
  const uint64_t requests = argc > 4 ? strtoull(argv[4], nullptr, 10) : 6'000'000;
  const uint32_t batch = argc > 6 ? static_cast<uint32_t>(atoi(argv[6])) : kDefaultBatch;
  if (batch == 0 || batch % 2 != 0 || kPerScan % batch != 0)
    fail("BATCH must be an even divisor of 200,000");
  if (requests < 2 * uint64_t{batch}) fail("there must be requests for two batches at least");
  const std::string_view where = argv[1], load = argv[2];
  std::unique_ptr<Cache> cache;
  if (where.starts_with("lru:"))
    cache = std::make_unique<ExactLru>(strtoull(argv[1] + 4, nullptr, 10));
  else
    cache = std::make_unique<Server>(atoi(argv[1]), argc > 5 ? atoi(argv[5]) : 1);
  Client client(*cache, batch, argc > 3 ? strtoull(argv[3], nullptr, 10) : 1);
  double ratio = 0;
  if (load == "once")
    ratio = client.run_once();
  else if (load == "zipf" || load == "scan" || load == "drift")
    ratio = client.run_zipf(load == "scan", load == "drift", requests);
  else
    fail("the loads are zipf, scan, drift and once");
  printf("%.4f\n", ratio);
}
