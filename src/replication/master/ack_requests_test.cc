#include "replication/master/ack_requests.h"

#include <doctest/doctest.h>

namespace cobnut::replication {
namespace {

// Sends one write, and waits for it if told so. Returns the number of packets that this takes.
int packets_of_write(AckRequests& requests, uint64_t position, bool waits) {
  requests.take(position, true);
  if (!waits || requests.note_wait(position)) return 1;
  requests.schedule();
  CHECK(requests.take(position, false));
  return 2;
}

TEST_CASE("ack requests: without a waiting client, no send asks") {
  AckRequests requests;
  for (uint64_t position = 1; position < 100; position++) CHECK(!requests.take(position, true));
  CHECK(!requests.note_wait(0));
}

TEST_CASE("ack requests: one request serves the clients whose writes precede it") {
  AckRequests requests;
  CHECK(packets_of_write(requests, 10, true) == 2);
  CHECK(requests.note_wait(7));
  CHECK(requests.note_wait(10));
  CHECK(!requests.note_wait(11));
}

TEST_CASE("ack requests: sends ask in advance only while clients wait for them") {
  AckRequests requests;
  uint64_t position = 1;
  for (; position <= AckRequests::kScoreToAskAhead; position++)
    CHECK(packets_of_write(requests, position, true) == 2);
  for (; position < 50; position++) CHECK(packets_of_write(requests, position, true) == 1);
  CHECK(!requests.take(position, false));
  for (int i = 0; i < AckRequests::kScoreMax; i++) packets_of_write(requests, position++, false);
  CHECK(!requests.take(position, true));
}

}  // namespace
}  // namespace cobnut::replication
