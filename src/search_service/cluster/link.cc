#include "search_service/cluster/link.h"

#include <utility>

#include "io/sockets.h"
#include "io/tls.h"
#include "resp/request_encoder.h"

namespace cobnut::search_service {

Link::Pointer Link::open(Loop& loop, Mailbox& mailbox, const NodeAddress& route) {
  constexpr int64_t kConnectMs = 5000;
  Pointer link(new Link);
  if (!route.login.empty()) {
    std::vector<Bytes> argv = {"AUTH"};
    argv.insert(argv.end(), route.login.begin(), route.login.end());
    link->auth_ = encode_request(argv);
  }
  auto connected = [&self = *link, &loop, route](Result<int> fd) {
    self.on_connected(loop, route, std::move(fd));
  };
  link->connecting_ = Connecting::begin({route.host, route.port, route.source_ip, kConnectMs},
                                        mailbox, std::move(connected));
  return link;
}

void Link::Close::operator()(Link* link) const {
  link->is_open_ ? link->stream_.close() : link->on_closed();
}

void Link::on_connected(Loop& loop, const NodeAddress& route, Result<int> fd) {
  if (!fd.ok()) return fail({.text = fd.error()});
  tune_tcp(*fd, 0);
  is_open_ = stream_.open(loop, with_tls_to(route.host, *fd, route.tls));
  is_open_ ? on_writable() : fail({.text = "its socket cannot be polled"});
}

void Link::send(std::shared_ptr<const std::string> request) {
  ASSERT(request_ == nullptr && !response_);
  request_ = std::move(request);
  on_writable();
}

std::optional<Response> Link::take_response() {
  return response_ ? std::exchange(response_, std::nullopt) : failure_;
}

// The request waits for the reply to AUTH, since a server takes only short requests before it.
void Link::on_writable() {
  if (!is_open_ || is_broken() || request_ == nullptr) return;
  const Bytes unsent = Bytes(auth_.empty() ? *request_ : auth_).substr(sent_);
  const iovec piece{const_cast<char*>(unsent.data()), unsent.size()};
  int error = 0;
  const int64_t taken = stream_.try_write({&piece, 1}, &error);
  if (taken < 0) return on_end(error);
  sent_ += static_cast<size_t>(taken);
  if (static_cast<size_t>(taken) < unsent.size()) stream_.await_writable();
}

void Link::on_read(size_t bytes) {
  if (is_broken()) return;
  if (request_ == nullptr) return fail({.text = "it has replied to no request"});
  byte_count_ += bytes;
  std::optional<Response> response = read_response(received_.append(room_, bytes));
  if (!response) return;
  const bool is_locked_out = !auth_.empty() && response->kind == Response::Kind::kError;
  if (is_locked_out || response->kind == Response::Kind::kLost || stream_.awaits_writable())
    return fail(std::move(*response));
  sent_ = 0;
  if (!std::exchange(auth_, {}).empty()) return on_writable();
  request_ = nullptr;
  response_ = std::move(response);
}

void Link::on_end(int error) {
  fail({.text = error == 0 ? "it has closed the connection" : stream_.reason(error)});
}

void Link::fail(Response why) {
  if (!is_broken()) failure_ = std::move(why);
}

}  // namespace cobnut::search_service
