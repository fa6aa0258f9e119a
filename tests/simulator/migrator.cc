// Slot migration on a simulated machine: its links, its keys and its records.
#include <deque>

#include "base/numbers.h"
#include "tests/simulator/network.h"

namespace cobnut::cluster {

using Argv = std::vector<std::string>;

// Both ends of a link share it. End 0 has connected.
struct SimulatedMigrator::Pipe {
  struct End {
    size_t machine = 0;
    uint64_t life = 0;
    int64_t arrival_ms = 0, heard_ms = 0;
    std::deque<Argv> inbox;  // a reply is one word
    std::string problem;
  };
  End ends[2];
  bool is_asked = false;  // the first request has arrived
};

class SimulatedMigrator::Link final : public MigrationLink {
 public:
  Link(Network& network, std::shared_ptr<Pipe> pipe, size_t end)
      : network_(network), pipe_(std::move(pipe)), end_(end) {
    own().heard_ms = network.now_ms();
  }
  ~Link() override { carry({}); }

  const std::string& problem() const override { return own().problem; }
  int64_t heard_ms() const override { return own().heard_ms; }
  void reply(Bytes line) override { carry({std::string(line)}); }
  void send(std::span<const std::string> argv) override {
    if (network_.on_migration_step && argv.size() > 2)
      network_.on_migration_step(own().machine, argv[2]);
    carry({argv.begin(), argv.end()});
  }
  size_t unsent() const override { return 0; }
  void flush() override {}
  std::optional<std::string> read_line() override {
    const std::span<const Bytes> argv = read_request();
    return argv.empty() ? std::nullopt : std::optional(std::string(argv[0]));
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
  void carry(Argv argv) {
    Pipe::End& other = pipe_->ends[1 - end_];
    if (!own().problem.empty()) return;
    if (network_[other.machine].life != other.life) {
      own().problem = "it was reset";
      return;
    }
    other.arrival_ms = std::max(other.arrival_ms,
                                network_.arrival_ms(own().machine, other.machine, Port::kClients));
    network_.at(other.arrival_ms, other.machine,
                [&network = network_, pipe = pipe_, &other, argv = std::move(argv)] {
                  SimulatedMigrator& slot_migrator = *network[other.machine].process.slot_migrator;
                  other.heard_ms = network.now_ms();
                  if (argv.empty()) {
                    other.problem = "it was closed";
                  } else if (!std::exchange(pipe->is_asked, true)) {
                    slot_migrator.accept(pipe, argv);
                  } else {
                    other.inbox.push_back(argv);
                  }
                  slot_migrator.wake_at(network.now_ms());
                });
  }

  Network& network_;
  std::shared_ptr<Pipe> pipe_;
  size_t end_;
  Argv read_;
  std::vector<Bytes> views_;
};

// It sends each key that it has passed whenever the value differs from what it has sent.
class SimulatedMigrator::Sender final : public KeySender {
 public:
  Sender(const SimulatedMigrator& slot_migrator, const SlotSet& slots, MigrationLink& link)
      : network_(slot_migrator.network_),
        copy_(slot_migrator.copy()),
        writer_(slot_migrator.self().process.writer.get()),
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
      link_.send(Argv{std::to_string(key), std::to_string(keys_[key])});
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
  MigrationLink& link_;
  size_t walked_ = 0;
  bool hears_ = true;
  std::array<Value, kSimulatedKeys> keys_{}, sent_{};
};

class SimulatedMigrator::Receiver final : public KeyReceiver {
 public:
  explicit Receiver(const SimulatedMigrator& slot_migrator) : slot_migrator_(slot_migrator) {}

  Result<bool> has_room(int64_t) override { return true; }
  Status in_slice(const std::function<Status()>& store) override { return store(); }
  Status apply(std::span<const Bytes> argv) override {
    const size_t key = *parse_uint(argv[0]);
    if (slot_migrator_.state_of(slot_of_key(key)) != SlotState::kElsewhere)
      return Error{"The slot does not move"};
    slot_migrator_.copy().set_key(key, *parse_uint(argv[1]));
    return Ok{};
  }
  void add_library(Bytes) override {}
  bool is_in_transaction() const override { return false; }
  std::set<std::string, std::less<>> take_stale() override { return {}; }
  std::string problem() override { return {}; }

