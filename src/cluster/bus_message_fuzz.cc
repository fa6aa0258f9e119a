// Checks that no sequence of messages, admin requests and broken links crashes a node, or makes it
// write a message or a nodes.conf that cannot be parsed.
#include <vector>

#include "cluster/testing/test_fuzzing.h"

namespace cobnut::cluster {
namespace {

std::string make_message(FuzzChoices& choices, Bytes sender) {
  const std::string master = choices.id(), third = choices.id();
  std::string slots(kSlotMapBytes, '\0');
  slots[0] = static_cast<char>(choices.below(256));
  BusMessage message = {.type = static_cast<MessageType>(choices.below(14) % 11),
                        .sender = sender,
                        .master = choices.flip() ? Bytes(master) : Bytes(),
                        .port = 1,
                        .bus_port = choices.below(3),
                        .current_epoch = choices.below(8),
                        .config_epoch = uint64_t{choices.below(8)} - 1,
                        .offset = choices.below(2),
                        .slots = slots,
                        .message_flags = static_cast<uint8_t>(choices.below(8)),
                        .lacks_data = choices.flip()};
  std::string data;
  if (is_heartbeat(message.type)) {
    data = write_forgotten({third, uint64_t{choices.below(3)} - 1});
    message.gossip = {{.id = third, .ip = "::2", .bus_port = 1, .flags = choices.below(256)}};
    message.extensions = {{static_cast<ExtensionType>(choices.below(5)), data},
                          {ExtensionType::kReplicaSetId, master}};
    return write_message(message);
  }
  if (message.type == MessageType::kFail) data = third;
  if (message.type == MessageType::kUpdate) data = write_update({choices.below(8), third, slots});
  if (message.type == MessageType::kPublish) data = write_publication({"channel", third});
  message.data = data;
  return write_message(message);
}

AdminRequest make_request(FuzzChoices& choices) {
  using namespace admin_request;
  const std::string id = choices.id();
  const uint16_t slot = choices.below(8), how = choices.below(12);
  const AdminRequest requests[] = {Meet{"::1", 1, 2},
                                   Forget{id},
                                   Replicate{id},
                                   Failover{static_cast<Failover::How>(how % 3)},
                                   Reset{how % 2 == 0},
                                   AddSlots{{{slot, slot}}},
                                   DeleteSlots{{{slot, slot}}},
                                   FlushSlots{},
                                   Detach{},
                                   SetSlot{slot, static_cast<SetSlot::How>(how % 4), id},
                                   BumpEpoch{}};
  return requests[choices.below(std::size(requests))];
}

class FuzzedNode {
 public:
  explicit FuzzedNode(bool is_replica)
      : state_({.node_timeout_ms = 200}, 1, &*read_nodes_conf(small_nodes_conf(is_replica))) {
    step(input::Start{});
    step(input::Tick{});
  }
  ~FuzzedNode() { assert_can_restart(state_); }

  LinkId accept() {
    const LinkId link = links_.emplace_back(state_.new_link_id());
    step(input::Accepted{link, "::1", "::1"});
    return link;
  }

  void receive(LinkId link, Bytes raw) {
    BusMessage message;
    if (read_message(raw, &message) == ReadError::kNone) step(input::Received{link, &message});
  }

  void take_turn(FuzzChoices& choices) {
    const int kind = choices.below(8);
    if (kind == 0) return step(input::Admin{1, make_request(choices)});
    if (kind == 1) {
      now_ms_ += choices.below(256);
      return step(input::Tick{.has_keys = choices.flip()});
    }
    const LinkId link = choices.flip() ? accept() : links_[choices.below(links_.size())];
    if (kind == 2) return step(input::Closed{link});
    const Bytes known = state_.node_of(link);
    std::string raw =
        make_message(choices, known.empty() || kind == 3 ? choices.id() : std::string(known));
    if (kind == 4) choices.damage(raw);
    receive(link, raw);
  }

 private:
  void step(const Input& input) {
    Actions actions;
    state_.step(input, {now_ms_, now_ms_}, &actions);
    BusMessage message;
    for (const action::Send& send : actions.sends)
      ASSERT(read_message(*send.bytes, &message) == ReadError::kNone);
    for (const action::Connect& connect : actions.connects)
      step(input::Connected{links_.emplace_back(connect.link)});
  }

  BusState state_;
  std::vector<LinkId> links_;
  int64_t now_ms_ = 1;
};

void fuzz(Bytes input) {
  FuzzChoices choices(input);
  FuzzedNode node(choices.flip());
  node.receive(node.accept(), input);
  while (!choices.is_over()) node.take_turn(choices);
}

}  // namespace
}  // namespace cobnut::cluster

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cobnut::cluster::fuzz({reinterpret_cast<const char*>(data), size});
  return 0;
}
