// Turns one client's requests into calls of a driver, and their results into
// replies. README.md describes the protocol. A session knows no socket, and belongs to one thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/arena.h"
#include "base/bytes.h"
#include "resp/parser.h"
#include "store_program/queued_writes.h"
#include "store_program/served_map.h"

namespace cobnut::store_program {

class ClientSession {
 public:
  using Sink = std::function<void(Bytes)>;

  // Takes the name of a map, and its settings.
  using MapMaker =
      std::function<Result<std::shared_ptr<ServedMap>>(const std::vector<std::string>&)>;

  // `send` gets the replies. Without `make_map`, the client has only its first map.
  ClientSession(const std::shared_ptr<ServedMap>& first, MapMaker make_map, Sink send)
      : first_(first), make_map_(std::move(make_map)), send_(std::move(send)) {}

  // Returns the current map's settings, or else the first one's.
  const Settings& settings() const { return map_ ? map_->settings : first_->settings; }

  // Runs the requests that these bytes complete, except that reads are only gathered.
  // Returns false after a protocol error or a subscription, which both end the session.
  bool receive(Bytes bytes);
  // The input from HELLO on, if the client asks for the stream of changes. Otherwise it is empty.
  const std::string& subscription() const { return subscription_; }
  // Answers the gathered reads from one query.
  void load();
  // The client has sent nothing more so far, so its next PEXPIRETIME is a new query.
  void end_query();
  void flush();

 private:
  using Argv = std::span<const Bytes>;
  struct Read {
    enum Command : uint8_t { kGet, kMget, kHgetall, kPexpiretime };
    Command command;
    std::vector<Rows::const_iterator> rows;
  };

  void run(Argv argv);
  MaybeFailure gather(Read::Command command, Argv keys);
  void answer(const Read& read);
  MaybeFailure run_other(Bytes name, Argv arguments);
  MaybeFailure run_for_map(Bytes name, Argv arguments);
  MaybeFailure use(Argv arguments);
  void close_map(uint64_t id);
  MaybeFailure change_timeout(Bytes text);
  MaybeFailure take_name(Bytes command, Argv arguments);
  MaybeFailure scan(Argv arguments);
  MaybeFailure tell_clock();
  MaybeFailure tell_method();
  MaybeFailure tell_catalog();
  MaybeFailure tell_types(Argv arguments);
  MaybeFailure tell_writers();
  MaybeFailure adopt_writers(Argv arguments);
  void reply_flaw(const WritersFlaw& flaw);
  MaybeFailure begin_transaction(Argv arguments);
  void queue(Bytes name, Argv arguments);
  MaybeFailure commit(QueuedWrites& writes);
  void reply(Bytes bytes);
  void reply_bulk(Bytes bytes);
  void reply_array(std::span<const std::string> elements);

  // The shared database session reads its settings, so it outlasts CLOSE and the other maps.
  const std::shared_ptr<ServedMap> first_;
  std::map<uint64_t, std::shared_ptr<ServedMap>> maps_ = {{0, first_}};
  ServedMap* map_ = first_.get();  // the current one; nullptr: requests get `why_no_map_`
  Failure why_no_map_{};
  bool has_own_timeout_ = false;
  const MapMaker make_map_;
  Sink send_;

  RequestParser parser_;
  Arena arena_;
  std::string input_;  // an incomplete request
  std::string subscription_;
  std::string output_;

  std::vector<Read> reads_;
  Rows rows_;  // has the keys of `reads_`
  size_t read_bytes_ = 0;
  // The replies to those PEXPIRETIME of the last query that have not arrived yet, by key.
  std::map<std::string, std::string> owed_expiries_;

  std::optional<QueuedWrites> transaction_;  // between MULTI and EXEC
};

}  // namespace cobnut::store_program