 private:
  const SimulatedMigrator& slot_migrator_;
};

// ---- its thread

SimulatedMigrator::SimulatedMigrator(Network& network, size_t machine)
    : network_(network), machine_(machine), migrations_(*this, *network.migration_settings) {
  wake_at(network.now_ms());
}

Machine& SimulatedMigrator::self() const { return network_[machine_]; }

SimulatedCopy& SimulatedMigrator::copy() const { return *self().copy; }

// A migration that polls each millisecond gets its turn a little later, which saves time.
void SimulatedMigrator::wake_at(int64_t due_ms) {
  constexpr int64_t kLatenessMs = 8;
  if (due_ms >= due_ms_) return;
  due_ms_ = due_ms;
  network_.at(due_ms, machine_, [this, due_ms] {
    if (due_ms != due_ms_) return;
    due_ms_ = kForever;
    wake_at(migrations_.step(network_.now_ms()) + network_.random_below(kLatenessMs));
  });
}

bool SimulatedMigrator::start(const ExportRequest& request) {
  std::string name;
  while (name.size() < kNodeIdBytes) name += static_cast<char>('0' + network_.random_below(10));
  Result<std::vector<MigrationRecord>> records = migrations_.admit_exports({request}, {name});
  if (!records.ok()) return false;
  migrations_.begin_exports(*records);
  wake_at(network_.now_ms());
  return true;
}

// CLUSTER SYNCSLOTS ESTABLISH|RESUME SOURCE id NAME name SLOTSRANGE first last ...
void SimulatedMigrator::accept(const std::shared_ptr<Pipe>& pipe, const Argv& argv) {
  ImportRequest request = {.source = argv[4], .name = argv[6], .resumes = argv[2] == "RESUME"};
  for (size_t at = 8; at < argv.size(); at += 2) {
    request.ranges.push_back({static_cast<uint16_t>(*parse_uint(argv[at])),
                              static_cast<uint16_t>(*parse_uint(argv[at + 1]))});
  }
  auto link = std::make_unique<Link>(network_, pipe, 1);
  const Status fit = migrations_.check(request);
  fit.ok() ? migrations_.begin_import(std::move(link), request)
           : link->reply("-ERR " + fit.error());
}

// ---- MigrationHost

std::shared_ptr<const ClusterView> SimulatedMigrator::view() const {
  return network_.cached_view(machine_);
}

uint64_t SimulatedMigrator::role_epoch() const { return copy().role_epoch(); }

bool SimulatedMigrator::leads(uint64_t role_epoch) const {
  const Machine::Process& process = self().process;
  return process.role.is_master && !process.serve.refuses_replicas &&
         role_epoch == copy().role_epoch();
}

std::vector<MigrationRecord> SimulatedMigrator::all_records() const {
  std::vector<MigrationRecord> all;
  for (const auto& [name, record] : copy().newest().records->migrations) all.push_back(record);
  return all;
}

SlotRecord SimulatedMigrator::slot_record() const {
  const SlotRecord* const record = copy().newest().records->slots.get();
  return record != nullptr && record->replica_set.bytes() == view()->myself().replica_set_id
             ? *record
             : SlotRecord();
}

SlotState SimulatedMigrator::state_of(uint32_t slot) const { return self().process.slots[slot]; }

uint64_t SimulatedMigrator::position() const { return copy().log().size(); }

bool SimulatedMigrator::is_answered(uint64_t position) const {
  return copy().is_answered(position);
}

bool SimulatedMigrator::write(uint64_t role_epoch, const Job& job) {
  if (!leads(role_epoch) || network_.now_ms() < self().process.writes_paused_until_ms) return false;
  job();
  return true;
}

bool SimulatedMigrator::store(const MigrationRecord& record) {
  network_.say(machine_, "Move " + record.name.substr(0, 6) + ": " + value_of(record));
  MigrationRecord own = record;
  own.replica_set =
      self().settings.keeps(Safeguard::kOwnRecords) ? view()->myself().replica_set_id : "";
  copy().change_records([&](SimulatedRecords& all) { all.migrations[record.name] = own; });
  return true;
}

void SimulatedMigrator::erase(const MigrationRecord& record) {
  network_.say(machine_, "Move " + record.name.substr(0, 6) + " has no record any more");
  copy().change_records([&](SimulatedRecords& all) { all.migrations.erase(record.name); });
}

void SimulatedMigrator::administer(const admin_request::MigrateSlots& request) {
  network_.administer(machine_, request);
}

void SimulatedMigrator::set_state(const SlotSet& slots, SlotState state) {
  std::vector<action::SetSlot> changes;
  for_each_slot(slots, [&](uint16_t slot) { changes.push_back({slot, state, false}); });
  copy().change_slots(changes);
}

bool SimulatedMigrator::drop_keys(const SlotSet& slots) {
  copy().drop_keys(slots);
  return true;
}

void SimulatedMigrator::set_closed(const SlotSet& slots, bool closed) {
  closed_ = closed ? closed_ | slots : closed_ & ~slots;
}

std::unique_ptr<MigrationLink> SimulatedMigrator::connect(const NodeView& target) {
  const auto pipe = std::make_shared<Pipe>();
  pipe->ends[0] = {machine_, self().life};
  const Machine* const callee = network_.machine_at(target.ip, target.port);
  if (callee != nullptr) pipe->ends[1] = {network_.index_of(*callee), callee->life};
  if (callee == nullptr) pipe->ends[0].problem = "it was refused";
  return std::make_unique<Link>(network_, pipe, 0);
}

std::unique_ptr<KeySender> SimulatedMigrator::send_keys(const SlotSet& slots, MigrationLink& link) {
  return std::make_unique<Sender>(*this, slots, link);
}

std::unique_ptr<KeyReceiver> SimulatedMigrator::receive_keys(const SlotSet&) {
  return std::make_unique<Receiver>(*this);
}

}  // namespace cobnut::cluster
