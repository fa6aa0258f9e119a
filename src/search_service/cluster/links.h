// The thread that carries the requests of queries to other nodes. It starts with the first request,
// and keeps its links for the next ones. It locks no shard. The console has one of its own.
//
// A node gets at most kLinksMax links, and further requests wait for one of them. A request has
// no time limit here: its query ends it.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/thread.h"
#include "memory/query_budget.h"
#include "peer/login.h"
#include "peer/resp_client.h"
#include "shard/mailbox.h"
#include "shard/signal.h"

namespace cobnut {
struct NodeView;
struct Server;
}  // namespace cobnut

namespace cobnut::search_service {

// Where a node listens, and how to log in there.
struct NodeRoute {
  std::string node;  // its id
  std::string host, source_ip;
  uint16_t port = 0;
  std::shared_ptr<const TlsContext> tls;  // nullptr: the link is plain
  Login login;

  bool operator==(const NodeRoute&) const = default;
};
NodeRoute route_to(const NodeView& node, Server& server);  // It reads the options (I21).

// The result of a request to one node.
struct Response {
  enum class Kind : uint8_t {
    kString,  // a simple string or a bulk string
    kError,   // an error reply, without its "-"
    kLost,    // there is no reply, and `text` says why
  };

  Kind kind = Kind::kLost;
  std::string text = {};
};

// One request to some nodes, and their responses. A query and the thread of Links share it.
class Exchange {
 public:
  // A response may be one of these errors.
  static constexpr char kTooLarge[] =
      "ERR the answers of the masters need more than 256 MiB of memory";
  static constexpr char kNoRoom[] = "more than the memory of queries has room for";

  // What it receives counts in the budget. A link cannot wait for memory, since other queries wait
  // for the link. So a large answer gives kNoRoom while running queries have more than `limit`.
  Exchange(std::string request, size_t nodes, QueryBudget& budget, size_t limit)
      : request_(std::move(request)), nodes_(nodes), budget_(budget), limit_(limit) {}

  Signal done;  // all nodes have replied with a string, or one has not
  // Returns the responses so far. The links that still wait are closed, which ends the work of
  // their nodes.
  using Responses = std::map<std::string, Response>;  // by the id of the node
  Responses end();

 private:
  friend class Links;
  void add(const std::string& node, Response response);
  void count_received(const std::string& node, size_t bytes);
  bool is_over() const { return has_ended_.load() || done.has_fired(); }

  const std::string request_;
  const size_t nodes_;
  QueryBudget& budget_;
  const size_t limit_;
  size_t received_bytes_ = 0;  // only the thread of Links uses it and memory_
  QueryBudget::Charge memory_{budget_, QueryBudget::Kind::kCommand};
  std::atomic<bool> has_ended_{false};
  Mutex mutex_;
  Responses responses_ GUARDED_BY(mutex_);
};

class Links final : private Mailbox, private Loop::Hooks {
 public:
  explicit Links(const char* thread_name) : thread_name_(thread_name) {}
  ~Links() override;

  // Any thread that holds no shard. Each route gives the exchange one response.
  Status send(std::shared_ptr<Exchange> exchange, std::vector<NodeRoute> routes);
  void stop();  // no exchange is answered afterwards

 private:
  static constexpr size_t kLinksMax = 32;
  static constexpr int64_t kIdleMs = 60'000;  // a link that is idle for so long is closed
  static constexpr int64_t kTickMs = 100;     // how often links that nobody needs are looked for

  // A link carries one request at a time, because a node runs the commands of a connection one
  // after the other (I6).
  struct Link {
    std::unique_ptr<RespClient> client;
    std::shared_ptr<Exchange> exchange;  // nullptr: the link is idle
    bool awaits_login = false;
    uint64_t counted_bytes = 0;  // exchanges were charged for so many received bytes
    int64_t used_ms = 0;

    void send_request() const { client->send_shared({exchange, &exchange->request_}); }
  };
  struct Peer {
    NodeRoute route;
    std::vector<Link> links = {};
    std::deque<std::shared_ptr<Exchange>> waiting = {};
  };

  Status start() NEEDS(start_mutex_);
  void wake() override { loop_->wake(); }

  // -- its thread
  bool before_poll() override;
  void after_poll() override;
  void on_timer() override {}
  void on_alarm() override {}
  Peer& peer_of(const NodeRoute& route);
  Link connect(const NodeRoute& route);
  static void receive(Link& link, const std::string& node);
  void collect(Peer& peer);
  void dispatch(Peer& peer);

  const char* const thread_name_;
  Mutex start_mutex_;
  bool has_stopped_ GUARDED_BY(start_mutex_) = false;
  std::unique_ptr<Loop> loop_;
  Thread thread_;

  // -- its thread
  std::list<Peer> peers_;
  bool ends_ = false;
};

}  // namespace cobnut::search_service
