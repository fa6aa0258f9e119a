// One connection to another node. It cuts the bytes that arrive into messages, and queues those
// that the socket does not take yet. Heartbeats and votes overtake publications in the queue, so
// that busy channels do not make a node look dead.
//
// In a failover group a link begins with a login, see bus_login.h. Until that is accepted, no
// message passes in either direction. Its messages are numbered, so none overtakes another.
//
// Owner: the bus thread. A link may be destroyed only after Home::on_closed().
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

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
    // The link is ready for messages. An incoming link without a login is so from the start, and
    // does not call this.
    virtual void on_connected(BusLink& link) = 0;
    // `raw` is one whole message. Empty: only a part of one has come.
    virtual void on_message(BusLink& link, Bytes raw) = 0;
    virtual void on_broken(BusLink& link, const char* why) = 0;  // the link closes by itself
    virtual void on_closed(BusLink& link) = 0;
  };

  // `login` is nullptr in a cluster.
  BusLink(Home& home, LinkId id, bool is_outgoing, std::unique_ptr<BusLogin> login = nullptr);

  // Takes the socket. That of an outgoing link may still be connecting. False: it is closed,
  // and the link may be destroyed at once.
  bool open(Loop& loop, const ConnectedSocket& socket);
  void queue(std::shared_ptr<const std::string> message, bool is_publication);
  void flush();
  void pause_reading(bool pauses) {
    stream_.pause_reading(pauses);
  }                            // the peer has to wait meanwhile
  void fail(const char* why);  // closes, and calls Home::on_broken()
  void close() { stream_.close(); }

  LinkId id() const { return id_; }
  bool is_outgoing() const { return is_outgoing_; }
  bool is_closing() const { return stream_.closing(); }
  const BusLogin* login() const { return login_.get(); }
  bool awaits_login() const { return login_ != nullptr && !login_->is_accepted(); }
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
  void drop_sent(size_t bytes);
  void pin_encrypted();

  Home& home_;
  const LinkId id_;
  const bool is_outgoing_;
  const int64_t created_ms_;
  const std::unique_ptr<BusLogin> login_;
  Stream stream_{*this};
  int fd_ = -1;
  bool connects_ = false;

  std::string input_;
  size_t input_bytes_ = 0;  // the used part of input_

  std::deque<std::shared_ptr<const std::string>> queue_;
  std::vector<std::shared_ptr<const std::string>> held_;  // messages that wait for the login
  size_t urgent_ = 0;        // so many messages at the front are not overtaken
  size_t front_sent_ = 0;    // bytes of the first message
  size_t queued_bytes_ = 0;  // with those of held_
};

}  // namespace cobnut::cluster
