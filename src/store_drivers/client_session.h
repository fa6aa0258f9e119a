// Turns one client's requests into calls of a driver, and their results into
// replies. README.md describes the protocol. A session knows no socket, and belongs to one thread.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/arena.h"
#include "base/bytes.h"
#include "resp/parser.h"
#include "store_drivers/driver.h"
#include "store_drivers/outage_log.h"

namespace cobnut::store_drivers {

class ClientSession {
 public:
  using Sink = std::function<void(Bytes)>;

  // `send` gets the replies. TIMEOUT changes `settings`, which the driver reads too.
  ClientSession(Settings& settings, Driver& driver, OutageLog& outage, Sink send)
      : settings_(settings), driver_(driver), outage_(outage), send_(std::move(send)) {}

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
  struct Queued {
    size_t write;
    // It is sent if the write succeeds. Empty: the reply says what the write has changed.
    std::string reply;
  };
  struct Transaction {
    std::vector<Write> writes;
    std::vector<Queued> commands;
    size_t bytes = 0;
    TransactionTimeouts timeouts;
    MaybeFailure failure;
  };

  void run(Argv argv);
  MaybeFailure gather(Read::Command command, Argv keys);
  void answer(const Read& read);
  MaybeFailure run_other(Bytes name, Argv arguments);
  MaybeFailure take_name(Bytes command, Argv arguments);
  MaybeFailure scan(Argv arguments);
  MaybeFailure tell_catalog();
  MaybeFailure begin_transaction(Argv arguments);
  MaybeFailure add_write(Transaction& transaction, Bytes name, Argv arguments) const;
  MaybeFailure commit(Transaction& transaction, bool as_array);
  MaybeFailure noted(MaybeFailure failure, unsigned needs = 0);
  void reply(Bytes bytes);
  void reply_bulk(Bytes bytes);
  void reply_array(std::span<const std::string> elements);

  Settings& settings_;
  Driver& driver_;
  OutageLog& outage_;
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

  std::optional<Transaction> transaction_;  // between MULTI and EXEC
  bool wants_name_ = false;                 // the client has sent FENCE or CLAIM
};

}  // namespace cobnut::store_drivers
