// Slot migration on a simulated machine: its links, its keys and its records.
#include <deque>

#include "base/numbers.h"
#include "tests/simulator/network.h"

namespace cobnut::cluster {

using Words = std::vector<std::string>;

// Both ends of a link share it. End 0 has connected.
struct SimulatedMover::Pipe {
  struct End {
    size_t machine = 0;
    uint64_t life = 0;
    int64_t arrival_ms = 0, heard_ms = 0;
    std::deque<Words> inbox;  // a reply is one word
    std::string problem;
  };
  End ends[2];
  bool is_asked = false;  // the first request has arrived
};

class SimulatedMover::Link final : public MoveLink {
 public:
  Link(Network& network, std::shared_ptr<Pipe> pipe, size_t end)
      : network_(network), pipe_(std::move(pipe)), end_(end) {
    own().heard_ms = network.now_ms();
  }
  ~Link() override { carry({}); }

  const std::string& problem() const override { return own().problem; }
  int64_t heard_ms() const override { return own().heard_ms; }
  void reply(Bytes line) override { carry({std::string(line)}); }
  void send(std::span<const std::string> words) override {
    if (network_.on_move_step && words.size() > 2) network_.on_move_step(own().machine, words[2]);
    carry({words.begin(), words.end()});
  }
  size_t unsent() const override { return 0; }
  void flush() override {}
  std::optional<std::string> read_line() override {
    const std::span<const Bytes> words = read_request();
    return words.empty() ? std::nullopt : std::optional(std::string(words[0]));
  }
  std::span<const Bytes> read_request() override {
    if (own().inbox.empty()) return {};
    read_ = std::move(own().inbox.front());
    own().inbox.pop_front();
    views_.assign(read_.begin(), read_.end());
    return views_;
  }
  size_t unread() const override { return 0; }
  uint64_t taken() const override { return 0; }
  bool is_drained() const override { return own().inbox.empty(); }

 private:
  Pipe::End& own() const { return pipe_->ends[end_]; }

  // No words close the link.
  void carry(Words words) {
    Pipe::End& other = pipe_->ends[1 - end_];
    if (!own().problem.empty()) return;
    if (network_[other.machine].life != other.life) {
      own().problem = "it was reset";
      return;
    }
    other.arrival_ms = std::max(other.arrival_ms,
                                network_.arrival_ms(own().machine, other.machine, Port::kClients));
    network_.at(other.arrival_ms, other.machine,
                [&network = network_, pipe = pipe_, &other, words = std::move(words)] {
                  SimulatedMover& mover = *network[other.machine].process.mover;
                  other.heard_ms = network.now_ms();
                  if (words.empty()) {
                    other.problem = "it was closed";
                  } else if (!std::exchange(pipe->is_asked, true)) {
                    mover.accept(pipe, words);
                  } else {
                    other.inbox.push_back(words);
                  }
                  mover.wake_at(network.now_ms());
                });
  }

  Network& network_;
  std::shared_ptr<Pipe> pipe_;
  size_t end_;
  Words read_;
  std::vector<Bytes> views_;
};

// It sends each key that it has passed whenever the value differs from what it has sent.
class SimulatedMover::Sender final : public KeySender {
 public:
  Sender(const SimulatedMover& mover, const SlotSet& slots, MoveLink& link)
      : network_(mover.network_),
        copy_(mover.copy()),
        writer_(mover.self().process.writer.get()),
        slots_(slots),
        link_(link) {}
  ~Sender() override { end_drain(); }

