// Generates scripts from a grammar. Most choices keep a script to its KEYS, and a few may not. So
// many scripts have exactly one flaw, which the proof has to find.
#pragma once

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut::testing {

class ScriptGenerator {
 public:
  explicit ScriptGenerator(uint64_t seed) : random_(seed) {}

  std::string next() {
    std::string script;
    expand(
        "local a, b, t, r, n, box = KEYS[1], KEYS[2], KEYS, redis.call, 'get', {'o'}\n"
        "local v, m, j = ARGV, ARGV[1], 1\n"
        "local function f(b, ...) $S return $V end\n$S\n$S\n$C",
        0, script);
    return script;
  }

 private:
  // "$X" stands for one of the texts of rule X. The first safe text leads to no recursion.
  struct Rule {
    char name;
    std::vector<Bytes> safe, risky;
  };

  void expand(Bytes pattern, int depth, std::string& script) {
    constexpr int kDepthMax = 5;
    constexpr uint64_t kChoicesPerRisk = 16;
    for (size_t at = pattern.find('$'); at != Bytes::npos; at = pattern.find('$')) {
      script += pattern.substr(0, at);
      const Rule& rule = *std::ranges::find(rules_, pattern[at + 1], &Rule::name);
      const bool is_risky = !rule.risky.empty() && random_() % kChoicesPerRisk == 0;
      const std::vector<Bytes>& texts = is_risky ? rule.risky : rule.safe;
      expand(depth < kDepthMax ? texts[random_() % texts.size()] : rule.safe[0], depth + 1, script);
      pattern.remove_prefix(at + 2);
    }
    script += pattern;
  }

  std::mt19937_64 random_;
  const std::vector<Rule> rules_ = {
      // a key
      {'K',
       {"a", "b", "a", "KEYS[1]", "$T[2]", "$T[#$T]", "($B and $K or $K)", "(b or $K)",
        "(unpack($T))"},
       {"'o'", "7", "$V", "ARGV[1]", "box[1]", "tostring($K)", "($K .. 'x')", "a:upper()", "f($K)",
        "(next($T))", "(n or a)", "(...)", "#$T", "(#t + 1)"}},
      // a table of keys
      {'T',
       {"t", "KEYS", "(t or $T)"},
       {"ARGV", "box", "($B and $T or box)", "({$K, $V})", "_G.KEYS", "(box.t or t)"}},
      // the table of arguments
      {'A', {"v", "ARGV", "(v or $A)"}, {"box", "($B and $A or box)", "({'keys'})", "assert($A)"}},
      // a function that runs commands
      {'R',
       {"r", "redis.call", "redis.pcall", "server['call']"},
       {"($B and r or type)", "redis['ca' .. 'll']", "(box.r or r)", "assert(r)",
        "getfenv().redis.call"}},
      // the name of a command with one key
      {'N',
       {"n", "'get'", "'INCR'", "m", "$A[1]", "$A[2]", "$A[j]"},
       {"$A[#$A]", "$A[j + 1]", "($A[1.5] or 'keys')", "($B and m or $A[2])", "(m and 'keys')",
        "'keys'", "'select'", "'sort'", "('ke' .. 'ys')", "($B and n or 'keys')"}},
      // any value
      {'V',
       {"'v'", "1", "ARGV[1]", "$K", "$C", "table.getn($T)"},
       {"$T", "$R", "redis", "nil", "($B)"}},
      // a condition
      {'B', {"ARGV[1]", "not ARGV[2]", "#KEYS > 1", "#ARGV <= 1", "$K == 'k1'", "($B or $B)"}, {}},
      // a call of a command
      {'C',
       {"r(n, a)", "$R($N, $K)", "$R($N, $K)", "$R('set', $K, $V)", "$R('del', $K, unpack($T))",
        "$R('mset', $K, $V, $K, $V)", "$R('sadd', $K, 1, unpack(ARGV))", "$R('blpop', $K, $K, 0)",
        "$R('object', 'freq', $K)", "pcall($R, $N, $K)", "$R('publish', $V, $V)", "$R(m, $K, $V)",
        "$R(m, $V, $K)", "$R(m, unpack($T))", "$R($A[1])"},
       {"$R('mset', $K, unpack(ARGV))", "$R('blpop', $K, 0, unpack($T))", "$R('del', $K, ...)",
        "$R('del', next($T))", "$R(unpack({'get', $V}))", "$R('sintercard', 2, $K, $V)",
        "$R('rename', $K, $V)", "$R('spublish', $V, 1)", "pcall(pcall, $R, n, $V)"}},
      // a change of ARGV
      {'M',
       {"v[1] = 'keys';", "$A[j] = 'keys';", "table.remove($A, 1);", "table.insert($A, 1, 'keys');",
        "table.sort($A, function(x, y) return x > y end);", "box.v = $A; box.v[1] = 'keys';",
        "local u = $B and $A or box; u[1] = 'keys';", "pcall(table.remove, $A, 1);",
        "select(2, pairs($A))[1] = 'keys';", "do local function g(u) u[1] = 'keys' end g($A) end",
        "do local function g(...) (...)[1] = 'keys' end g($A) end"},
       {}},
      // a statement
      {'S',
       {"$C;",
        "$C;",
        "$S $S",
        "a = $K;",
        "a, b = b, $K;",
        "a = b or $K;",
        "local a = $K;",
        "t = $T;",
        "r = $R;",
        "v = $A;",
        "local m, j = $A[j], 2;",
        "local a, b = unpack($T);",
        "f($K, $V);",
        "pcall(f, $K);",
        "if $B then $S else $S end",
        "if $B then return $C end",
        "for i = 1, 3 do $S $S end",
        "for _, a in ipairs($T) do $S end",
        "for _, b in next, $T do $S if $B then break end $S end",
        "local i = 0 while i < 2 do i = i + 1 $S $S end",
        "local i = 0 repeat local b = $K; $S i = i + 1 until i > 1;",
        "do local a = $K; box.g = function(...) $S end $S end box.g();",
        "local function g(t, r, ...) $S end $S g($T, $R);",
        "pcall(function(...) $S error() end);"},
       {"a = 'o';",
        "b = 'o';",
        "n = 'keys';",
        "m = $A[2];",
        "j = 2;",
        "$M",
        "$M $R($A[1], $K);",
        "for i = 1, 2 do $R($A[1], $K); $M end",
        "t[1] = $V;",
        "table.insert($T, 1, 'o');",
        "box.t = $T; box.t[1] = 'o';",
        "box.r = $R; box.r(n, $V);",
        "local l = {$T} l[1][1] = 'o';",
        "for a in pairs($T) do $S end",
        "for a = 1, 2 do $S end",
        "string.gsub('o', '.', f);",
        "string.gsub('get o', '(.+) (.+)', $R);",
        "for _ in $R, n, $K do end",
        "for _ in f, $V do break end",
        "local _, _, u = pcall(ipairs, $T) u[1] = 'o';",
        "local function g() return $T end g()[1] = 'o';",
        "local function g(...) arg[1][1] = 'o' end g($T);",
        "local g = $B and f or type g($V);",
        "setmetatable($T, {__index = box});",
        "rawset($T, 1, 'o');",
        "setfenv(1, {KEYS = box, redis = redis});",
        "loadstring('KEYS[1] = 1')();"}},
  };
};

}  // namespace cobnut::testing
