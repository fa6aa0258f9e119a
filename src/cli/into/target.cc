#include "cli/into/target.h"

#include <algorithm>
#include <set>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/hash.h"
#include "base/numbers.h"
#include "base/random.h"
#include "base/text.h"

namespace cobnut::cli::into {
namespace {

constexpr int64_t kLookTimeoutMs = 3000;
constexpr int64_t kCallTimeoutMs = 20'000;  // RESTORE of a large key takes seconds.
constexpr int64_t kTargetPatienceMs = 120'000;
constexpr size_t kKnownAddressesMax = 4096;

bool may_pass(const Answer& answer) {
  constexpr Bytes kCodes[] = {"TRYAGAIN",      "CLUSTERDOWN", "LOADING", "MASTERDOWN",
                              "READONLY",      "REDIRECT",    "BUSY",    "NOREPLICAS",
                              "INDETERMINATE", "UNBLOCKED"};
  const Bytes code = Bytes(answer.text).substr(0, answer.text.find(' '));
  return answer.is_error() && std::ranges::count(kCodes, code) > 0;
}

// Returns the master, the replicas and the other members that INFO names.
std::vector<Address> neighbours_in(std::map<std::string, std::string> info) {
  std::vector<std::string> texts = {info["master_host"] + ":" + info["master_port"]};
  for (const auto& [name, value] : info) {
    if (!name.starts_with("slave") && !name.starts_with("failover_peer")) continue;
    std::map<std::string, std::string> peer = fields_of(value, ',', '=');
    texts.push_back(peer["ip"] + peer["host"] + ":" + peer["port"]);
  }
  std::vector<Address> addresses;
  for (const std::string& text : texts) {
    if (const std::optional<Address> address = Address::parse(text)) addresses.push_back(*address);
  }
  return addresses;
}

}  // namespace

struct Target::Pipeline {
  int64_t db;
  const std::vector<SlotRequest>& requests;
  std::vector<std::optional<Answer>>& answers;
  std::map<size_t, Address> asks = {};  // ASK has sent these requests elsewhere.
  std::string problem = {};             // It says why a request of this round has no answer.
};

Target::Target(ServerUrl url, std::shared_ptr<const TlsContext> tls, FILE* progress)
    : url_(std::move(url)),
      tls_(std::move(tls)),
      progress_(progress),
      known_{url_.address},
      master_of_(kSlots, 0) {}

// A plain replica may belong to staging, while its master is production. So it is not followed.
Status Target::connect() {
  Result<Info> info = ask_info(url_.address);
  RETURN_IF_ERROR(info);
  is_cluster_ = (*info)["cluster_enabled"] == "1";
  if (is_cluster_) return read_slots(url_.address);
  if ((*info)["role"] != "master" && !info->contains("failover_state"))
    return Error{url_.address.text() + " is a replica: give the address of its master"};
  find_masters();
  return Ok{};
}

std::vector<uint32_t> Target::one_slot_each() const {
  std::set<size_t> seen;
  std::vector<uint32_t> slots;
  for (uint32_t slot = 0; slot < kSlots; slot++) {
    if (seen.insert(master_of_[slot]).second) slots.push_back(slot);
  }
  return slots;
}

// ---- requests

Status Target::call_all(int64_t db, const std::vector<SlotRequest>& requests,
                        std::vector<std::optional<Answer>>& answers) {
  constexpr std::chrono::milliseconds kPause{100};
  constexpr int kQuickRoundsMax = 3;  // MOVED and then ASK need no pause.
  answers.assign(requests.size(), std::nullopt);
  Pipeline pipeline{db, requests, answers};
  const int64_t until_ms = monotonic_clock_ms() + kTargetPatienceMs;
  for (int round = 0;; round++) {
    std::map<Address, std::vector<size_t>> pending;
    for (size_t i = 0; i < requests.size(); i++) {
      if (answers[i]) continue;
      const auto ask = pipeline.asks.find(i);
      const Address& master = known_[master_of_[requests[i].slot]];
      pending[ask != pipeline.asks.end() ? ask->second : master].push_back(i);
    }
    if (pending.empty()) return Ok{};
    if (monotonic_clock_ms() >= until_ms) return Error{pipeline.problem};
    if (round == kQuickRoundsMax) fprintf(progress_, "waiting: %s\n", pipeline.problem.c_str());
    if (round >= kQuickRoundsMax) std::this_thread::sleep_for(kPause);
    for (const auto& [address, indexes] : pending) send_to(address, indexes, pipeline);
    if (std::ranges::count(answers, false, &std::optional<Answer>::has_value) > 0) find_masters();
  }
}

Result<Answer> Target::call(uint32_t slot, Words words) {
  std::vector<std::optional<Answer>> answers;
  RETURN_IF_ERROR(call_all(0, {{slot, std::move(words)}}, answers));
  return std::move(*answers[0]);
}

// SELECT goes alone, since after its failure the requests would run in another database.
void Target::send_to(const Address& address, const std::vector<size_t>& indexes,
                     Pipeline& pipeline) {
  std::vector<bool> is_asking;
  is_asking.reserve(indexes.size());
  for (const size_t index : indexes) is_asking.push_back(pipeline.asks.erase(index) > 0);
  Result<Link*> opened = open(address, kCallTimeoutMs);
  pipeline.problem = opened.ok() ? address.text() + " does not answer" : opened.error();
  if (!opened.ok()) return;
  Link& link = **opened;
  if (link.db != pipeline.db) {
    const std::optional<Answer> selected = link.call({"SELECT", to_text(pipeline.db)});
    if (!selected) return;
    if (selected->is_error()) {
      for (const size_t index : indexes) take_answer(address, index, *selected, pipeline);
      return;
    }
    link.db = pipeline.db;
  }
  for (size_t i = 0; i < indexes.size(); i++) {
    if (is_asking[i]) link.add({"ASKING"});
    link.add(pipeline.requests[indexes[i]].words);
  }
  for (size_t i = 0; i < indexes.size(); i++) {
    std::optional<std::vector<Answer>> answers = link.read_answers(is_asking[i] ? 2 : 1);
    if (!answers) return;
    take_answer(address, indexes[i], std::move(answers->back()), pipeline);
  }
}

void Target::take_answer(const Address& from, size_t index, Answer answer, Pipeline& pipeline) {
  const bool is_ask = answer.is_error("ASK ");
  if (!is_ask && !answer.is_error("MOVED ") && !may_pass(answer)) {
    pipeline.answers[index] = std::move(answer);
    return;
  }
  pipeline.problem = from.text() + " answers " + printable(answer.text);
  std::optional<Address> to = Address::parse(answer.text.substr(answer.text.rfind(' ') + 1));
  if (!to) return;
  if (to->host.empty()) to->host = from.host;
  note_address(*to);
  if (is_ask) pipeline.asks[index] = *to;
}

// ---- where the masters are

Result<Link*> Target::open(const Address& address, int64_t timeout_ms) {
  Link& link = links_[address];
  const uint64_t connections = link.connections();
  const ConnectOptions to{
      .host = address.host, .port = address.port, .timeout_ms = timeout_ms, .tls = tls_};
  if (link.open(to) != Link::Opening::kDone) {
    return Error{"cannot connect to " + address.text() +
                 (link.tls_problem().empty() ? "" : ": " + link.tls_problem())};
  }
  if (link.connections() == connections) return &link;
  const std::optional<Answer> login = link.log_in(url_.login());
  if (login && !login->is_error()) return &link;
  links_.erase(address);
  return Error{"cannot log in to " + address.text() + ": " +
               (login ? printable(login->text) : "it does not answer")};
}

Result<Target::Info> Target::ask_info(const Address& address) {
  Result<Link*> link = open(address, kLookTimeoutMs);
  RETURN_IF_ERROR(link);
  const std::optional<Answer> answer =
      (*link)->call({"INFO", "replication", "cluster", "failover"});
  if (!answer) {
    const std::string& problem = (*link)->tls_problem();
    const std::string need = tls_ != nullptr ? "--tls-cert-file" : "rediss://";
    return Error{address.text() + " does not answer: " +
                 (problem.empty() ? "check its port, and whether it needs " + need : problem)};
  }
  if (answer->is_error()) return Error{address.text() + " answers " + printable(answer->text)};
  const Info info = fields_of(answer->text, '\n', ':');
  for (const Address& neighbour : neighbours_in(info)) note_address(neighbour);
  return info;
}

Status Target::read_slots(const Address& address) {
  Result<Link*> link = open(address, kLookTimeoutMs);
  RETURN_IF_ERROR(link);
  const std::optional<Answer> ranges = (*link)->call({"CLUSTER", "SLOTS"});
  if (!ranges) return Error{address.text() + " does not answer"};
  if (ranges->is_error()) return Error{address.text() + " answers " + printable(ranges->text)};
  for (const Answer& range : ranges->elements) {
    const std::vector<Answer>& parts = range.elements;
    for (size_t i = 2; i < parts.size() && parts[i].elements.size() >= 2; i++) {
      const std::string& host = parts[i].elements[0].text;
      const Address node{host.empty() ? address.host : host, parts[i].elements[1].integer};
      note_address(node);
      const auto found = std::ranges::find(known_, node);
      if (i != 2 || found == known_.end()) continue;
      const int64_t last = std::min<int64_t>(parts[1].integer, kSlots - 1);
      for (int64_t slot = std::max<int64_t>(parts[0].integer, 0); slot <= last; slot++)
        master_of_[static_cast<size_t>(slot)] = static_cast<size_t>(found - known_.begin());
    }
  }
  return Ok{};
}

void Target::note_address(const Address& address) {
  if (std::ranges::count(known_, address) == 0 && known_.size() < kKnownAddressesMax)
    known_.push_back(address);
}

// Outside of a cluster the present master is asked first, and stays as long as it leads. In a
// cluster each call asks another node first, because one may be cut off.
void Target::find_masters() {
  const size_t first = is_cluster_ ? fast_random() % known_.size() : master_of_[0];
  for (size_t step = 0; step < known_.size(); step++) {
    const size_t index = (first + step) % known_.size();
    const Address address = known_[index];
    if (is_cluster_) {
      if (read_slots(address).ok()) return;
      continue;
    }
    Result<Info> info = ask_info(address);
    if (!info.ok() || (*info)["role"] != "master") continue;
    if (info->contains("failover_state") && (*info)["failover_state"] != "ok") continue;
    std::ranges::fill(master_of_, index);
    return;
  }
}

}  // namespace cobnut::cli::into
