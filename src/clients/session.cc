#include "clients/session.h"

#include <memory>
#include <string>
#include <utility>

#include "clients/shared_text.h"
#include "clients/transaction.h"

namespace cobnut {
namespace {

constexpr size_t kKeptMax = 64 * 1024;  // bytes of pushes

}  // namespace

void Session::push(Bytes bytes) {
  if (closing) return;
  if (!keeps_pushes_) return append(bytes);
  if (info_->kept_pushes == nullptr) info_->kept_pushes = std::make_unique<std::string>();
  info_->kept_pushes->append(bytes);
  if (info_->kept_pushes->size() <= kKeptMax) return;
  push_kept();
  invalidate_after_reply();
}

void Session::push(Bytes head, const SharedText& shared, Bytes tail) {
  if (closing) return;
  const bool was_keeping = keeps_pushes_;
  if (was_keeping && shared.bytes().size() <= kKeptMax)
    return push(std::string(head).append(shared.bytes()).append(tail));
  push_kept();
  on_pushed();
  output.open(nullptr);
  output.append(head);
  shared.append_to(output);
  output.append(tail);
  output.close();
  if (was_keeping) invalidate_after_reply();
}

// The kept pushes have left early, so an invalidation may have overtaken the reply that shows its
// key. An invalidation of all keys then follows that reply.
void Session::invalidate_after_reply() {
  const int64_t redirect = info_->redirect.load(std::memory_order_relaxed);
  const bool is_told_itself = redirect == 0 || redirect == static_cast<int64_t>(client.id);
  if (client.resp == 2 || !is_told_itself) return;
  keep_pushes();
  push(">2\r\n$10\r\ninvalidate\r\n_\r\n");
}

void Session::push_kept() {
  keeps_pushes_ = false;
  if (info_->kept_pushes == nullptr) return;
  if (!closing) append(*info_->kept_pushes);
  info_->kept_pushes.reset();
}

void Session::append(Bytes bytes) {
  on_pushed();
  output.open(nullptr);
  output.append(bytes);
  output.close();
}

void Session::settle_big_args() {
  input.drop_consumed();
  if (input.unread().empty()) return;
  const char* const place = input.land(parser.wanted(), parser.arriving());
  if (place != nullptr) parser.place(place);
}

Session::Session(std::shared_ptr<ClientInfo> info) : info_(std::move(info)) {
  client.id = info_->id;
  client.info = info_.get();
  info_->session = this;
}

Session::~Session() { info_->session = nullptr; }

size_t Session::input_bytes() const {
  const size_t queued = transaction == nullptr ? 0 : transaction->bytes();
  return input.bytes() + parser.heap_bytes() + queued;
}

}  // namespace cobnut
