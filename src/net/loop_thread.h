// One loop thread: its event loop, its inbox, its executor and its connections. Its timer drives
// its BackgroundWork.
//
// A turn of the loop (io/loop.h):
//
//   on_timer      background work; closes connections that are idle for too long; counts
//                 the requests that wait
//   before_poll   submits the reads of cold values, sets the alarm for clients that wait, and lets
//                 the loop sleep if nothing is left to do
//   poll          connections read their sockets, and tell the executor that they have input
//   after_poll    Executor::run_turn(): messages of other threads, then commands in batches, then
//                 one write for each connection. Evicts keys if a command took far too much memory,
//                 and gives gaps back if the process grows too much
//
// The first loop ticks at least ten times a second. Each other one is *dormant* when it has nothing
// to do: its timer is set to its next deadline. Any turn ends that, so a tick follows each turn
// within 100 ms. In each tick the first loop wakes the dormant ones whose schedule has new work.
// That flag stays set until its loop clears it, so no wake-up is lost, and no command pays for one.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "base/thread.h"
#include "base/thread_clock.h"
#include "executor/background/background_work.h"
#include "executor/background/work_watch.h"
#include "executor/executor.h"
#include "executor/tier/loop_reads.h"
#include "io/loop.h"
#include "io/readable_watch.h"
#include "io/socket_watch.h"
#include "net/connection.h"
#include "net/gathering/departures.h"
#include "net/metadata_watch.h"
#include "net/pending_resets.h"

namespace cobnut {

class LoopThread final : public Mailbox, private Loop::Hooks, private Flusher {
 public:
  LoopThread(Server& server, size_t index);
  ~LoopThread() override;

  // -- main thread
  Status start();
  // The end, in two steps. First the connections close, new ones too, and no command of theirs
  // begins any more. The loop still runs what others need of it, until end() is called.
  void begin_stop();
  bool has_stopped() const { return stopped_.load(); }  // the first step is done
  bool has_drained() const { return drained_.load(); }  // its clients and their commands are gone
  void end();  // REQUIRES: all loops have drained, and no job waits for a shard (I52)
  void join();

  // -- any thread
  // A connected socket: client->fd. With a `refusal`, a constant, the client gets only that reply.
  void adopt(std::shared_ptr<ClientInfo> client, Bytes refusal);
  void kick();  // looks for clients that were marked as killed or dismissed
  size_t connections() const { return connections_.load(); }
  void count_connection() { connections_.fetch_add(1); }
  void uncount_connection() { connections_.fetch_sub(1); }
  // Counts a connection that is about to move here. Returns false if this loop is told to stop.
  bool expect_connection();
  const ThreadClock& cpu_clock() const { return cpu_clock_; }

  // -- this loop
  Loop& loop() { return loop_; }
  HomeLoop& home() { return executor_.home(); }
  PendingResets& resets() { return resets_; }
  Departures& departures() { return departures_; }
  BackgroundWork& background() { return background_; }
  WorkWatch& work_watch() { return work_watch_; }    // only that of the first loop is used
  int64_t now_ms() const { return loop_.now_ms(); }  // monotonic, of this turn
  void destroy(Connection& connection);
  void take_over(Connection& connection, ConnectedSocket socket);  // It has moved here.
  void unlink(Connection& connection);
  void adopt_now(std::shared_ptr<ClientInfo> client);  // Its connection exists when this returns.
  void run_early_turn();  // in the midst of the poll, which has read much already
  // Called when the loop has been told to stop, before its connections close.
  void set_on_stop(std::function<void()> on_stop) { on_stop_ = std::move(on_stop); }
  // Called on every tick of the loop's timer.
  void add_on_tick(std::function<void()> on_tick) { on_tick_.push_back(std::move(on_tick)); }

 private:
  void wake() override { loop_.wake(); }
  bool before_poll() override;
  void after_poll() override;
  void on_timer() override;
  void on_alarm() override { executor_.home().wake_due(now_ms()); }
  void flush(Session& session) override { static_cast<Connection&>(session).flush(); }
  void close(Session& session) override { static_cast<Connection&>(session).close(); }

  void run();
  void add(std::shared_ptr<ClientInfo> client, Bytes refusal);
  void read_acks();
  int64_t submit_reads();
  void reap_reads();
  void stop_now();
  void stop(Connection& connection);
  void finish_stop();
  void set_next_tick(int64_t work_ms);
  void wake_loops_with_new_work();
  int64_t dormant_ms_max();
  void end_dormancy();
  uint64_t traffic() const;
  bool has_waiting_requests();
  void take_wait_census();
  void check_idleness();
  void close_idle();
  void link(Connection& connection);
  void heed_alerts();
  void heed_alerts_of(Connection& connection);
  void dismiss(Connection& connection);
  void close_dismissed();

  Server& server_;
  size_t index_;
  Loop loop_;
  Executor executor_;
  Thread thread_;
  ThreadClock cpu_clock_;
  std::atomic<bool> is_told_to_stop_{false};
  std::atomic<bool> stopped_{false};
  std::atomic<bool> drained_{false};
  std::atomic<bool> is_dormant_{false};
  std::atomic<bool> kicked_{false};     // a Kick is on its way
  std::atomic<size_t> connections_{0};  // assigned to this loop, on their way here too

  // this loop
  BackgroundWork background_;
  MetadataWatch metadata_;
  WorkWatch work_watch_;
  SocketWatch replica_acks_{[this] { read_acks(); }};
  std::optional<LoopReads> cold_;  // only with a tier
  ReadableWatch cold_answers_{[this] { reap_reads(); }};
  PendingResets resets_;
  Departures departures_{*this};
  Connection* first_ = nullptr;
  Connection* last_ = nullptr;
  std::unordered_map<Connection*, int64_t> dismissed_;  // each with the time at which it is cut off
  int64_t last_work_us_ = 0;                            // monotonic: for busy-poll-us
  int64_t ticked_ms_ = 0;                               // monotonic, as are the next three
  int64_t census_ms_ = 0;
  int64_t watched_ms_ = 0;
  int64_t idle_checked_ms_ = 0;
  uint64_t checked_traffic_ = 0;   // traffic() then
  uint64_t released_traffic_ = 0;  // and when the buffers were last given back
  WaitCounts census_{};
  bool has_slow_readers_ = false;
  bool had_waiting_requests_ = false;  // at the last census
  bool stopping_ = false;
  bool ends_ = false;
  std::vector<std::function<void()>> on_tick_;
  std::function<void()> on_stop_;
};

// Returns the first of the loops that have the fewest connections.
LoopThread& loop_with_fewest_connections(const Server& server);

}  // namespace cobnut
