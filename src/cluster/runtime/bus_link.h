// BusLink is one connection to another node. It splits the incoming bytes into messages, and queues
// the outgoing messages that the socket does not take yet. Heartbeats and votes overtake pub/sub
// messages in the queue, so that busy channels do not make a node look dead.
//
// A link may begin with a login (bus_login.h). No message passes in either direction until the
// login is accepted. The messages of such a link are numbered, so a pub/sub message gets its place
// only when the socket is about to take it.
//
// Only the bus thread uses it. A link may be destroyed only after Home::on_closed().
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "cluster/bus_step.h"
#include "cluster/runtime/bus_login.h"
#include "io/stream.h"

namespace cobnut::cluster {

class BusLink final : private Stream::Owner {
 public:
  static constexpr char kForgedMessage[] = "a message was forged or changed on its way";

  class Home {
   public:
    virtual ~Home() = default;
    virtual size_t message_bytes_max() const = 0;
    // Reports that the link is ready for messages. An incoming link without a login is ready from
    // the start, and does not call this.
    virtual void on_connected(BusLink& link) = 0;
    // `raw` is one whole message. It is empty if only a part of a message has arrived.
    virtual void on_message(BusLink& link, Bytes raw) = 0;
    virtual void on_broken(BusLink& link, const char* why) = 0;  // the link then closes itself
    virtual void on_closed(BusLink& link) = 0;
  };

  // `login` is nullptr if the link has none.
  BusLink(Home& home, LinkId id, bool is_outgoing, std::unique_ptr<BusLogin> login = nullptr);

  // Takes ownership of the socket, which may still be connecting if the link is outgoing. If it
  // returns false, the socket is closed and the link may be destroyed at once.
  bool open(Loop& loop, const ConnectedSocket& socket);
  void queue(std::shared_ptr<const std::string> message, bool is_publication);
  void flush();
  // While reading is paused, the socket fills up and the peer has to wait.
  void pause_reading(bool pauses) { stream_.pause_reading(pauses); }
  void fail(const char* why);  // calls Home::on_broken(), and closes the link
  void close() { stream_.close(); }

  LinkId id() const { return id_; }
  bool is_outgoing() const { return is_outgoing_; }
  bool is_closing() const { return stream_.closing(); }
  const BusLogin* login() const { return login_.get(); }
  bool awaits_login() const { return login_ != nullptr && !login_->is_accepted(); }
  // Returns true if this node has connected, and the peer has sent nothing.
  bool is_unanswered() const { return is_outgoing_ && !connects_ && !has_read_; }
  int64_t created_ms() const { return created_ms_; }  // Unix time
  size_t queued_bytes() const { return queued_bytes_; }
  std::string peer_address() const;  // REQUIRES: !is_closing()

 private:
  Room on_room() override;
  void on_read(size_t bytes) override;
  void on_end(int error) override;
  void on_writable() override;
  void on_closed() override { home_.on_closed(*this); }

  size_t read_login(Bytes input);
  size_t read_messages(Bytes input);
  void queue_last(std::string bytes);
  void release_held(size_t bytes_max);
  void drop_sent(size_t bytes);
  void pin_encrypted();

  Home& home_;
  const LinkId id_;
  const bool is_outgoing_;
  const int64_t created_ms_;
  std::unique_ptr<BusLogin> login_;
  Stream stream_{*this};
  int fd_ = -1;
  bool connects_ = false, has_read_ = false;

  std::string input_;
  size_t input_bytes_ = 0;  // the used part of input_

  std::deque<std::shared_ptr<const std::string>> queue_;
  // These wait for the login. After it, pub/sub messages wait here until `queue_` is empty.
  std::deque<std::shared_ptr<const std::string>> held_;
  size_t urgent_ = 0;        // the number of messages at the front of queue_ that none may overtake
  size_t front_sent_ = 0;    // how many bytes of the first message are already sent
  size_t queued_bytes_ = 0;  // the unsent bytes in queue_ and held_
};

}  // namespace cobnut::cluster
