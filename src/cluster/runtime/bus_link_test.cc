#include "cluster/runtime/bus_link.h"

#include "base/hmac.h"
#include "cluster/testing/test_login.h"
#include "replication/testing/test_loop.h"

namespace cobnut::cluster {
namespace {

constexpr size_t kLongest = 1 << 20;

std::string publication_of(size_t bytes) {
  const std::string id(kNodeIdBytes, 'a'), slots(kSlotMapBytes, '\0');
  const std::string data = write_publication({"news", std::string(bytes, 'x')});
  return write_message({.type = MessageType::kPublish, .sender = id, .slots = slots, .data = data});
}

// Runs a link on a loop. The test plays the node at the other end.
class LinkedPeer final : private BusLink::Home {
 public:
  explicit LinkedPeer(std::unique_ptr<BusLogin> login = nullptr, bool is_outgoing = false)
      : link_(*this, 1, is_outgoing, std::move(login)) {
    loop_.run([this] { CHECK(link_.open(loop_.loop, sockets.theirs)); });
  }
  void send(const std::string& bytes, bool is_publication) {
    loop_.run([&] {
      link_.queue(std::make_shared<const std::string>(bytes), is_publication);
      link_.flush();
    });
  }
  // Ends the connection, and returns why the link has closed.
  std::string end() {
    shutdown(sockets.mine, SHUT_WR);
    closed_.get_future().wait();
    return why_;
  }

  replication::testing::Sockets sockets;
  std::vector<std::string> messages;
  bool is_connected = false;

 private:
  size_t message_bytes_max() const override { return kLongest; }
  void on_connected(BusLink&) override { is_connected = true; }
  void on_message(BusLink&, Bytes raw) override {
    if (!raw.empty()) messages.emplace_back(raw);
  }
  void on_broken(BusLink&, const char* why) override { why_ = why; }
  void on_closed(BusLink&) override { closed_.set_value(); }

  std::string why_;
  std::promise<void> closed_;
  BusLink link_;
  replication::testing::ThreadedLoop loop_;
};

TEST_CASE("a link finds the messages, however their bytes arrive") {
  const std::vector<std::string> sent = {publication_of(1), publication_of(200'000),
                                         publication_of(0)};
  const std::string all = sent[0] + sent[1] + sent[2] + sent[0].substr(0, 100);
  for (const size_t piece : {size_t{97}, size_t{2300}, all.size()}) {
    LinkedPeer peer;
    for (size_t at = 0; at < all.size(); at += piece) peer.sockets.write(all.substr(at, piece));
    CHECK(peer.end() == "the peer has closed it");
    CHECK(peer.messages == sent);
  }
}

TEST_CASE("a link closes when a client or a message that is too long comes") {
  LinkedPeer client, greedy;
  client.sockets.write("*1\r\n$4\r\nPING\r\n");
  CHECK(client.end() == "the peer is not a cluster node");
  greedy.sockets.write(publication_of(kLongest).substr(0, 100));
  CHECK(greedy.end() == "a message is too long");
}

TEST_CASE("heartbeats overtake publications, but neither each other nor one that has begun") {
  LinkedPeer peer;
  const int buffer_bytes = 4096;
  setsockopt(peer.sockets.theirs, SOL_SOCKET, SO_SNDBUF, &buffer_bytes, sizeof buffer_bytes);
  const std::string begun(100'000, 'x');
  peer.send(begun, true);
  peer.send("a", true);
  peer.send("1", false);
  peer.send("b", true);
  peer.send("2", false);
  CHECK(peer.sockets.read(begun.size()).find_first_not_of('x') == std::string::npos);
  CHECK(peer.sockets.read(4) == "12ab");
  peer.end();
}

// Reads the next frame of the login.
std::string read_frame(const LinkedPeer& peer) {
  const std::string head = peer.sockets.read(8);
  Bytes length = Bytes(head).substr(6);
  return head + peer.sockets.read(take_number(length, 2));
}

TEST_CASE("a link that awaits a login neither takes nor answers a message") {
  FixedJudge judge;
  LinkedPeer peer(std::make_unique<BusLogin>(judge));
  peer.sockets.write(publication_of(1));
  CHECK(peer.sockets.read(1).empty());
  CHECK(peer.end() == "the login has failed");
  CHECK((peer.messages.empty() && !peer.is_connected));
}

TEST_CASE("after a login that came byte by byte, a link takes messages until a tag is wrong") {
  LoginPair pair;
  LinkedPeer peer(std::make_unique<BusLogin>(pair.judge));
  for (const char byte : pair.hello) peer.sockets.write({byte});
  peer.sockets.write(LoginPair::reply_of(pair.caller, read_frame(peer)));
  LoginPair::reply_of(pair.caller, read_frame(peer));
  const std::string message = publication_of(20'000),
                    tagged = message + pair.caller.tag_of(message);
  peer.sockets.write(tagged + tagged);
  CHECK(peer.end() == BusLink::kForgedMessage);
  CHECK(peer.messages == std::vector{message});
}

TEST_CASE("a caller holds its messages back until the callee has proved itself") {
  LoginPair pair;
  LinkedPeer peer(std::make_unique<BusLogin>(LoginHello{"repl", "b:1", ""}, "old key"), true);
  peer.send("early", false);
  peer.sockets.write(LoginPair::reply_of(pair.callee, read_frame(peer)));
  std::string welcome = LoginPair::reply_of(pair.callee, read_frame(peer));
  SUBCASE("a right proof") {
    const std::string message = publication_of(5000);
    peer.sockets.write(welcome + message + pair.callee.tag_of(message));
    CHECK(peer.sockets.read(5) == "early");
    CHECK(pair.callee.is_genuine("early", peer.sockets.read(kHmacBytes)));
    peer.end();
    CHECK((peer.is_connected && peer.messages == std::vector{message}));
  }
  SUBCASE("a wrong proof") {
    welcome.back() ^= 1;
    peer.sockets.write(welcome);
    CHECK(peer.sockets.read(1).empty());
    peer.end();
    CHECK(!peer.is_connected);
  }
}

}  // namespace
}  // namespace cobnut::cluster
