// Target is the running deployment that --into writes to: one server, a failover group or a
// cluster. It sends each request to the master of its slot, follows redirects, and finds the new
// master after a failover. So a request may run twice. Main thread.
#pragma once

#include <cstdint>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli/link.h"
#include "cli/server_url.h"

namespace cobnut::cli::into {

struct SlotRequest {
  uint32_t slot = 0;
  Words words;
};

class Target {
 public:
  Target(ServerUrl url, std::shared_ptr<const TlsContext> tls, FILE* progress);

  Status connect();                             // It fails at once if that is not possible.
  std::vector<uint32_t> one_slot_each() const;  // Returns one slot of each master.

  // Puts the reply to each request into `answers`, also if it is an error. Only an error that may
  // pass is retried. After two minutes without any reply the call fails, and some are nothing.
  Status call_all(int64_t db, const std::vector<SlotRequest>& requests,
                  std::vector<std::optional<Answer>>& answers);
  Result<Answer> call(uint32_t slot, Words words);

 private:
  struct Pipeline;
  using Info = std::map<std::string, std::string>;

  void send_to(const Address& address, const std::vector<size_t>& indexes, Pipeline& pipeline);
  void take_answer(const Address& from, size_t index, Answer answer, Pipeline& pipeline);
  Result<Link*> open(const Address& address, int64_t timeout_ms);
  Result<Info> ask_info(const Address& address);
  Status read_slots(const Address& address);
  void note_address(const Address& address);
  void find_masters();

  const ServerUrl url_;
  const std::shared_ptr<const TlsContext> tls_;
  FILE* const progress_;
  std::map<Address, Link> links_;
  std::vector<Address> known_;     // Any of these may tell where the masters are.
  std::vector<size_t> master_of_;  // For each slot, it has an index into `known_`.
  bool is_cluster_ = false;
};

}  // namespace cobnut::cli::into
