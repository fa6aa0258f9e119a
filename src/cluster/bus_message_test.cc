#include "cluster/bus_message.h"

#include <doctest/doctest.h>

#include "cluster/testing/test_samples.h"

namespace cobnut::cluster {
namespace {

TEST_CASE("bus messages: those of real nodes are written again with the same bytes") {
  const auto samples = bus_samples(".bin");
  CHECK(samples.size() == 34);
  for (const auto& sample : samples) {
    CAPTURE(sample.first);
    const bool is_light = sample.first.ends_with("-light");
    BusMessage message;
    REQUIRE(read_message(sample.second, &message) ==
            (is_light ? ReadError::kIgnored : ReadError::kNone));
    if (is_light) continue;
    CHECK(!message.is_cobnut);
    CHECK(write_message(message) == std::string(sample.second).replace(2216, 5, "CBNT\1"));
  }
}

TEST_CASE("bus messages: the fields of real nodes") {
  const auto samples = bus_samples(".bin");
  BusMessage message;
  read_message(samples.at("redis-7.0.15-fail"), &message);
  CHECK(message.type == MessageType::kFail);
  CHECK(message.sender == "b4db03b5e06be257b0e5aca16be74d0555bd0406");
  CHECK(message.port == 43597);
  CHECK(message.bus_port == 34173);
  CHECK(message.config_epoch == 5);
  CHECK(message.offset == 14);
  read_message(samples.at("valkey-9.1.0-update"), &message);
  CHECK(write_update(read_update(message.data).value()) == message.data);
  read_message(samples.at("valkey-9.1.0-publish"), &message);
  CHECK(write_publication(read_publication(message.data).value()) == message.data);
}

TEST_CASE("bus messages: damage is told apart from other versions") {
  const std::string ping = bus_samples(".bin").at("valkey-9.1.0-ping-extensions");
  const auto with = [&](size_t at, char byte) {
    std::string raw = ping;
    raw[at] = byte;
    BusMessage message;
    return read_message(raw, &message);
  };
  CHECK(with(0, 'X') == ReadError::kNotABus);
  CHECK(with(9, 2) == ReadError::kIgnored);    // the version
  CHECK(with(13, 11) == ReadError::kIgnored);  // the type
  CHECK(with(14, 1) == ReadError::kBroken);    // the number of gossip entries
  CHECK(with(40, 'g') == ReadError::kBroken);  // the sender's id
  CHECK(with(2214, 1) == ReadError::kBroken);  // the number of extensions
  CHECK(message_bytes("RCmb") == size_t{0});
  CHECK(!message_bytes("GET / HTTP/1.1"));
}

}  // namespace

}  // namespace cobnut::cluster
