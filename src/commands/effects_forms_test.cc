// How commands are written for the log and for replicas, one after the other.
#include <doctest/doctest.h>

#include "commands/testing/test_effects.h"

namespace cobnut::testing {
namespace {

struct Form {
  const char* request;
  const char* records;
};

void check(TestServer& server, KeptEffects& kept, std::span<const Form> forms) {
  for (const Form& form : forms) {
    const std::string reply = server.run(form.request);
    std::string text;
    for (const KeptEffects::Batch& batch : kept.take()) text += as_text(batch.records);
    CHECK_MESSAGE(text == form.records, form.request << " replied " << reply);
  }
}

TEST_CASE("records: strings and times to live") {
  TestServer server;
  KeptEffects kept(server);
  constexpr Form kForms[] = {
      {"set a 1", "new SET a 1"},
      {"get a", ""},
      {"incr a", "incr a"},
      {"incr n", "new incr n"},
      {"set a x ex 10", "new SET a x PXAT 1700000010000"},
      {"set a x pxat 1700000010000", "new SET a x pxat 1700000010000"},
      {"set a y keepttl", "new SET a y PXAT 1700000010000"},
      {"set a z nx", ""},
      {"getex a persist", "PERSIST a"},
      {"expire a 5", "PEXPIREAT a 1700000005000"},
      {"expire a 0", "gone UNLINK a"},
      {"incrbyfloat n 0.5", "new SET n 1.5"},
      {"mset a 1 b 2", "new SET a 1; + new SET b 2"},
      {"del a b c", "gone DEL a; + gone DEL b"},
      {"getdel n", "gone DEL n"},
      {"bitop not d s", ""},
      {"setbit s 1 1", "new setbit s 1 1"},
      {"bitop not d s", "new VALUE d"},
      {"rename d e", "RENAME d e; + log gone DEL d; + log new VALUE e"},
      {"move e 1", "MOVE e 1; + log gone DEL e; + log new db1 VALUE e"},
      {"set s", ""},
      {"flushdb", "flushdb"},
      {"flushdb", "flushdb"},
      {"flushall wrong", ""},
      {"flushall async", "FLUSHALL"},
      {"swapdb 0 1", "swapdb 0 1"},
  };
  check(server, kept, kForms);
}

TEST_CASE("records: collections") {
  TestServer server;
  KeptEffects kept(server);
  constexpr Form kForms[] = {
      {"rpush l a b c d e", "new rpush l a b c d e"},
      {"lpop l", "lpop l"},
      {"lmpop 2 none l right count 2", "RPOP l 2"},
      {"lmove l m left right", "new RPUSH m b; + LPOP l"},
      {"lpop l 5", "gone LPOP l 1"},
      {"rpush n a b c", "new rpush n a b c"},
      {"lmovem n n left left count 2 obo", "LPOP n 2; + LPUSH n a b"},
      {"lmovem n n left left count 3 obo", "LPUSH n b a c; + RPOP n 3"},
      {"lmovem n o right right count 9 bulk", "new RPUSH o c a b; + gone RPOP n 3"},
      {"hset h f 1 g 2", "new hset h f 1 g 2"},
      {"hincrbyfloat h f 0.5", "HSET h f 1.5"},
      {"hexpire h 10 fields 1 f", "hpexpireat h 1700000010000 fields 1 f"},
      {"hincrbyfloat h f 1", "HSET h f 2.5; + hpexpireat h 1700000010000 fields 1 f"},
      {"hgetdel h fields 2 f none", "hdel h f none"},
      {"hdel h g", "gone hdel h g"},
      {"sadd s a", "new sadd s a"},
      {"spop s", "gone SREM s a"},
      {"sadd s a b", "new sadd s a b"},
      {"smove s t a", "SREM s a; + new SADD t a"},
      {"sunionstore u s t", "new VALUE u"},
      {"zadd z 1 a 2 b 3 c", "new zadd z 1 a 2 b 3 c"},
      {"zpopmin z", "ZREM z a"},
      {"zremrangebyscore z 2 2", "zremrangebyscore z 2 2"},
      {"zremrangebyrank z 0 -1", "gone ZREM z c"},
  };
  check(server, kept, kForms);
}

TEST_CASE("records: streams") {
  TestServer server;
  KeptEffects kept(server);
  constexpr Form kForms[] = {
      {"xadd x * f v", "new XADD x 1700000000000-0 f v"},
      {"xadd x maxlen 1 * f w", "XADD x 1700000000000-1 f w; + XTRIM x MINID 1700000000000-1"},
      {"xgroup create x g 0", "XGROUP create x g 0-0"},
      {"xreadgroup group g c streams x >",
       "XGROUP CREATECONSUMER x g c; + XCLAIM x g c 0 1700000000000-1 TIME 1700000000000 "
       "RETRYCOUNT 1 FORCE JUSTID; + XGROUP SETID x g 1700000000000-1 ENTRIESREAD 2"},
      {"xackdel x g ids 1 1700000000000-1", "XDEL x 1700000000000-1; + XACK x g 1700000000000-1"},
  };
  check(server, kept, kForms);
}

TEST_CASE("records: what expires, also while a command reads, and what EXEC joins") {
  TestServer server;
  KeptEffects kept(server);
  constexpr Form kBefore[] = {
      {"set a 1 px 10", "new SET a 1 PXAT 1700000000010"},
      {"set b 1 px 10", "new SET b 1 PXAT 1700000000010"},
      {"hset h f 1", "new hset h f 1"},
      {"hpexpire h 10 fields 1 f", "hpexpireat h 1700000000010 fields 1 f"},
  };
  check(server, kept, kBefore);
  server.now_ms += 1000;
  constexpr Form kAfter[] = {
      {"mget a none", "gone UNLINK a"},
      {"set b 2", "gone UNLINK b; new SET b 2"},
      {"multi", ""},
      {"set a 1", ""},
      {"get a", ""},
      {"mset b 3 c 4", ""},
      {"exec", "new SET a 1; + new SET b 3; + new SET c 4"},
  };
  check(server, kept, kAfter);
  server.run_background();
  const std::vector<KeptEffects::Batch> expired = kept.take();
  REQUIRE(expired.size() == 1);
  CHECK(as_text(expired[0].records) == "HDEL h f; gone UNLINK h");
}

// So a replica, which does not look at deadlines, starts from the same value.
TEST_CASE("records: members that have expired go before the command that changes their key") {
  TestServer server;
  KeptEffects kept(server);
  for (const char* request :
       {"hset h f 1 g 2", "hset alone f 1", "sadd s a b", "zadd z 1 a 2 b", "hset read f 1 g 1",
        "hpexpire h 10 fields 1 f", "hpexpire alone 10 fields 1 f", "spexpire s 10 members 1 a",
        "zpexpire z 10 members 1 a", "hpexpire read 10 fields 1 f"})
    server.run(request);
  kept.take();
  server.now_ms += 1000;
  constexpr Form kForms[] = {
      {"hgetall read", ""},
      {"hincrby h f 1", "HDEL h f; + hincrby h f 1"},
      {"hincrby h f 1", "hincrby h f 1"},
      {"hsetnx alone f 2", "HDEL alone f; + new hsetnx alone f 2"},
      {"sadd s a", "SREM s a; + sadd s a"},
      {"zincrby z 1 a", "ZREM z a; + zincrby z 1 a"},
      {"hdel read f", "HDEL read f"},
      {"hdel read g", "gone hdel read g"},
  };
  check(server, kept, kForms);
}

}  // namespace
}  // namespace cobnut::testing
