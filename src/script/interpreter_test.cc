#include "script/interpreter.h"

#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <vector>

namespace cobnut {
namespace {

constexpr size_t kMegabyte = size_t{1} << 20;

// Gives every command the same reply.
class TestHost final : public ScriptHost {
 public:
  int looks_until_killed = INT32_MAX;
  std::string reply = "+OK\r\n";
  std::function<void()> on_call = [] {};

  Bytes call(std::span<const Bytes>, int) override {
    on_call();
    return reply;
  }
  int may_run(std::span<const Bytes>) override { return 1; }
  bool is_killed() override { return --looks_until_killed < 0; }
};

// Calls f(reply) and returns what was written.
template <typename F>
std::string written(F f) {
  Output output;
  output.open(nullptr);
  Reply reply(output, 2);
  f(reply);
  output.close();
  CHECK(!output.is_cut());
  std::string bytes;
  for (const Output::Segment* s = output.segments(); s != nullptr; s = s->next)
    bytes.append(s->data, s->size);
  return bytes;
}

std::string run(Interpreter& interpreter, Bytes text, std::span<const Bytes> arguments = {},
                int looks_until_killed = INT32_MAX) {
  TestHost host;
  host.looks_until_killed = looks_until_killed;
  Result<Script> script = make_script(text);
  REQUIRE(script.ok());
  std::string reply =
      written([&](Reply& to) { interpreter.run(*script, {}, arguments, host, to); });
  interpreter.forget_script(script->id);
  return reply;
}

bool contains(const std::string& text, Bytes part) { return text.find(part) != std::string::npos; }

TEST_CASE("interpreter: an error may be any object") {
  Interpreter interpreter;
  const auto raise = [&](const std::vector<std::string>& steps) {
    std::string script = "local object = {}\n";
    for (const std::string& step : steps) script += step + "\n";
    return run(interpreter, script + "error(object)");
  };
  const std::string meta = "object = setmetatable(object, {})";
  const std::string fails = "getmetatable(object).__index = function() error(object) end";
  const std::string same = "getmetatable(object).__newindex = function() error(object) end";
  CHECK(raise({"object.err = 'MINE text'"}).starts_with("-MINE text script: "));
  CHECK(raise({"object = 5"}).starts_with("-ERR user_script:3: 5 script: "));
  CHECK(raise({"object = nil"}).starts_with("-ERR nil script: "));
  CHECK(raise({"object = pairs"}).starts_with("-ERR function: "));
  for (const std::vector<std::string>& steps :
       std::vector<std::vector<std::string>>{{},
                                             {"object.err = object"},
                                             {meta, fails},
                                             {meta, same},
                                             {meta, fails, same},
                                             {"object = redis"},
                                             {"object = _G"}}) {
    CHECK(raise(steps).starts_with("-ERR "));
    CHECK(run(interpreter, "return 7") == ":7\r\n");
  }
}

// Collects every table that it can reach, in all ways that there are, and tries to change each.
constexpr const char* kChangeAllTables = R"(
  local known, tables = {}, {}
  local function keep(...)
    for i = 1, select('#', ...) do
      local value = select(i, ...)
      if type(value) == 'table' and not known[value] then
        known[value] = true
        tables[#tables + 1] = value
      end
    end
  end
  local function keep_members(_, value) keep(value) end
  local function same(value) return value end
  keep(_G, getfenv(), getfenv(0), getfenv(1), getfenv(keep), getfenv(pairs), getmetatable(''))
  local at = 1
  while tables[at] do
    local t = tables[at]
    at = at + 1
    keep(pairs(t))
    keep(ipairs(t))
    keep(next(t))
    keep(unpack(t))
    keep(getmetatable(t))
    keep(coroutine.wrap(function() return pairs(t) end)())
    keep(pcall(pcall, error, t))
    keep(xpcall(function() error(t) end, same))
    keep(pcall(rawget(_G, '__redis__err__handler') or same, t))
    keep(pcall(table.sort, t, keep))
    table.foreach(t, keep_members)
    table.foreachi(t, keep_members)
    for name, value in pairs(t) do keep(name, value, rawget(t, name), t[name]) end
  end
  local changes = {
    function(t) t.added = 1 end,
    function(t) rawset(t, 'added', 1) end,
    function(t) table.insert(t, 1) end,
    function(t) setmetatable(t, {__index = function() return 1 end}) end,
    function(t) for name in pairs(t) do t[name] = nil end end,
    function(t) for name in pairs(t) do rawset(t, name, nil) end end,
  }
  for _, t in ipairs(tables) do
    for _, change in ipairs(changes) do pcall(change, t) end
  end
  return #tables)";

// All that a script finds in its globals and their tables.
constexpr const char* kListGlobals = R"(
  local found = {getmetatable('').__index.format == string.format and 'sound' or 'changed'}
  for name, value in pairs(_G) do
    if name ~= 'KEYS' and name ~= 'ARGV' then
      found[#found + 1] = name .. '=' .. tostring(value)
      if type(value) == 'table' and value ~= _G then
        for field, inner in pairs(value) do
          found[#found + 1] = name .. '.' .. tostring(field) .. '=' .. tostring(inner)
        end
      end
    end
  end
  table.sort(found)
  return table.concat(found, ' '))";

TEST_CASE("interpreter: no script can change what the next one finds") {
  Interpreter interpreter;
  Result<Library> library =
      make_library(std::string("#!lua name=l\nredis.register_function('change', function() ") +
                   kChangeAllTables + " end) redis.register_function('list', function() " +
                   kListGlobals + " end)");
  REQUIRE(library.ok());
  REQUIRE(interpreter.load_library(*library).ok());
  TestHost host;
  const auto call = [&](size_t function) {
    return written([&](Reply& to) {
      interpreter.run_function(library->functions[function], {}, {}, host, to);
    });
  };
  const std::string before = run(interpreter, kListGlobals), before_in_functions = call(1);
  for (const Bytes name : {"redis.call=function", "string.format=function", "sound"}) {
    REQUIRE(contains(before, name));
    REQUIRE(contains(before_in_functions, name));
  }
  for (const std::string& reply : {run(interpreter, kChangeAllTables), call(0)})
    CHECK_MESSAGE(reply.starts_with(":"), reply);
  CHECK(run(interpreter, kListGlobals) == before);
  CHECK(call(1) == before_in_functions);
  CHECK(run(interpreter, "return redis.call('x')") == "+OK\r\n");
}

// The length of a table with a hole, and the order of added keys, depend on the table's past.
constexpr const char* kDescribeArgv = R"(
  local found = {tostring(getmetatable(ARGV)), #ARGV}
  for name, value in pairs(ARGV) do found[#found + 1] = name .. '=' .. tostring(value) end
  ARGV[2] = nil
  found[#found + 1] = #ARGV
  ARGV.x, ARGV.y, ARGV[9] = 1, 2, 3
  for name in pairs(ARGV) do found[#found + 1] = name end
  return table.concat(found, ' '))";

TEST_CASE("interpreter: ARGV is like new, whatever the script before has done to it") {
  const std::vector<Bytes> earlier = {"a", "b", "c", "d"}, later = {"e", "f", "g", "h"};
  for (size_t count = 0; count <= later.size(); count++) {
    Interpreter unused, interpreter;
    const std::string fresh = run(unused, kDescribeArgv, std::span(later).first(count));
    REQUIRE(fresh.starts_with("$"));
    for (const Bytes change :
         {"", "ARGV[1] = nil", "ARGV[1] = KEYS", "table.remove(ARGV, 1)", "table.insert(ARGV, 1)",
          "ARGV.name = 1", "ARGV.name = 1 ARGV.name = nil", "ARGV[0] = 1",
          "setmetatable(ARGV, {__index = function() return 1 end, __metatable = 1})",
          "setmetatable({}, ARGV)", "setfenv(1, {ARGV = {}})", "ARGV[1] = 1 error()",
          "for i = 1, 64 do ARGV[i] = i end for i = 5, 64 do ARGV[i] = nil end"}) {
      for (size_t before = 0; before <= earlier.size(); before++) {
        CAPTURE(change);
        run(interpreter, change, std::span(earlier).first(before));
        CHECK(run(interpreter, kDescribeArgv, std::span(later).first(count)) == fresh);
      }
    }
  }
}

TEST_CASE("interpreter: scripts that only read KEYS and ARGV leave no garbage") {
  Interpreter interpreter;
  TestHost host;
  const Script script = *make_script("return #KEYS + #ARGV[1]");
  const Bytes argv[] = {"same"};
  const auto call = [&] {
    return written([&](Reply& to) { interpreter.run(script, argv, argv, host, to); });
  };
  REQUIRE(call() == ":5\r\n");
  const size_t before = interpreter.memory_bytes();
  for (int i = 0; i < 100; i++) REQUIRE(call() == ":5\r\n");
  CHECK(interpreter.memory_bytes() <= before);
}

TEST_CASE("interpreter: no script changes an ARGV that a library has kept") {
  Interpreter interpreter;
  const auto run_with = [&](Bytes argument) { run(interpreter, "return 1", {&argument, 1}); };
  Result<Library> library = make_library(R"(#!lua name=l
    local kept = {getfenv(0).ARGV}
    redis.register_function('f', function()
      kept[#kept + 1] = getfenv(0).ARGV
      local texts = ''
      for _, argv in ipairs(kept) do texts = texts .. argv[1] end
      return texts
    end))");
  REQUIRE(library.ok());
  TestHost host;
  const auto call = [&] {
    return written(
        [&](Reply& to) { interpreter.run_function(library->functions[0], {}, {}, host, to); });
  };
  run_with("a");
  REQUIRE(interpreter.load_library(*library).ok());
  run_with("b");
  CHECK(call() == "$2\r\nab\r\n");
  run_with("c");
  CHECK(call() == "$3\r\nabc\r\n");
}

TEST_CASE("interpreter: pairs() goes through a protected table, and returns no other") {
  Interpreter interpreter;
  CHECK(run(interpreter, "local _, t = pairs(redis) return t == redis") == ":1\r\n");
  CHECK(run(interpreter, "for name in pairs(os) do return name end") == "$5\r\nclock\r\n");
  CHECK(contains(run(interpreter, "return pairs({})(5)"), "table expected, got number"));
}

// Wherever memory runs out, the script gets an error and the next one runs.
TEST_CASE("interpreter: memory may run out at any place") {
  Interpreter interpreter;
  const std::string script =
      "local t = {} for i = 1, 9 do t[i] = {KEYS, ARGV[i], redis.call('x', i)} end "
      "local text = cjson.encode(t):gsub('O', 'P') "
      "return {cjson.decode(text), cmsgpack.pack(t), loadstring('return 5')(), error}";
  const std::string argument(2000, 'a');
  const std::vector<Bytes> arguments(9, argument);
  const std::string whole = run(interpreter, script, arguments);
  REQUIRE(whole.starts_with("*4\r\n"));
  size_t failed = 0;
  bool succeeded = false;
  for (size_t left = 0; !succeeded; left += left / 50 + 40) {
    interpreter.forget_scripts();
    interpreter.set_memory_max(interpreter.memory_bytes() + left);
    const std::string reply = run(interpreter, script, arguments);
    interpreter.set_memory_max(Interpreter::kMemoryMax);
    succeeded = reply == whole;
    failed += !succeeded;
    if (!succeeded) REQUIRE(contains(reply, "not enough memory"));
    REQUIRE(run(interpreter, "return 7") == ":7\r\n");
  }
  CHECK(failed > 50);
}

TEST_CASE("interpreter: running scripts share the limit, and one that is alone has all of it") {
  Interpreter first, second;
  first.set_memory_max(8 * kMegabyte);
  second.set_memory_max(8 * kMegabyte);
  const Bytes large =
      "local t = {} for i = 1, 2^18 do t[i] = i end return redis.call('ping')";  // 4 MB
  TestHost host;
  host.on_call = [&] {
    CHECK(contains(run(second, large), "not enough memory"));
    CHECK(run(second, "return #string.rep('x', 1000)") == ":1000\r\n");
  };
  CHECK(written([&](Reply& to) { first.run(*make_script(large), {}, {}, host, to); }) == "+OK\r\n");
  CHECK(first.memory_bytes() > 4 * kMegabyte);
  CHECK(run(second, large) == "+OK\r\n");
}

TEST_CASE("interpreter: a library that keeps too much gets errors, and then a new interpreter") {
  Interpreter interpreter;
  interpreter.set_memory_max(8 * kMegabyte);
  Result<Library> library = make_library(
      "#!lua name=l\n"
      "local kept = {} redis.register_function('f', function(_, a) kept[#kept + 1] = a end)");
  REQUIRE(library.ok());
  REQUIRE(interpreter.load_library(*library).ok());
  TestHost host;
  std::string reply;
  for (int i = 0; i < 1000 && !interpreter.is_full(); i++) {
    const std::string argument = std::string(100'000, 'a') + std::to_string(i);
    const Bytes arguments[] = {argument};
    reply = written([&](Reply& to) {
      interpreter.run_function(library->functions[0], {}, arguments, host, to);
    });
  }
  CHECK(interpreter.is_full());
  CHECK(reply == "-ERR Error running script f, not enough memory\r\n");
}

TEST_CASE("interpreter: a library finds `coroutine` while it is loaded") {
  Interpreter interpreter;
  Result<Library> library = make_library(
      "#!lua name=l\nlocal next_number = coroutine.wrap(function() coroutine.yield(7) end) "
      "local number = next_number() redis.register_function('f', function() return number end)");
  REQUIRE(library.ok());
  REQUIRE(interpreter.load_library(*library).ok());
  TestHost host;
  CHECK(written([&](Reply& to) {
          interpreter.run_function(library->functions[0], {}, {}, host, to);
        }) == ":7\r\n");
}

TEST_CASE("interpreter: garbage of one script is no burden for the next one") {
  Interpreter interpreter;
  run(interpreter, "return 1");
  const size_t before = interpreter.memory_bytes();
  for (int i = 0; i < 300; i++) {
    const std::string text = "return #'" + std::string(100'000, 'a') + std::to_string(i) + "'";
    REQUIRE(run(interpreter, text).starts_with(":10000"));
  }
  CHECK(interpreter.memory_bytes() < before + 2 * kMegabyte);
  for (int i = 0; i < 3000; i++) run(interpreter, "return function() end, " + std::to_string(i));
  CHECK(interpreter.memory_bytes() < before + 2 * kMegabyte);
}

TEST_CASE("interpreter: long functions of the libraries can be killed") {
  Interpreter interpreter;
  for (const std::string& script : std::vector<std::string>{
           "return (('a'):rep(60) .. 'b'):find(('a-'):rep(30) .. 'c')",
           "return (('a'):rep(1e6)):gsub('a-b', '')", "local t = {} table.insert(t, -2^31, 1)",
           "local t = {} for i = 1, 9 do t[i] = t end return cmsgpack.pack(t)",
           "while true do collectgarbage() end",
           "while true do pcall(function() while true do end end) end",
           "while true do pcall(coroutine.wrap(function() while true do end end)) end"}) {
    CAPTURE(script);
    CHECK(contains(run(interpreter, script, {}, 3), "Script killed by user"));
    CHECK(run(interpreter, "return 7") == ":7\r\n");
  }
}

TEST_CASE("interpreter: a reply has a limit, also if a table is in itself") {
  Interpreter interpreter;
  const std::string error = "-ERR the reply of the script is larger than 1 GB\r\n";
  CHECK(run(interpreter, "local t = {} for i = 1, 9 do t[i] = t end return t") == error);
  CHECK(run(interpreter,
            "local s = ('a'):rep(1e6) local t = {} for i = 1, 2000 do t[i] = s end "
            "return t") == error);
  CHECK(run(interpreter, "return {{1, {2}}, {map = {a = {}}}}") ==
        "*2\r\n*2\r\n:1\r\n*1\r\n:2\r\n*2\r\n$1\r\na\r\n*0\r\n");
}

TEST_CASE("interpreter: the reply of a command may be nested, and its lines may be empty") {
  Interpreter interpreter;
  const auto run_on = [&](Bytes text, const std::string& reply) {
    TestHost host;
    host.reply = reply;
    return written([&](Reply& to) { interpreter.run(*make_script(text), {}, {}, host, to); });
  };
  const auto nested = [](Bytes level, int depth) {
    std::string reply;
    for (int i = 0; i < depth; i++) reply += level;
    return reply + ":7\r\n";
  };
  const Bytes echo = "return redis.call('x')";
  for (const std::string& reply : {nested("*1\r\n", 200), nested("*3\r\n+\r\n$0\r\n\r\n", 2)})
    CHECK(run_on(echo, reply) == reply);
  CHECK(run_on("return #redis.call('x').ok", "+a\rb\n\r\r\n") == ":5\r\n");
  for (const Bytes level : {"*1\r\n", "%1\r\n:1\r\n"})
    CHECK(contains(run_on(echo, nested(level, LUAI_MAXCSTACK)), "nested too deeply"));
}

// It follows from the hash of the keys: all of their bytes have to count.
#ifdef COBNUT_HAS_STATIC_LUA
TEST_CASE("interpreter: tables are gone through in the order of Redis") {
  Interpreter interpreter;
  const std::string script =
      "return cjson.encode({name = 1, id = 2, a_key_of_more_than_32_letters_1 = 3, "
      "a_key_of_more_than_32_letters_2 = 4, x = 5})";
  CHECK(contains(run(interpreter, script),
                 R"({"a_key_of_more_than_32_letters_2":4,"name":1,"id":2,)"
                 R"("a_key_of_more_than_32_letters_1":3,"x":5})"));
}
#endif

TEST_CASE("interpreter: patterns and tables can't overflow the stack") {
  Interpreter interpreter;
  CHECK(contains(run(interpreter, "return ('a'):rep(1e5):find(('a?'):rep(1e5))"),
                 "pattern too complex"));
  CHECK(contains(run(interpreter, "return {unpack({}, -2^31, 2^31 - 1)}"),
                 "too many results to unpack"));
  CHECK(contains(run(interpreter, "return cjson.decode(('['):rep(1e6))"), "too many nested"));
  CHECK(contains(run(interpreter, "local function f(s) return (s:gsub('.', f)) end return f('a')"),
                 "stack overflow"));
  CHECK(contains(
      run(interpreter, "local function f() return coroutine.wrap(f)() end return tostring(f())"),
      "stack overflow"));
}

}  // namespace
}  // namespace cobnut
