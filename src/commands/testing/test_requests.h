// Random requests of every command that writes, for tests of records.
#pragma once

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "commands/testing/test_server.h"

namespace cobnut::testing {

using Strings = std::vector<std::string>;

// -- what is asked: an argument with a dollar stands for random arguments
// (RequestGenerator::args_for)

inline constexpr const char* kRequests[] = {
    "append $string $text",
    "bf.add $bloom $text",
    "bf.insert $bloom capacity 2 nonscaling items $members",
    "bf.insert $bloom capacity 2 tightening 0.7 items $members",
    "bf.loadchunk $bloom 3 xy",
    "bf.madd $bloom $members",
    "bf.reserve $bloom 0.05 3 expansion $count",
    "bitfield $string set u8 $count $int incrby i5 $count $int overflow sat incrby u3 2 5",
    "bitop and $string $string $string",
    "bitop not $string $string",
    "bless clear $any no-evict",
    "bless set $any no-evict",
    "blmove $list $list left right 0",
    "blmovem $list $list right left 0 exactly $count obo",
    "blmpop 0 2 $list $list left count $count",
    "blpop $list $list 0",
    "brpop $list 0",
    "brpoplpush $list $list 0",
    "bzmpop 0 2 $zset $zset max count $count",
    "bzpopmax $zset 0",
    "bzpopmin $zset $zset 0",
    "cl.throttle $string 5 3 1 $count",
    "copy $any $any replace",
    "copy $any $any db $db",
    "decr $string",
    "decrby $string $int",
    "del $any $any",
    "del $any",
    "delex $string",
    "delex $string ifdne 0123456789abcdef",
    "delex $string ifeq $text",
    "delifeq $string $text",
    "expire $any $seconds",
    "expire $any $seconds gt",
    "expireat $any $time_s",
    "flushall",
    "flushdb async",
    "ft.sugadd $words $member $float",
    "ft.sugadd $words $text $float incr payload $text",
    "ft.sugdel $words $member",
    "function delete none",
    "function flush",
    "function load none",
    "function restore none",
    "geoadd $zset ch $place $member $place $member",
    "geoadd $zset xx $place $member",
    "georadius $zset 10 40 2000 km store $zset",
    "georadiusbymember $zset $member 500 km storedist $zset",
    "geosearchstore $zset $zset frommember $member byradius 900 km",
    "getdel $string",
    "getex $string",
    "getex $string persist",
    "getex $string px $ms",
    "getset $string $text",
    "hdel $hash $fields",
    "hexpire $hash $seconds fields $n_fields",
    "hexpire $hash 1000 fields $n_fields",
    "hexpireat $hash $time_s nx fields $n_fields",
    "hgetdel $hash fields $n_fields",
    "hgetex $hash ex $seconds fields $n_fields",
    "hgetex $hash persist fields $n_fields",
    "hincrby $hash $field $int",
    "hincrbyfloat $hash $field $float",
    "hmset $hash $pairs",
    "hpersist $hash fields 6 f0 f1 f2 f3 f4 f5",
    "hpexpire $hash $ms fields $n_fields",
    "hpexpire $hash $ms gt fields $n_fields",
    "hpexpireat $hash $time_ms fields $n_fields",
    "hset $hash $pairs",
    "hsetex $hash fnx px $ms fields $n_pairs",
    "hsetex $hash keepttl fields $n_pairs",
    "hsetex $hash nx px $ms fields $n_pairs",
    "hsetex $hash pxat $time_ms fields $n_pairs",
    "hsetnx $hash $field $text",
    "incr $string",
    "incrby $string $int",
    "incrbyfloat $string $float",
    "increx $string byint $int px $ms enx",
    "increx $string byfloat $float ubound 100 saturate",
    "json.arrappend $json $path $value $int",
    "json.arrinsert $json $path $count $value",
    "json.arrpop $json $path $int",
    "json.arrtrim $json $path $int $int",
    "json.clear $json $path",
    "json.del $json $path",
    "json.forget $json $path",
    "json.merge $json $path $value",
    "json.mset $json $ $value $json $path $value",
    "json.numincrby $json $path $int",
    "json.nummultby $json $path $float",
    "json.numpowby $json $path $count",
    "json.set $json $ $value",
    "json.set $json $path $value fpha fp16",
    "json.strappend $json $path $quoted",
    "json.toggle $json $path",
    "linsert $list before $member $member",
    "lmove $list $list left right",
    "lmove $list $list right right",
    "lmovem $list $list left right",
    "lmovem $list $list left left count $count obo",
    "lmovem $list $list right right exactly $count bulk",
    "lmpop 3 $list $list $list left count $count",
    "lmpop 1 $list right",
    "lpop $list",
    "lpop $list $count",
    "lpush $list $members",
    "lpushx $list $members",
    "lrem $list $int $member",
    "lset $list $int $member",
    "ltrim $list $count -2",
    "move $any $db",
    "mset $string $text $string $text",
    "msetex 2 $string $text $string $text px $ms",
    "msetex 1 $string $text keepttl",
    "msetnx $string $text $string $text",
    "persist $any",
    "pexpire $any $ms",
    "pexpireat $any $time_ms",
    "pfadd $log $members",
    "pfcount $log",
    "pfdebug todense $log",
    "pfmerge $log $log $log",
    "pfmerge $log",
    "psetex $string $ms $text",
    "rename $any $any",
    "renamenx $any $any",
    "restore $any 0 $dump replace",
    "restore $any $ms $dump idletime 100",
    "restore $any $time_ms $dump replace absttl",
    "restore-asking $any $ms $dump replace",
    "rpop $list",
    "rpop $list $count",
    "rpoplpush $list $list",
    "rpush $list $members",
    "rpushx $list $members",
    "sadd $set $members",
    "sdiffstore $set $set $set",
    "set $string $text",
    "set $string $text ifdne 0123456789abcdef",
    "set $string $text keepttl",
    "set $string $text px $ms",
    "set $string $text pxat $time_ms get",
    "set $string $text xx",
    "setbit $string $count 1",
    "setex $string $seconds $text",
    "setnx $string $text",
    "setrange $string $count $text",
    "sexpire $set $seconds members $n_members",
    "sexpire $set 1000 members $n_members",
    "sexpireat $set $time_s members $n_members",
    "sinterstore $set $set $set",
    "smove $set $set $member",
    "sort $set alpha store $list",
    "sort $list by nosort get # store $list",
    "spersist $set members 12 m0 m1 m2 m3 m4 m5 m6 m7 m8 m9 m10 m11",
    "spexpire $set 9000 members 6 m0 m1 m2 m3 m4 m5",
    "spexpire $set $ms members $n_members",
    "spexpireat $set $time_ms members $n_members",
    "spop $set",
    "spop $set $count",
    "srem $set $members",
    "stick $any $any",
    "sunionstore $set $set $set",
    "swapdb $db $db",
    "unlink $any $any",
    "map.evict $any $any",
    "xack $stream $group $ids",
    "xack $stream $group $ids",
    "xackdel $stream $group delref ids $n_ids",
    "xackdel $stream $group acked ids $n_ids",
    "xadd $stream * $pairs",
    "xadd $stream * $pairs",
    "xadd $stream maxlen $count * $pairs",
    "xadd $stream maxlen ~ 3 * $pairs",
    "xadd $stream nomkstream minid $id delref * $pairs",
    "xadd $stream maxlen 5 acked * $pairs",
    "xadd $stream idmp $consumer $count maxlen $count * $pairs",
    "xadd $stream idmpauto $consumer maxlen 5 delref * $pairs",
    "xautoclaim $stream $group $consumer 0 0 count $count",
    "xautoclaim $stream $group $consumer 100 - justid",
    "xcfgset $stream idmp-duration $seconds idmp-maxsize $count",
    "xclaim $stream $group $consumer 0 $ids",
    "xclaim $stream $group $consumer 0 $ids force retrycount $count lastid $id",
    "xclaim $stream $group $consumer 50 $ids idle 70 justid",
    "xdel $stream $ids",
    "xdelex $stream ids $n_ids",
    "xdelex $stream delref ids $n_ids",
    "xdelex $stream acked ids $n_ids",
    "xgroup create $stream $group $ mkstream",
    "xgroup create $stream $group $id entriesread $count",
    "xgroup create $stream $group 0",
    "xgroup createconsumer $stream $group $consumer",
    "xgroup delconsumer $stream $group $consumer",
    "xgroup destroy $stream $group",
    "xgroup setid $stream $group $",
    "xgroup setid $stream $group $id",
    "xidmprecord $stream $consumer $count $id",
    "xnack $stream $group silent ids $n_ids",
    "xnack $stream $group fatal ids $n_ids force",
    "xreadgroup group $group $consumer claim $ms count $count streams $stream >",
    "xreadgroup group $group $consumer claim 0 noack streams $stream $stream > 0",
    "xreadgroup group $group $consumer count $count streams $stream >",
    "xreadgroup group $group $consumer streams $stream $stream > >",
    "xreadgroup group $group $consumer maxcount 3 streams $stream $stream > >",
    "xreadgroup group $group $consumer maxsize 90 claim $ms streams $stream $stream > 0",
    "xreadgroup group $group $consumer noack streams $stream >",
    "xreadgroup group $group $consumer streams $stream 0",
    "xsetid $stream $id",
    "xsetid $stream 99999999999999-1 entriesadded 100",
    "xtrim $stream maxlen $count",
    "xtrim $stream minid ~ $id",
    "xtrim $stream maxlen 3 acked",
    "zadd $zset $scored",
    "zadd $zset gt ch $scored",
    "zadd $zset nx $scored",
    "zadd $zset incr $float $member",
    "zdiffstore $zset 2 $zset $zset",
    "zexpire $zset $seconds members $n_members",
    "zexpire $zset 1000 members $n_members",
    "zexpireat $zset $time_s lt members $n_members",
    "zincrby $zset $float $member",
    "zinterstore $zset 2 $zset $set",
    "zmpop 2 $zset $zset max count $count",
    "zmpop 1 $zset min",
    "zpersist $zset members 12 m0 m1 m2 m3 m4 m5 m6 m7 m8 m9 m10 m11",
    "zpexpire $zset 9000 members 6 m0 m1 m2 m3 m4 m5",
    "zpexpire $zset $ms members $n_members",
    "zpexpireat $zset $time_ms members $n_members",
    "zpopmax $zset",
    "zpopmin $zset $count",
    "zrangestore $zset $zset $int -1",
    "zrem $zset $members",
    "zremrangebylex $zset [m1 (m3",
    "zremrangebyrank $zset $int $int",
    "zremrangebyscore $zset $int $int",
    "zunionstore $zset 2 $zset $zset weights 2 $int",
};

// Makes requests of random arguments. It has a server to ask for ids and payloads that exist.
class RequestGenerator {
 public:
  RequestGenerator(TestServer& server, uint64_t seed) : server_(server), random_(seed) {}