  bool is_walked() const override { return walked_ == kSimulatedKeys; }
  void walk() override { walked_ += kSimulatedKeys / 4; }
  void send() override {
    if (hears_) keys_ = copy_.newest().keys;
    for (size_t key = 0; key < walked_; key++) {
      if (!slots_[slot_of_key(key)] || std::exchange(sent_[key], keys_[key]) == keys_[key])
        continue;
      link_.send(Words{std::to_string(key), std::to_string(keys_[key])});
    }
  }
  void send_libraries() override {}
  std::string problem() override {
    return network_.now_ms() > drains_until_ms_ ? "The store lacks writes" : "";
  }
  // Simulated links carry any amount at once, so this sender asks for no reports.
  void note_stored(int64_t, int64_t) override {}
  bool is_target_near() override { return true; }
  void pace_writers(int64_t) override {}
  void add_key(Bytes) override {}
  bool drain() override {
    constexpr int64_t kDrainMs = 2000;
    if (writer_ == nullptr || (!writer_->holds_keys_back() && !copy_.has_entries(slots_))) {
      end_drain();
      return true;
    }
    writer_->drained |= slots_;
    drains_until_ms_ = std::min(drains_until_ms_, network_.now_ms() + kDrainMs);
    return false;
  }
  void end_changes() override {
    keys_ = copy_.newest().keys;
    hears_ = false;
  }

 private:
  void end_drain() {
    if (std::exchange(drains_until_ms_, kForever) != kForever) writer_->drained &= ~slots_;
  }

  const Network& network_;
  const SimulatedCopy& copy_;
  SimulatedWriter* const writer_;  // nullptr: there is no store
  int64_t drains_until_ms_ = kForever;
  const SlotSet slots_;
  MoveLink& link_;
  size_t walked_ = 0;
  bool hears_ = true;
  std::array<Value, kSimulatedKeys> keys_{}, sent_{};
};

class SimulatedMover::Receiver final : public KeyReceiver {
 public:
  explicit Receiver(const SimulatedMover& mover) : mover_(mover) {}

  Result<bool> has_room(int64_t) override { return true; }
  Status in_slice(const std::function<Status()>& store) override { return store(); }
  Status apply(std::span<const Bytes> words) override {
    const size_t key = *parse_uint(words[0]);
    if (mover_.state_of(slot_of_key(key)) != SlotState::kElsewhere)
      return Error{"The slot does not move"};
    mover_.copy().set_key(key, *parse_uint(words[1]));
    return Ok{};
  }
  void add_library(Bytes) override {}
  bool is_in_transaction() const override { return false; }
  std::set<std::string, std::less<>> take_stale() override { return {}; }
  std::string problem() override { return {}; }

