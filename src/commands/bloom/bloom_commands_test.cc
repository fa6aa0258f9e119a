#include "commands/testing/test_random.h"
#include "commands/testing/test_script.h"

namespace cobnut::testing {
namespace {

TEST_CASE("bloom: replies") {
  TestServer server;
  run_script(server, R"(
      bf.add f a -> :1
      bf.madd f a b -> [:0, :1]
      bf.mexists f a c -> [:1, :0]
      bf.card f -> :2
      type f -> +MBbloom--
      bf.info f size -> [:240]
      bf.debug f ->
          ['size:2', 'bytes:144 bits:1152 hashes:8 hashwidth:64 capacity:100 size:2 ratio:0.005']
      bf.reserve f 0.1 10 -> -ERR item exists
      bf.reserve g 1 10 -> -ERR error rate must be in the range*
      bf.reserve g 0.1 10 nonscaling expansion 2 -> -Nonscaling filters cannot expand
      bf.insert g nocreate items a -> -ERR not found
      bf.insert g capacity 1 nonscaling items a b a -> [:1, -ERR non scaling filter is full, :0]
      bf.info g expansion -> [nil]
      set text 1 -> +OK
      bf.exists text a -> :0
      bf.add text a -> -WRONGTYPE*
      config set bf-error-rate 0 -> -ERR*)");
  CHECK_EQ(server.events(), "set:text");
  server.client.resp = 3;
  run_script(server, R"(
      bf.madd f a c -> [#f, #t]
      bf.exists none a -> #f
      bf.info f items -> {+Number of items inserted: :3})");
}

TEST_CASE("bloom: a filter that is too large is refused before it is allocated") {
  TestServer server;
  run_script(server, R"(
      bf.reserve f 1e-9 1000000000 ->
          -ERR the value would take 5571932280 bytes, but proto-max-bulk-len is 536870912
      config set maxmemory 100mb -> +OK
      bf.reserve f 0.01 100000000 -> -OOM the value would take *
      exists f -> :0
      map.set f* max-size 20kb -> +OK
      bf.insert f capacity 1 expansion 32768 items a b -> [:1, -OOM *
      bf.info f filters -> [:1])");
}

TEST_CASE("bloom: records have every parameter") {
  TestServer server;
  KeptEffects kept(server);
  run_script(server, R"(
      bf.add f a -> new BF.RESERVE f 0.01 100 EXPANSION 2; + BF.MADD f a
      bf.add f a -> nothing
      bf.add f b -> bf.add f b
      bf.reserve g 0.9 1 expansion 0 -> new BF.RESERVE g 0.25 1 NONSCALING
      bf.madd g a b a -> BF.MADD g a
      config set bf-kind valkey -> nothing
      bf.reserve v 0.1 5 -> new BF.INSERT v CAPACITY 5 ERROR 0.1 TIGHTENING 0.5 SEED *)",
             &kept);
  server.client.replays = true;
  run_script(server, "bf.reserve r 0.1 5 -> new BF.RESERVE r 0.1 5 EXPANSION 2", &kept);
}

TEST_CASE("bloom: a copy by chunks or by DUMP grows as the original does") {
  for (const std::string kind : {"redis", "valkey"}) {
    TestServer server;
    run_script(server, "config set bf-kind " + kind + " -> +OK");
    const auto add = [&](const std::string& key, int from) {
      for (int i = from; i < from + 2000; i++) server.run({"bf.add", key, std::to_string(i)});
      return server.run({"dump", key});
    };
    add("f", 0);
    CHECK_EQ(server.run("restore dumped 0 " + server.run("dump f")), "+OK");
    for (Strings piece = {":0"}; kind == "redis";) {
      piece = parts_of(server.run("bf.scandump f " + piece[0].substr(1)));
      if (piece[0] == ":0") break;
      REQUIRE_EQ(server.run("bf.loadchunk chunked " + piece[0].substr(1) + " " + piece[1]), "+OK");
    }
    const std::string grown = add("f", 2000);
    CHECK(add("dumped", 2000) == grown);
    CHECK((kind == "redis" ? add("chunked", 2000) == grown
                           : server.run("bf.scandump f 0")[0] == '-'));
  }
}

}  // namespace
}  // namespace cobnut::testing
