// One connection to another node. It cuts the bytes that arrive into messages, and queues those
// that the socket does not take yet. Heartbeats and votes overtake publications in the queue, so
// that busy channels do not make a node look dead.
//
// Owner: the bus thread. A link may be destroyed only after Home::on_closed().
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "cluster/bus_step.h"
#include "io/stream.h"

namespace cobnut::cluster {

class BusLink final : private Stream::Owner {
 public:
  class Home {
   public:
    virtual ~Home() = default;
    virtual size_t message_bytes_max() const = 0;
    virtual void on_connected(BusLink& link) = 0;
    // `raw` is one whole message. Empty: only a part of one has come.
    virtual void on_message(BusLink& link, Bytes raw) = 0;
    virtual void on_broken(BusLink& link, const char* why) = 0;  // the link closes by itself
    virtual void on_closed(BusLink& link) = 0;
  };

  BusLink(Home& home, LinkId id, bool is_outgoing);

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
  int64_t created_ms() const { return created_ms_; }  // Unix time
  size_t queued_bytes() const { return queued_bytes_; }
  std::string peer_address() const;  // REQUIRES: !is_closing()

 private:
  Room on_room() override;
  void on_read(size_t bytes) override;
  void on_end(int error) override;
  void on_writable() override;
  void on_closed() override { home_.on_closed(*this); }

  size_t read_messages(Bytes input);
  void drop_sent(size_t bytes);
  void pin_encrypted();

  Home& home_;
  const LinkId id_;
  const bool is_outgoing_;
  const int64_t created_ms_;
  Stream stream_{*this};
  int fd_ = -1;
  bool connects_ = false;

  std::string input_;
  size_t input_bytes_ = 0;  // the used part of input_

  std::deque<std::shared_ptr<const std::string>> queue_;
  size_t urgent_ = 0;      // so many messages at the front are not overtaken
  size_t front_sent_ = 0;  // bytes of the first message
  size_t queued_bytes_ = 0;
};

}  // namespace cobnut::cluster