  uint64_t below(uint64_t n) { return random_() % n; }
  bool one_in(uint64_t n) { return below(n) == 0; }
  int64_t between(int64_t low, int64_t high) {
    return low + static_cast<int64_t>(below(static_cast<uint64_t>(high - low + 1)));
  }

  Strings request() {
    Strings argv;
    do {
      argv.clear();
      for (const std::string& arg : split_line(kRequests[below(std::size(kRequests))])) {
        const Strings more =
            arg[0] == '$' && arg.size() > 1 ? args_for(arg.substr(1)) : Strings{arg};
        argv.insert(argv.end(), more.begin(), more.end());
      }
    } while (argv[0].starts_with("flush") && !one_in(20));  // else there is never much
    return argv;
  }

 private:
  std::string named(const char* kind, uint64_t count) {
    return kind + std::to_string(below(count));
  }
  std::string key(std::string_view kind) {
    constexpr const char* kKinds[] = {"string", "list", "set",  "zset",  "hash",
                                      "stream", "log",  "json", "bloom", "words"};
    const bool any = kind == "any" || one_in(40);  // sometimes of the wrong type
    return named(any ? kKinds[below(std::size(kKinds))] : std::string(kind).c_str(), 4);
  }
  std::string text() {
    if (one_in(3)) return std::to_string(between(-100, 100));
    if (one_in(30)) return std::string(300, 'L');
    return named("text", 5);
  }
  std::string id() {
    const std::vector<std::string> parts = split_line(
        server_.run({"xrevrange", key("stream"), "+", "-", "count", std::to_string(1 + below(8))}));
    for (std::string part : parts) {  // the last one, "[..."
      std::erase_if(part, [](char c) { return c == '[' || c == '"' || c == ',' || c == ']'; });
      if (part.find('-') != std::string::npos && !part.starts_with("text") && part[0] == '1')
        id_ = part;
    }
    return id_;
  }
  std::string dump() {
    const Strings parts = split_line(server_.run({"dump", key("any")}));
    return parts[0] == "nil" ? "no payload" : parts[0];
  }
  template <typename One>
  Strings some(const One& one, bool counted) {
    Strings argv;
    const uint64_t count = 1 + below(4);
    if (counted) argv.push_back(std::to_string(count));
    for (uint64_t i = 0; i < count; i++) {
      for (std::string& arg : one()) argv.push_back(std::move(arg));
    }
    return argv;
  }
  Strings args_for(std::string kind);