 private:
  const SimulatedMover& mover_;
};

// ---- its thread

SimulatedMover::SimulatedMover(Network& network, size_t machine)
    : network_(network), machine_(machine), moves_(*this, *network.move_settings) {
  wake_at(network.now_ms());
}

Machine& SimulatedMover::self() const { return network_[machine_]; }

SimulatedCopy& SimulatedMover::copy() const { return *self().copy; }

// A move that polls each millisecond gets its turn a little later, which saves time.
void SimulatedMover::wake_at(int64_t due_ms) {
  constexpr int64_t kLatenessMs = 8;
  if (due_ms >= due_ms_) return;
  due_ms_ = due_ms;
  network_.at(due_ms, machine_, [this, due_ms] {
    if (due_ms != due_ms_) return;
    due_ms_ = kForever;
    wake_at(moves_.step(network_.now_ms()) + network_.random_below(kLatenessMs));
  });
}

bool SimulatedMover::start(const ExportOrder& order) {
  std::string name;
  while (name.size() < kNodeIdBytes) name += static_cast<char>('0' + network_.random_below(10));
  Result<std::vector<MoveRecord>> records = moves_.admit_exports({order}, {name});
  if (!records.ok()) return false;
  moves_.begin_exports(*records);
  wake_at(network_.now_ms());
  return true;
}

// CLUSTER SYNCSLOTS ESTABLISH|RESUME SOURCE id NAME name SLOTSRANGE first last ...
void SimulatedMover::accept(const std::shared_ptr<Pipe>& pipe, const Words& request) {
  ImportOrder order = {.source = request[4], .name = request[6], .resumes = request[2] == "RESUME"};
  for (size_t at = 8; at < request.size(); at += 2) {
    order.ranges.push_back({static_cast<uint16_t>(*parse_uint(request[at])),
                            static_cast<uint16_t>(*parse_uint(request[at + 1]))});
  }
  auto link = std::make_unique<Link>(network_, pipe, 1);
  const Status fit = moves_.check(order);
  fit.ok() ? moves_.begin_import(std::move(link), order) : link->reply("-ERR " + fit.error());
}

// ---- MoveHost

std::shared_ptr<const ClusterView> SimulatedMover::view() const {
  return network_.cached_view(machine_);
}

uint64_t SimulatedMover::role() const { return copy().role(); }

bool SimulatedMover::leads(uint64_t role) const {
  const Machine::Process& process = self().process;
  return process.role.is_master && !process.serve.refuses_replicas && role == copy().role();
}

std::vector<MoveRecord> SimulatedMover::all_records() const {
  std::vector<MoveRecord> all;
  for (const auto& [name, record] : copy().newest().records->moves) all.push_back(record);
  return all;
}

SlotRecord SimulatedMover::slot_record() const {
  const SlotRecord* const record = copy().newest().records->slots.get();
  return record != nullptr && record->group.bytes() == view()->myself().group_id ? *record
                                                                                 : SlotRecord();
}

SlotState SimulatedMover::state_of(uint32_t slot) const { return self().process.slots[slot]; }

uint64_t SimulatedMover::position() const { return copy().log().size(); }

bool SimulatedMover::is_answered(uint64_t position) const { return copy().is_answered(position); }

bool SimulatedMover::write(uint64_t role, const Job& job) {
  if (!leads(role) || network_.now_ms() < self().process.writes_paused_until_ms) return false;
  job();
  return true;
}

bool SimulatedMover::store(const MoveRecord& record) {
  network_.say(machine_, "Move " + record.name.substr(0, 6) + ": " + value_of(record));
  MoveRecord own = record;
  own.group = self().settings.keeps(Safeguard::kOwnRecords) ? view()->myself().group_id : "";
  copy().change_records([&](SimulatedRecords& all) { all.moves[record.name] = own; });
  return true;
}

void SimulatedMover::erase(const MoveRecord& record) {
  network_.say(machine_, "Move " + record.name.substr(0, 6) + " has no record any more");
  copy().change_records([&](SimulatedRecords& all) { all.moves.erase(record.name); });
}

void SimulatedMover::order(const cluster_order::MoveSlots& order) {
  network_.order(machine_, order);
}

void SimulatedMover::set_state(const SlotSet& slots, SlotState state) {
  std::vector<action::SetSlot> changes;
  for_each_slot(slots, [&](uint16_t slot) { changes.push_back({slot, state, false}); });
  copy().change_slots(changes);
}

bool SimulatedMover::drop_keys(const SlotSet& slots) {
  copy().drop_keys(slots);
  return true;
}

void SimulatedMover::set_closed(const SlotSet& slots, bool closed) {
  closed_ = closed ? closed_ | slots : closed_ & ~slots;
}

std::unique_ptr<MoveLink> SimulatedMover::connect(const NodeView& target) {
  const auto pipe = std::make_shared<Pipe>();
  pipe->ends[0] = {machine_, self().life};
  const Machine* const callee = network_.machine_at(target.ip, target.port);
  if (callee != nullptr) pipe->ends[1] = {network_.index_of(*callee), callee->life};
  if (callee == nullptr) pipe->ends[0].problem = "it was refused";
  return std::make_unique<Link>(network_, pipe, 0);
}

std::unique_ptr<KeySender> SimulatedMover::send_keys(const SlotSet& slots, MoveLink& link) {
  return std::make_unique<Sender>(*this, slots, link);
}

std::unique_ptr<KeyReceiver> SimulatedMover::receive_keys(const SlotSet&) {
  return std::make_unique<Receiver>(*this);
}

}  // namespace cobnut::cluster
