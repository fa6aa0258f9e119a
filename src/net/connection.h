// One client's socket. It gives the session what arrives, and writes the replies, usually once per
// turn of the loop: at 16 pipelined commands a write for each would take 12 times the CPU. An idle
// connection has about 1 KB, no buffer and no timer. Owner: its loop (I7).
//
// A connection ends in these steps:
//   1. The peer sends nothing more (Stream::ended), or nothing more of it is to run
//      (Session::closing). In both cases what it is owed is still written.
//   2. close() closes the socket, unless ClientInfo::heir gets it. The executor may still hold the
//   session, in any of its states.
//   3. on_closed(): the handle has closed. If a message to the session is on its way, because a
//      command of it runs elsewhere or because somebody wakes it (B4), the session waits for it.
//   4. LoopThread::destroy().
//
// A dismissed client (server_state/client_dismissal.h) begins step 1 when its present command has
// its reply. Before step 2 its connection lingers (io/lingering.h), so that no reply is lost.
#pragma once

#include <memory>

#include "clients/session.h"
#include "io/stream.h"

namespace cobnut {

class LoopThread;

class Connection final : private Stream::Owner, public Session {
 public:
  explicit Connection(std::shared_ptr<ClientInfo> info);  // REQUIRES: its loop is a LoopThread
  ~Connection() override;

  bool open(Loop& loop);     // takes info().fd; false: it is to be destroyed
  void refuse(Bytes reply);  // the client gets this, and none of its commands runs
  void flush();              // writes what the socket takes (Flusher::flush)
  void close();  // at once; destroyed when its handle has closed and no command of it runs or waits
  void dismiss();  // REQUIRES: ClientInfo::is_dismissed()
  bool has_lingered(int64_t now_ms) const;
  // Nothing was received or written since then, and no command runs. Never true after MONITOR.
  bool idle_since(int64_t monotonic_ms);
  void check_output_limits();  // client-output-buffer-limit; also called once a second

  // -- for a connection beyond maxclients (spare_connections.h)
  void await_greeting() { awaits_greeting_ = true; }
  bool awaits_greeting() const { return awaits_greeting_; }
  void turn_away();

  // -- for a move to another loop (net/gathering/README.md)
  bool is_pinned() const { return has_subscriber || client.monitor || info().is_pinned.load(); }
  bool can_move_now() const;
  void set_gathered(bool is_gathered) { is_gathered_ = is_gathered; }
  ConnectedSocket leave();  // When its handle has closed, it calls Departures::hand_over().
  bool arrive(ConnectedSocket socket);  // false: it is to be destroyed

 private:
  bool handle_closed_ : 1 = false;    // it exists only until a message has arrived
  bool expects_big_arg_ : 1 = false;  // its last long read was part of one
  bool lingers_ : 1 = false;          // it has sent its last byte, and discards its input
  bool is_forwarded_ : 1 = false;     // another member has brought it from its master-port
  bool awaits_greeting_ : 1 = false;  // it is refused unless its first request is that of a node
  bool is_gathered_ : 1 = false;      // Server::gathers_clients when it last took its place
  bool is_moving_ : 1 = false;
  bool holds_input_back_ : 1 = false;  // it reads no more until the requests that it has are run

 public:
  Connection* previous = nullptr;  // links of the loop's list
  Connection* next = nullptr;

 private:
  Room on_room() override;
  void on_read(size_t bytes) override;
  void on_end(int error) override;
  void on_writable() override;
  void on_closed() override;
  void on_handshake(const TlsSession& tls) override;
  bool on_completed() override;
  bool has_peer_left() const override { return stream_.ended(); }
  void on_waiting() override;
  void on_pushed() override;

  LoopThread& thread() const;
  size_t missing_bytes() const;
  bool input_fits(size_t read_bytes) const;
  bool awaits_server() const;
  void limit_input_memory(size_t read_bytes);
  void look_for_big_arg();
  void check_greeting();
  bool done() const;
  bool is_paused() const;
  bool outlives_peer() const;
  bool on_write_error(int error);
  bool write_some();
  void keep_unwritten();
  void finish();
  void linger();
  void report_output_limit();
  void close_over_limit();
  void resume_if_drained();

  Stream stream_;
};

}  // namespace cobnut