  TestServer& server_;
  std::mt19937_64 random_;
  std::string id_ = "5-5";
};

inline Strings RequestGenerator::args_for(std::string kind) {
  const bool counted = kind.starts_with("n_");
  if (counted) kind = kind.substr(2);
  const auto member = [&] { return Strings{named("m", 12)}; };
  const auto field = [&] { return Strings{named("f", 12)}; };
  if (kind == "members") return some(member, counted);
  if (kind == "fields") return some(field, counted);
  if (kind == "ids") return some([&] { return Strings{id()}; }, counted);
  if (kind == "pairs") return some([&] { return Strings{named("f", 12), text()}; }, counted);
  if (kind == "scored")
    return some([&] { return Strings{std::to_string(between(-9, 9)), named("m", 12)}; }, counted);
  if (kind == "place") return {std::to_string(between(0, 20)), std::to_string(between(30, 50))};
  if (kind == "member") return member();
  if (kind == "field") return field();
  if (kind == "text") return {text()};
  constexpr const char* kPaths[] = {"$",    "a",    "$.b.a",   "$.c",
                                    "$..a", "$..*", "$.a[-1]", "$.a[?@>1]"};
  constexpr const char* kValues[] = {R"({"a":[1,2.001,3],"b":{"a":"x","b":true},"c":null})",
                                     R"({"a":5,"c":[false]})", R"([[],"y"])"};
  if (kind == "path") return {kPaths[below(std::size(kPaths))]};
  if (kind == "value") return {kValues[below(std::size(kValues))]};
  if (kind == "quoted") return {'"' + text() + '"'};
  if (kind == "id") return {id()};
  if (kind == "dump") return {dump()};
  if (kind == "group") return {named("g", 2)};
  if (kind == "consumer") return {named("c", 3)};
  if (kind == "db") return {std::to_string(below(3))};
  if (kind == "int") return {std::to_string(between(-5, 9))};
  if (kind == "count") return {std::to_string(below(6))};
  if (kind == "float") return {std::to_string(between(-20, 20)) + ".25"};
  if (kind == "seconds") return {std::to_string(between(0, 4))};
  if (kind == "ms") return {std::to_string(between(1, 3000))};
  const int64_t time_ms = server_.now_ms + between(-500, 4000);
  if (kind == "time_ms") return {std::to_string(time_ms)};
  if (kind == "time_s") return {std::to_string(time_ms / 1000)};
  return {key(kind)};
}

}  // namespace cobnut::testing
