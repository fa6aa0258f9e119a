// Tests script/proof/ with the real command table.
#include "script/proof/key_proof.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "commands/testing/test_server.h"
#include "script/proof/testing/proof_checker.h"
#include "script/proof/testing/script_generator.h"

namespace cobnut {
namespace {

struct ProofFixture {
  testing::TestServer server{1};  // sets the command table
  testing::ProofChecker checker{command_table()};
};

constexpr const char* kProvenScripts[] = {
    "return KEYS",
    "return redis.call('GET', KEYS[1])",
    "return server.pcall('get', KEYS[#ARGV + 1])",
    "local r, t, name = redis.call, KEYS, 'get' return r(name, t[1])",
    "local k if ARGV[1] then k = KEYS[1] end redis.call('get', k or KEYS[2])",
    "local k = 'o' k = KEYS[1] redis.call('get', k) k = 'o'",
    "for _, k in ipairs(KEYS) do redis.call('del', k) end",
    "for _, k in pairs(KEYS) do pcall(function() redis.call('del', k) end) end",
    "for i = 1, table.getn(KEYS) do redis.call('set', KEYS[i], ARGV[i]) end",
    "local a, b = unpack(KEYS) redis.call('rename', a, b)",
    "redis.call('del', unpack(KEYS, 2))",
    "redis.call('rpush', KEYS[1], unpack(ARGV))",
    "redis.call('mset', KEYS[1], 'v', KEYS[2], 'v')",
    "redis.call('blpop', KEYS[1], KEYS[2], 0)",
    "redis.call('bitop', ARGV[1], unpack(KEYS))",
    "redis.call('xgroup', 'CREATE', KEYS[1], 'g', '$')",
    "redis.call('publish', ARGV[1], redis.call('time')[1])",
    "redis.call('get', KEYS.n)",
    "ARGV[2] = table.remove(ARGV, 1) redis.call('set', KEYS[1], cjson.encode(ARGV))",
    "return pcall(redis.call, 'get', KEYS[1])",
    "local function f(k, ...) return redis.call('sadd', k, ...) end f(KEYS[1], 1) f(KEYS[2], 2)",
    "local function f(t, i) if t[i] then redis.call('del', t[i]) f(t, i + 1) end end f(KEYS, 1)",
    "local k = KEYS[1] table.foreach(ARGV, function(_, v) redis.call('sadd', k, v) end)",
    "redis.call('set', KEYS[1], cjson.encode({KEYS[1]:upper(), math.max(1, 2), redis.LOG_DEBUG}))",
};

// Each of these really uses more than its KEYS.
constexpr const char* kUndeclaredScripts[] = {
    // keys
    "redis.call('get', ARGV[1])",
    "redis.call('get', KEYS[1] .. 'x')",
    "redis.call('get', KEYS[1]:upper())",
    "redis.call('get', tostring(KEYS[1]))",
    "redis.call('get', KEYS[1] or 'o')",
    "redis.call('get', redis.call('get', KEYS[1]))",
    "for k in pairs(KEYS) do redis.call('get', k) end",
    // paths
    "local a, b = KEYS[1], ARGV[1] a = b or a redis.call('get', a)",
    "local a, b = KEYS[1], KEYS[1] for i = 1, 3 do redis.call('get', a) a = b b = 'o' end",
    "local k = 'o' for _, v in ipairs(KEYS) do k = v end redis.call('get', k)",
    "local t = ARGV[1] and ARGV or KEYS redis.call('get', t[1])",
    "local r = ARGV[1] and redis.call or type r('get', 'o')",
    // closures
    "local k = KEYS[1] local function f() k = 'o' end k = KEYS[1] f() redis.call('get', k)",
    "local k = KEYS[1] local function f() redis.call('get', k) end k = 'o' f()",
    "local k = 'o' pcall(function() pcall(function() redis.call('get', k) end) end)",
    "local k, f if ARGV[1] then f = function() k = 'o' end end f() redis.call('get', k)",
    "local function f(k) redis.call('get', k) end f(KEYS[1]) f('o')",
    "local function f(k) redis.call('get', k) end f(KEYS[1]) string.gsub('o', '.', f)",
    "local function f(...) redis.call('get', arg[1]) end f('o')",
    "local function f(...) redis.call('del', KEYS[1], ...) end f('o')",
    "xpcall(function() error('o') end, function(e) redis.call('get', e) end)",
    // changes of KEYS
    "KEYS[1] = 'o' redis.call('get', KEYS[1])",
    "KEYS.n = 'o' redis.call('get', KEYS.n)",
    "table.insert(KEYS, 'o') redis.call('del', unpack(KEYS))",
    "setmetatable(KEYS, {__index = function() return 'o' end}) redis.call('get', KEYS[9])",
    "local t = {KEYS} t[1][1] = 'o' redis.call('get', KEYS[1])",
    "local t = {ipairs(KEYS)} t[2][1] = 'o' redis.call('get', KEYS[1])",
    "local t = {[KEYS] = 1} next(t)[1] = 'o' redis.call('get', KEYS[1])",
    "local _, _, t = pcall(pairs, KEYS) t[1] = 'o' redis.call('get', KEYS[1])",
    "local _, t = pcall(error, KEYS) t[1] = 'o' redis.call('get', KEYS[1])",
    "local function f() return KEYS end f()[1] = 'o' redis.call('get', KEYS[1])",
    "local function f(...) (...)[1] = 'o' end f(KEYS) redis.call('get', KEYS[1])",
    "for _ in table.insert, KEYS, 'o' do end redis.call('del', unpack(KEYS))",
    "setfenv(1, {KEYS = ARGV, redis = redis}) redis.call('get', KEYS[1])",
    // hidden calls
    "pcall(pcall, redis.call, 'get', 'o')",
    "string.gsub('get o', '(.+) (.+)', redis.call)",
    "for _ in redis.call, 'get', KEYS[1] do end",
    "for name, f in pairs(redis) do if name == 'call' then f('get', 'o') end end",
    "redis['ca' .. 'll']('get', 'o')",
    "_G.redis.call('get', 'o')",
    "loadstring('return redis')().call('get', 'o')",
    // commands
    "redis.call(ARGV[1] and 'keys' or 'get', KEYS[1])",
    "redis.call('mset', KEYS[1], unpack(ARGV))",
    "redis.call('blpop', KEYS[1], 0, unpack(KEYS))",
    "redis.call('object', 'freq', unpack(ARGV))",
    "redis.call('spublish', 'channel', 1)",
    "redis.call('select', 1)",
    "redis.call('move', KEYS[1], 1)",
    "redis.call('copy', KEYS[1], KEYS[2], 'db', 1)",
    "redis.call('sort', KEYS[1], 'by', 'o*')",
    "redis.call('georadius', KEYS[1], 0, 0, 1, 'm', 'store', 'o')",
    "redis.call('zunion', 2, KEYS[1], 'o')",
    "redis.call('xread', 'streams', 'o', 0)",
    "redis.call('dbsize')",
    // commands from ARGV
    "redis.call(ARGV[#ARGV], KEYS[1])",
    "redis.call(ARGV[3] and ARGV[2] or ARGV[1], KEYS[1])",
    "redis.call(ARGV[4] or 'keys', KEYS[1])",
    "redis.call(ARGV[1]:lower(), KEYS[1])",
    "for i = 1, 2 do redis.call(ARGV[i], KEYS[1]) end",
    "local i = 1 local function f() i = 2 end f() redis.call(ARGV[i], KEYS[1])",
    "local ARGV = {'keys'} redis.call(ARGV[1], KEYS[1])",
    "redis.call(ARGV[1], KEYS[1]) redis.call('get', 'o')",
    // changes of ARGV
    "ARGV[1] = 'keys' redis.call(ARGV[1], KEYS[1])",
    "for i = 1, 2 do redis.pcall(ARGV[4], KEYS[1]) ARGV[4] = 'keys' end",
    "table.remove(ARGV, 1) redis.call(ARGV[1], KEYS[1])",
    "local t = ARGV[1] and ARGV or {} t[1] = 'keys' redis.call(ARGV[1], KEYS[1])",
    "local t = {ARGV} t[1][1] = 'keys' redis.call(ARGV[1], KEYS[1])",
    "local _, t = ipairs(ARGV) t[1] = 'keys' redis.call(ARGV[1], KEYS[1])",
    "local function f() return ARGV end f()[1] = 'keys' redis.call(ARGV[1], KEYS[1])",
    "xpcall(error, function() ARGV[1] = 'keys' end) redis.call(ARGV[1], KEYS[1])",
    "setmetatable(ARGV, {__index = function() return 'keys' end}) redis.call(ARGV[9], KEYS[1])",
};

// Each with the conditions of its proof.
constexpr std::pair<const char*, const char*> kConditionalScripts[] = {
    {"redis.call('del', KEYS[1]) redis.call(ARGV[1], KEYS[2], 0)",
     "ARGV[1] names a command with keys only at 1;"},
    {"local name = ARGV[2] for _, v in ipairs(ARGV) do pcall(redis.call, name, v .. ':', #ARGV) "
     "end",
     "ARGV[2] names a command without keys;"},
    {"local function f(t, i) redis.call(t[i], KEYS[1], unpack(t, 2)) end f(ARGV, 1)",
     "ARGV[1] names a command with keys only at 1;"},
    {"redis.pcall(ARGV[1], KEYS[1], 'a') redis.call(ARGV[1], KEYS[2], (table.concat(ARGV)))",
     "ARGV[1] names a command with keys only at 1;"},
    {"redis.pcall(ARGV[1], KEYS[1]) redis.call(ARGV[3], KEYS[1], 1, unpack(KEYS))",
     "ARGV[1] names a command with keys only at 1;"
     "ARGV[3] names a command with keys only at 1, 3 and later;"},
    {"local k = KEYS[1] for i = 1, 2 do redis.call(ARGV[1], k) k = 'o' end",
     "ARGV[1] names a command without keys;"},
};

TEST_CASE_FIXTURE(ProofFixture, "key proof: scripts that keep to their KEYS are proven") {
  for (const std::string script : kProvenScripts) {
    CAPTURE(script);
    const KeyProof proof = checker.prove(script);
    CHECK(std::string(proof.obstacle) == std::string());
    CHECK(proof.conditions.empty());
    CHECK(!checker.run(script).undeclared);
  }
}

TEST_CASE_FIXTURE(ProofFixture, "key proof: other scripts are not, and leave nothing behind") {
  for (const std::string script : kUndeclaredScripts) {
    CAPTURE(script);
    CHECK(!checker.prove(script).is_proven());
    CHECK(checker.run(script).undeclared);
    CHECK(!checker.run("for _, i in ipairs{1, 4, 'n'} do redis.pcall('get', KEYS[i]) end")
               .undeclared);
    CHECK(!checker.run("redis.pcall(ARGV[4], KEYS[1]) redis.pcall(ARGV[9], KEYS[1])").undeclared);
  }
}

TEST_CASE_FIXTURE(ProofFixture, "key proof: a command from ARGV gives a condition") {
  for (const auto& row : kConditionalScripts) {
    const std::string script = row.first;
    CAPTURE(script);
    const KeyProof proof = checker.prove(script);
    std::string texts(proof.obstacle);
    for (const ProofCondition& condition : proof.conditions) texts += condition.text() + ';';
    CHECK(texts == std::string(row.second));
    CHECK(!checker.run(script, proof.conditions).refutes(proof));
    CHECK(checker.run(script).undeclared);
  }
}

TEST_CASE_FIXTURE(ProofFixture, "key proof: a condition admits a command by its keys") {
  const KeyProof proof = checker.prove("redis.call(ARGV[2], KEYS[1], ARGV[1])");
  const auto holds = [&](const std::vector<Bytes>& argv) {
    return checker.holds(proof.conditions, argv);
  };
  for (const Bytes name : {"publish", "SPUBLISH", "pExpire"}) CHECK(holds({"keys", name}));
  for (const Bytes name : {"del", "rename", "move", "object", "time", "eval", "publish ", "7", ""})
    CHECK(!holds({"publish", name}));
  CHECK(!holds({"", Bytes("publish\0", 8)}));
  CHECK(holds({"keys"}));
  for (const std::string index : {"0", "-1", "1.5", "'1'", "65537", "1e300"})
    CHECK(!checker.prove("redis.call(ARGV[" + index + "], KEYS[1])").is_proven());
}

TEST_CASE_FIXTURE(ProofFixture, "key proof: an obstacle has a reason and a line") {
  const KeyProof result = checker.prove("local function f(k)\n redis.call('get', k)\nend\nf('o')");
  CHECK(std::string(result.obstacle) == "a key may not be from KEYS");
  CHECK(result.line == 2);
}

TEST_CASE_FIXTURE(ProofFixture, "key proof: no command takes an undeclared key at any position") {
  for (const CommandSpec& spec : command_table().rows()) {
    std::string name(spec.name);
    const size_t bar = name.find('|');
    if (bar != std::string::npos) name.replace(bar, 1, "', '");
    const int count =
        (spec.arity > 0 ? spec.arity : 2 - spec.arity) - (bar == std::string::npos ? 1 : 2);
    for (int other = 0; other <= count; other++) {
      std::string script = "redis.call('" + name + "'";
      for (int i = 0; i < count; i++) script += i == other ? ", 1" : ", KEYS[1]";
      script += ')';
      CAPTURE(script);
      const KeyProof proof = checker.prove(script);
      if (proof.is_proven()) CHECK(!checker.run(script).refutes(proof));
      // A condition admits no command that is refused as a constant.
      const KeyProof conditional =
          checker.prove("redis.call(ARGV[1]" + script.substr(script.find_first_of(",)")));
      const Bytes argv[] = {spec.name.substr(0, bar)};
      REQUIRE(conditional.conditions.size() == 1);
      if (checker.holds(conditional.conditions, argv)) CHECK(proof.is_proven());
    }
  }
}

TEST_CASE("key proof: a renamed command is judged by its row") {
  CommandTable commands(command_families());
  REQUIRE(commands.rename("get", "fetch").ok());
  REQUIRE(commands.rename("echo", "").ok());
  REQUIRE(commands.rename("keys", "echo").ok());
  testing::ProofChecker checker(commands);
  CHECK(checker.prove("redis.call('fetch', KEYS[1])").is_proven());
  CHECK(!checker.prove("redis.call('get', KEYS[1])").is_proven());
  CHECK(!checker.prove("redis.call('echo', KEYS[1])").is_proven());
  const KeyProof proof = checker.prove("redis.call(ARGV[1], KEYS[1])");
  for (const Bytes name : {"fetch", "get", "echo"})
    CHECK(checker.holds(proof.conditions, {&name, 1}) == (name == "fetch"));
}

TEST_CASE_FIXTURE(ProofFixture, "key proof: size and effort have limits") {
  std::string calls;  // with more constants than an operand can name
  for (int i = 0; i < 600; i++) calls += "redis.call('set', KEYS[1], " + std::to_string(i) + ") ";
  CHECK(checker.prove(calls).is_proven());
  CHECK(!checker.prove(calls + "redis.pcall('get', 'o')").is_proven());
  CHECK(!checker.prove(calls + calls + calls).is_proven());

  std::string names;
  for (int i = 1; i <= 16; i++) names += "redis.call(ARGV[" + std::to_string(i) + "], KEYS[1]) ";
  CHECK(checker.prove(calls + names + names).conditions.size() == 16);
  CHECK(!checker.prove(names + "redis.call(ARGV[17], KEYS[1])").is_proven());

  std::string locals = "local v0", moves;  // each pass carries the value one variable further
  for (int i = 1; i <= 150; i++) {
    locals += ", v" + std::to_string(i);
    moves += " v" + std::to_string(i - 1) + " = v" + std::to_string(i);
  }
  const KeyProof result = checker.prove(locals + " while true do" + moves + " v150 = 1 end");
  CHECK(std::string(result.obstacle) == "the script is too complex");
}

TEST_CASE_FIXTURE(ProofFixture, "key proof: no generated script is proven wrongly") {
  constexpr int kScriptCount = 2000;
  testing::ScriptGenerator generator(1);
  int proven = 0, conditional = 0, undeclared = 0;
  for (int i = 0; i < kScriptCount; i++) {
    const std::string script = generator.next();
    CAPTURE(script);
    const KeyProof proof = checker.prove(script);
    const testing::ProofChecker::Usage usage = checker.run(script, proof.conditions);
    REQUIRE(!usage.refutes(proof));
    if (proof.is_proven() && usage.declared) (proof.conditions.empty() ? proven : conditional)++;
    if (usage.undeclared) undeclared++;
  }
  CHECK(proven > kScriptCount / 10);
  CHECK(conditional > kScriptCount / 10);
  CHECK(undeclared > kScriptCount / 5);
}

}  // namespace
}  // namespace cobnut
