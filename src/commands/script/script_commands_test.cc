#include <doctest/doctest.h>

#include "commands/testing/test_server.h"
#include "rdb/file_reader.h"
#include "script/library_data.h"
#include "script/script_running.h"

namespace cobnut::testing {
namespace {

// Replies as valkey-server 8.0.1 gives them.
constexpr Step kScriptSteps[] = {
    {"eval \"return 1\" 0", ":1"},
    {"eval \"return {1, 2.9, 'x', {true, false}, nil, 4}\" 0", "[:1, :2, \"x\", [:1, nil]]"},
    {"eval \"return {KEYS[1], ARGV[1], #KEYS, #ARGV}\" 1 k a b", "[\"k\", \"a\", :1, :2]"},
    {"eval \"return redis.call('set', KEYS[1], 7)\" 1 k", "+OK"},
    {"eval \"return redis.call('incr', KEYS[1])\" 1 k", ":8"},
    {"eval \"return redis.call('get', 'none')\" 0", "nil"},
    {"eval \"return redis.pcall('incr', 'k', 'x').err\" 0",
     "\"ERR Wrong number of args calling command from script\""},
    {"eval \"return redis.pcall('nosuch').err\" 0", "\"ERR Unknown command called from script\""},
    {"eval \"return redis.pcall('multi').err\" 0",
     "\"ERR This Redis command is not allowed from script\""},
    {"eval \"return redis.error_reply('MINE it failed')\" 0", "-MINE it failed"},
    {"eval \"return redis.status_reply('FINE')\" 0", "+FINE"},
    {"eval \"redis.call('select', 3) return redis.call('set', 'other', 1)\" 0", "+OK"},
    {"exists other", ":0"},
    {"eval \"redis.setresp(3) return redis.call('hgetall', 'none')\" 0", "[]"},
    {"eval return", "-ERR wrong number of arguments for 'eval' command"},
    {"eval \"return 1\" x", "-ERR value is not an integer or out of range"},
    {"eval \"return 1\" 2 a", "-ERR Number of keys can't be greater than number of args"},
    {"eval \"return 1\" -1", "-ERR Number of keys can't be negative"},
    {"eval_ro \"return redis.pcall('set', 'k', 1).err\" 0",
     "\"ERR Write commands are not allowed from read-only scripts.\""},
    {"script load \"return 5\"", "\"4ca238f611c9d0ae4e9a75a5dbac22aedc379801\""},
    {"evalsha 4CA238f611c9d0ae4e9a75a5dbac22aedc379801 0", ":5"},
    {"script exists 4ca238f611c9d0ae4e9a75a5dbac22aedc379801 x", "[:1, :0]"},
    {"script flush", "+OK"},
    {"evalsha 4ca238f611c9d0ae4e9a75a5dbac22aedc379801 0",
     "-NOSCRIPT No matching script. Please use EVAL."},
    {"script kill", "-NOTBUSY No scripts in execution right now."},
    // libraries
    {"eval \"return cjson.encode({1, {a = 'b'}})\" 0", "\"[1,{\\\"a\\\":\\\"b\\\"}]\""},
    {"eval \"return {struct.unpack('>I2i4s', struct.pack('>I2i4s', 5, -70000, 'text'))}\" 0",
     "[:5, :-70000, \"text\", :12]"},
    {"eval \"return struct.pack('<i3', -2)\" 0", "\"\\xfe\\xff\\xff\""},
    {"eval \"return struct.size('!8bd')\" 0", ":16"},
    {"eval \"return cmsgpack.unpack(cmsgpack.pack({1, -200, 'x', {a = 1.5}}))\" 0",
     "[:1, :-200, \"x\", []]"},
    {"eval \"return cmsgpack.pack(1, -1, 300, -70000, 'ab', true)\" 0",
     "\"\\x01\\xff\\xcd\\x01,\\xd2\\xff\\xfe\\xee\\x90\\xa2ab\\xc3\""},
    {"eval \"return bit.band(5, 4)\" 0", ":4"},
    {"script debug no", "+OK"},
    {"script debug x", "-ERR Use SCRIPT DEBUG YES/SYNC/NO"},
    // Lua 5.1 and its libraries behave as they do in Redis.
    {"eval \"return '\\\\.\\\\/\\\\-\\\\[\\\\%\\\\d'\" 0", "\"./-[%d\""},
    {"eval \"return string.format('%.2f %.0f %5.1f|%-4d|%q', 0.125, 2.5, 3.14, 7, 'a')\" 0",
     "\"0.12 2   3.1|7   |\\\"a\\\"\""},
    {"eval \"local n = 0 return load(function() n = n + 1 return ({'return ', '7'})[n] end)()\" 0",
     ":7"},
    {"eval \"return {loadstring('x = = 1')}\" 0", "[]"},
    {"eval \"return math.mod(7, 4)\" 0", ":3"},
    {"eval \"local t = {} for w in string.gfind('a1 b2', '%a') do t[#t + 1] = w end return t\" 0",
     "[\"a\", \"b\"]"},
    {"eval \"math.randomseed(7) return {math.random(100), math.random(5, 9)}\" 0", "[:27, :8]"},
    {"eval \"return {string.find('key = v', '^(%w+)%s*=%s*(%w-)$')}\" 0",
     "[:1, :7, \"key\", \"v\"]"},
    {"eval \"return {string.gsub('$name is $age', '%$(%w+)', {name = 'Bob', age = 42})}\" 0",
     "[\"Bob is 42\", :2]"},
    {"eval \"return {string.match('f(a(b)c)d', '%b()'), string.match('THE (q) f', '%f[%l]%l+')}\" "
     "0",
     "[\"(a(b)c)\", \"q\"]"},
    {"eval \"local t = {} for i = 1, 9 do t[i] = {i % 2, i} end table.sort(t, function(a, b) "
     "return a[1] < b[1] end) for i = 1, 9 do t[i] = t[i][2] end return t\" 0",
     "[:6, :8, :2, :4, :7, :1, :5, :3, :9]"},
    {"eval \"return {bit.tohex(255, -4), bit.bswap(1), bit.rol(1, 33), bit.band('7', 3)}\" 0",
     "[\"00FF\", :16777216, :2, :3]"},
    {"eval \"return cjson.encode({0.1, 1e15, 'a/\\\"\\\\n', {[3] = 1}, cjson.null})\" 0",
     "\"[0.1,1e+15,\\\"a\\\\/\\\\\\\"\\\\n\\\",[null,null,1],null]\""},
    {"eval \"return cjson.decode('{\\\"a\\\":[1,{\\\"b\\\":\\\"\\\\\\\\u20ac\\\"}]}').a[2].b\" 0",
     "\"\\xe2\\x82\\xac\""},
    {"eval \"return {pcall(cjson.decode, '[1,]')}\" 0",
     "[nil, \"Expected value but found T_ARR_END at character 4\"]"},
    {"eval \"return {pcall(cjson.encode, {[50] = 1})}\" 0",
     "[nil, \"Cannot serialise table: excessively sparse array\"]"},
    {"eval \"return {pcall(string.gsub, 'abc', '(b', 'x')}\" 0", "[:1, \"axc\", :1]"},
    {"eval \"return {pcall(error, {err = 'MINE text'})}\" 0", "[nil, \"MINE text\"]"},
    {"eval \"return {unpack({1, 2, 3}, 2)}\" 0", "[:2, :3]"},
    {"eval \"return {type(getmetatable('')), type(getmetatable(redis)), tostring(1e15), 10 .. 5}\" "
     "0",
     "[\"table\", \"nil\", \"1e+15\", \"105\"]"},
};

TEST_CASE("scripts answer as on Redis") {
  TestServer server;
  replay(server, kScriptSteps);
}

// Nothing of a script is left for the next one, and nothing outside can be reached.
TEST_CASE("scripts stay in their sandbox") {
  TestServer server;
  const auto run = [&](const std::string& script) { return server.run({"eval", script, "0"}); };
  for (const std::string script :
       {"x = 1", "redis.call = 1", "string.format = nil", "_G.x = 1", "rawset(_G, 'x', 1)",
        "setmetatable(_G, {})", "getmetatable(_G).__index = nil", "getmetatable('').__index = nil",
        "table.insert(redis, 1)", "setfenv(0, {})", "getfenv(0).x = 1", "KEYS = {}"}) {
    CAPTURE(script);
    const std::string reply = run(script);
    const bool refused = reply.find("Attempt to modify a readonly table") != std::string::npos ||
                         reply.find("cannot change") != std::string::npos;
    CHECK(refused);
  }
  for (const char* name : {"io", "package", "require", "dofile", "loadfile", "debug", "ffi", "jit",
                           "print", "module", "newproxy"}) {
    CHECK(run(std::string("return ") + name).find("nonexistent global") != std::string::npos);
  }
  CHECK(run("setfenv(1, {redis = 5}) return redis") == ":5");
  CHECK(run("setfenv(1, {redis = 5}) return redis") == ":5");
  CHECK(run("return loadstring(string.dump(function() end)) == nil") == ":1");
  CHECK(run("local names = '' for name in pairs(os) do names = names .. name end return names") ==
        "\"clock\"");
}

// Earlier versions accepted `goto`, which Lua 5.1 does not know.
TEST_CASE("scripts: cmsgpack refuses each offset outside of its input") {
  TestServer t;
  const auto error_at = [&](const std::string& offset) {
    return t.run("eval \"return cmsgpack.unpack_one('abc', " + offset + ")\" 0");
  };
  for (const char* offset : {"-1", "-1/0", "0/0"})
    CHECK(error_at(offset).find("Invalid request to unpack") != std::string::npos);
  CHECK(error_at("4").find("Start offset 4 greater than input length 3.") != std::string::npos);
  CHECK(error_at("1/0").find("Start offset inf greater") != std::string::npos);
}

TEST_CASE("functions: a stored library that does not load keeps its code, a client's is refused") {
  TestServer server;
  const std::string old =
      "#!lua name=old\nredis.register_function('f', function() goto a ::a:: return 1 end)";
  const std::string fails =
      "#!lua name=z\nredis.register_function('g', function() return 1 end) error('no')";
  const std::string good = "#!lua name=good\nredis.register_function('g', function() return 2 end)";
  const auto check_all = [&] {
    CHECK(server.run("function list libraryname old withcode") ==
          R"([["library_name", "old", "engine", "LUA", "functions", [], "library_code", )" +
              in_quotes(old) + "]]");
    CHECK(server.run("fcall f 0") == "-ERR Function not found");
    CHECK(server.run("fcall g 0") == ":2");
    CHECK(library_codes() == std::vector<std::string>{good, old, fails});
  };
  rdb::FileInfo dump_file;
  dump_file.libraries = {old, good, fails};
  LibraryData libraries;
  libraries.clear(nullptr);
  REQUIRE(libraries.load(dump_file, false).ok());
  check_all();

  const std::string dump = split_line(server.run("function dump"))[0];
  server.run("function flush");
  CHECK(server.run({"function", "restore", dump}).starts_with("-ERR Error compiling function: "));
  CHECK(server.run({"function", "load", old}).starts_with("-ERR Error compiling function: "));
  CHECK(server.run("function list") == "[]");
  server.client.replays = true;  // as the AOF is
  for (const std::string& code : {old, good, fails})
    CHECK(server.run({"function", "load", "replace", code}).starts_with("\""));
  server.client.replays = false;
  check_all();
  server.run("function flush");
}

TEST_CASE("scripts: errors name the script, and the line if it is known") {
  TestServer server;
  const auto error = [&](const std::string& script) {
    const std::string reply = server.run({"eval", script, "0"});
    return reply.substr(reply.find(" script: ") + sizeof " script: " - 1 + 40);
  };
  CHECK(error("return redis.call('get')") == ", on @user_script:1.");
  CHECK(error("local x = 1\nredis.call('get')") == ", on @user_script:2.");
  CHECK(error("local x = 1\nreturn redis.call('get')") == ", on @user_script:2.");
  CHECK(error("local function f()\n return redis.call('get')\nend\n\nf()") ==
        ", on @user_script:2.");
}

TEST_CASE("scripts: one that takes too much memory leaves it to the next one") {
  TestServer server;
  const std::string all = "local t = {} for i = 1, 1e9 do t[i] = ('x'):rep(1e6) .. i end";
  CHECK(server.run({"eval", all, "0"}).find("not enough memory") != std::string::npos);
  CHECK(server.run({"eval", "return #('x'):rep(2e8)", "0"}) == ":200000000");
}

TEST_CASE("scripts: those that are gone take no memory") {
  TestServer server;
  server.run({"eval", "return 1", "0"});
  const size_t before = interpreter_bytes();
  const auto run_many = [&](int count) {
    for (int i = 0; i < count; i++)
      REQUIRE(server.run({"eval", "return #'" + std::string(10'000, 'a') + std::to_string(i) + "'",
                          "0"}) != "nil");
  };
  run_many(ScriptStore::kEvalMax);
  const size_t full = interpreter_bytes() - before;
  CHECK(full > ScriptStore::kEvalMax * 10'000);  // the compiled texts
  run_many(3 * ScriptStore::kEvalMax);
  CHECK(interpreter_bytes() - before < 3 * full);
  server.run("script flush");
  trim_interpreters();
  CHECK(interpreter_bytes() < before + full / 10);
}

TEST_CASE("scripts: an empty flag is refused, and does not hide the flags after it") {
  TestServer server;
  for (const std::string flags : {",no-writes", "allow-oom,,no-writes"}) {
    CHECK_EQ(server.run({"eval", "#!lua flags=" + flags + "\nredis.call('set', 'k', 1)", "0"}),
             "-ERR Unexpected flag in script shebang: ");
  }
  CHECK_EQ(server.run("exists k"), ":0");
}

// As redis-server 7.0.15 and valkey-server 8.0.1 answer.
TEST_CASE("scripts: at the limit one with flags is refused as a command is, unless they allow it") {
  TestServer server;
  server.run("config set maxmemory 1");
  server.server.budget.publish(2);
  const std::string refused = "-OOM command not allowed when used memory > 'maxmemory'.";
  CHECK_EQ(server.run({"eval", "#!lua\nreturn 1", "0"}), refused);
  CHECK_EQ(server.run({"eval_ro", "#!lua\nreturn 1", "0"}), refused);
  CHECK_EQ(server.run({"eval", "#!lua flags=allow-oom\nreturn 1", "0"}), ":1");
  CHECK_EQ(server.run({"eval", "#!lua flags=no-writes\nreturn 1", "0"}), ":1");
  CHECK_EQ(server.run({"eval", "return 1", "0"}), ":1");
}

TEST_CASE("functions: a library that fails changes nothing") {
  TestServer server;
  const auto load = [&](const std::string& body, const char* option = "replace") {
    return server.run({"function", "load", option, "#!lua name=lib\n" + body});
  };
  CHECK(load("redis.register_function('f', function(keys, args) return keys[1] .. args[1] end)") ==
        "\"lib\"");
  CHECK(server.run("fcall F 1 a b") == "\"ab\"");
  CHECK(load("redis.register_function('f', function() return 2 end) error('no')")
            .starts_with("-ERR Error registering functions"));
  CHECK(server.run("fcall f 1 a b") == "\"ab\"");
  CHECK(load("redis.call('ping')").find("nonexistent global variable 'call'") != std::string::npos);
  CHECK(load("return 1") == "-ERR No functions registered");
  const std::string list =
      "[[\"library_name\", \"lib\", \"engine\", \"LUA\", \"functions\", [[\"name\", \"f\", "
      "\"description\", nil, \"flags\", []]]]]";
  CHECK(server.run("function list") == list);
  CHECK(server.run("function delete lib") == "+OK");
  CHECK(server.run("fcall f 1 a b") == "-ERR Function not found");
}

}  // namespace
}  // namespace cobnut::testing
