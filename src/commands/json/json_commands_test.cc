#include "commands/testing/test_script.h"

namespace cobnut::testing {
namespace {

constexpr char kJsonSample[] =
    R"(json.set k $ {"a":[1,2.0,"x"],"o":{"a":true},"s":"hi","n":5} -> +OK)";

TEST_CASE("json: reads, by paths of both kinds") {
  TestServer server;
  run_script(server, kJsonSample);
  run_script(server, R"(
      type k -> +ReJSON-RL
      scan 0 type rejson-rl count 1000 -> ['0', ['k']]
      json.get k $..a -> '[[1,2.0,"x"],true]'
      json.get k ..a -> '[1,2.0,"x"]'
      json.get k n s n -> '{"n":5,"s":"hi"}'
      json.get k n $.z -> '{"n":[5],"$.z":[]}'
      json.get k indent _ newline | space ~ noescape $.o -> '[|_{|__"a":~true|_}|]'
      json.get k z -> -ERR Path does not exist
      json.get k format expand -> -ERR FORMAT argument is not supported on RESP2
      json.get none -> nil
      set text 1 -> +OK
      json.get text -> -Existing key has wrong Redis type
      json.mget k none text $.n -> ['[5]', nil, nil]
      json.type k $.a[*] -> ['integer', 'number', 'string']
      json.type k z -> nil
      json.strlen k $.* -> [nil, nil, :2, nil]
      json.strlen k n -> -WRONGTYPE wrong type of path value - expected string but found integer
      json.arrlen k a -> :3
      json.arrlen none -> nil
      json.arrlen none $ -> -ERR could not perform this operation on a key that doesn't exist
      json.objlen k -> :4
      json.objkeys k $['o','s'] -> [['a'], nil]
      json.arrindex k $..a "x" -> [:2, nil]
      json.arrindex k a "x" 0 -1 -> :-1
      json.arrindex k a 2 -> :-1
      json.resp k o -> [+{, 'a', +true]
      json.debug memory k $.s -> [:3])");
  server.client.resp = 3;
  run_script(server, R"(
      json.type k n -> ['integer']
      json.get k format expand $.o $.z -> [[{'a': #t}], []]
      json.get k format expand1 $..a -> [['[1,2.0,"x"]', #t]]
      json.numincrby k a[*] 1 -> [:2, ,3, nil]
      json.arrpop k format expand $.a 0 -> [:2])");
}

TEST_CASE("json: writes keep the TTL, and have events") {
  TestServer server;
  run_script(server, R"(
      json.set k $.a 1 -> -ERR new objects must be created at the root
      json.set k $ 1 xx -> nil
      json.set k $ 1 nx -> +OK
      expire k 100 -> :1
      json.set k . {"a":[],"n":3} -> +OK
      json.set k $.n 1 nx -> nil
      json.set k $.x.y 1 -> nil
      json.set k $.*.y 1 -> -Err wrong static path
      json.set k $.a[0] 1 -> -ERR array index out of range
      json.set k $.a [0.123456789] fpha fp16 -> +OK
      json.numpowby k n 2 -> '9'
      json.nummultby k $.* 0.5 -> '[null,4.5]'
      json.merge k $ {"n":null,"b":{"c":true,"d":null}} -> +OK
      json.toggle k b.c -> 'false'
      json.get k -> '{"a":[0.1235],"b":{"c":false}}'
      ttl k -> :100
      json.forget k $..* -> :2
      exists k -> :0)");
  CHECK_EQ(server.events(),
           "json.set:k expire:k json.set:k json.set:k json.numpowby:k json.nummultby:k "
           "json.merge:k json.toggle:k json.del:k");
}

TEST_CASE("json: a write that fails at one place changes no other") {
  TestServer server;
  const std::string deep = std::string(126, '[') + std::string(126, ']');
  const std::string text = '"' + std::string(400'000, 'x') + '"';
  run_script(server, R"(
      config set proto-max-bulk-len 1mb -> +OK
      json.set k $ [[1,2],[18446744073709551615],"",""] -> +OK)");
  KeptEffects kept(server);
  run_script(server, R"(
      json.numincrby k $..* 1 -> -ERR numeric overflow
      json.nummultby k $..* 1e300 -> -ERR result is not a number
      json.arrinsert k $.* 2 0 -> -ERR index out of bounds
      json.arrappend k $ 1 [2, -> -ERR EOF while parsing a value at line 1 column 4
      json.mset new $ 1 k $[0] 1 none $.a 1 -> -ERR new objects must be created at the root)");
  for (const char* command : {"json.set k $[0][0] ", "json.arrappend k $.* ", "json.merge k $..* ",
                              "json.mset k $[2] [[]] k $[1,2][?length(@)==0,0] "})
    run_script(server, command + deep +
                           " -> -ERR recursion limit exceeded: a document nests at most 127 deep");
  run_script(server, "json.set k $.* " + text + " -> -ERR the value would take 1600*");
  run_script(server, "json.mset k $[2] [1,2,3] k $[0,2][1:] " + text +
                         " -> -ERR the value would take 1200*");
  run_script(server, "json.mset k [1] " + text + " k [2] " + text + " k [3] " + text +
                         " -> -ERR the value would take 1200*");
  run_script(server,
             "json.get k indent " + text + " -> -ERR the reply is longer than proto-max-bulk-len*");
  run_script(server,
             "map.set k* max-size 600kb -> +OK\njson.strappend k $.* " + text + " -> -OOM *");
  run_script(server, R"(json.mget k new . -> ['[[1,2],[18446744073709551615],"",""]', nil])");
  for (const KeptEffects::Batch& batch : kept.take()) CHECK(batch.records.empty());
}

TEST_CASE("json: long strings grow, at the root and beside other values") {
  TestServer server;
  run_script(server, R"(json.mset root $ "" k $ {"a":"","n":1,"b":[""]} -> +OK)");
  std::string text;
  for (char letter = 'a'; letter <= 'z'; letter++) {
    const std::string more(1000, letter), size = std::to_string((text += more).size());
    run_script(server, "json.strappend root \"" + more + "\" -> :" + size);
    run_script(server, "json.strappend k ..* \"" + more + "\" -> :" + size);
  }
  text = '"' + text + '"';
  run_script(server, "copy root copy -> :1\njson.get copy -> '" + text + "'");
  run_script(server, "json.arrindex k b " + text + " -> :0");
  run_script(server, "json.arrpop k $[?@[0]==$.a] -> ['" + text + "']");
  run_script(server, R"(
      json.mset k a 0 root $ 0 -> +OK
      json.merge copy $ 1 -> +OK
      json.mget k root copy . -> ['{"a":0,"n":1,"b":[]}', '0', '1'])");
}

TEST_CASE("json: a large array serves as a queue in both directions") {
  TestServer server;
  const auto element = [](int number) {
    return "[" + std::to_string(number) + ",\"" + std::string(700, 'x') + "\"]";
  };
  constexpr int kLength = 100, kTurns = 200;
  for (const bool is_forward : {true, false}) {
    const std::string push = is_forward ? "json.arrappend k . " : "json.arrinsert k . 0 ";
    const std::string pop = is_forward ? "json.arrpop k . 0" : "json.arrpop k";
    run_script(server, "json.set k $ [] -> +OK");
    for (int i = 0; i < kTurns; i++) {
      run_script(server, push + element(i) + " -> :*");
      if (i >= kLength) run_script(server, pop + " -> '" + element(i - kLength) + "'");
    }
    run_script(server, std::string("json.get k $[90:9:-40][0] -> ") +
                           (is_forward ? "'[190,150,110]'" : "'[109,149,189]'"));
  }
}

TEST_CASE("json: records need no path engine") {
  TestServer server;
  run_script(server,
             R"(json.set k $ {"a":[1,2,3,4],"n":5,"pad":")" + std::string(200, 'p') + "\"} -> +OK");
  KeptEffects kept(server);
  run_script(server, R"(
      JSON.NUMINCRBY k n 1 -> json.numincrby k n 1
      json.numincrby k n 0.5 -> JSON.SET k $["n"] 6.5
      json.del k $.a[?@<3] -> JSON.DEL k $["a"][1]; + JSON.DEL k $["a"][0]
      json.arrinsert k a -1 7 8 -> JSON.ARRINSERT k $["a"] 1 7 8
      json.arrtrim k a -3 99 -> JSON.ARRTRIM k $["a"] 1 3
      json.arrpop k a -> JSON.DEL k $["a"][2]
      json.merge k $ {"pad":null,"b":1} -> JSON.SET k $["b"] 1; + JSON.DEL k $["pad"]
      json.set k $.* 0 -> JSON.SET k $ {"a":0,"n":0,"b":0}
      json.set k $['\t'] 1 -> JSON.SET k $ {"a":0,"n":0,"b":0,"\t":1}
      json.clear k a -> nothing
      json.set k $ [0.123456789] fpha fp16 -> JSON.SET k $ [0.1235]
      json.arrpop k -> JSON.SET k $ []
      json.mset j $ [1] k $ 2 -> new JSON.SET j $ [1]; + JSON.SET k $ 2
      json.del j [0] -> gone DEL j)",
             &kept);
}

TEST_CASE("json: the commands of a Valkey master mean what they mean there") {
  TestServer server;
  KeptEffects kept(server);
  server.client.speaks_valkey = true;
  run_script(server, R"(
      json.set k $ [{"a":1},{},"x",true] -> new json.set *
      json.set k $.*.a 2 -> JSON.SET k $ [{"a":2},{"a":2},"x",true]
      json.set k $[1][?(@.a==2)].a 3 -> JSON.SET k $[1]["a"] 3
      json.del k $[?(@.a!="2")] -> nothing
      json.del k $[::-1] -> nothing
      json.clear k $.* -> JSON.SET k $ [{},{},"",false]
      json.arrtrim k $ -1 0 -> JSON.ARRTRIM k $ 0 0
      json.del k $[0] -> JSON.SET k $ []
      json.arrinsert k $ -1 9 -> JSON.ARRAPPEND k $ 9
      json.set k $ 9223372036854775807 -> json.set *
      json.numincrby k $ 1 -> JSON.SET k $ 9.223372036854776e18)",
             &kept);
}

}  // namespace
}  // namespace cobnut::testing
