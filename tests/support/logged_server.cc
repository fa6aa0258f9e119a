#include "tests/support/logged_server.h"

#include <doctest/doctest.h>

#include <vector>

namespace cobnut::test {

Flags with_log(const Directory& directory, const std::string& policy, const Flags& more) {
  Flags flags = {"--dir",         directory.path, "--appendonly",           "yes",
                 "--appendfsync", policy,         "--enable-debug-command", "yes"};
  flags.insert(flags.end(), more.begin(), more.end());
  return flags;
}

void fill(Connection& client) {
  const std::vector<std::vector<std::string>> requests = {
      {"SET", "text", "value"},
      {"SET", "late", "x", "EX", "1000"},
      {"INCRBY", "number", "41"},
      {"INCR", "number"},
      {"APPEND", "text", " and more"},
      {"SETRANGE", "raw", "5", "x"},
      {"RPUSH", "list", "a", "b", "c", "d"},
      {"LMOVE", "list", "other list", "LEFT", "RIGHT"},
      {"LPOP", "list"},
      {"HSET", "hash", "f", "1", "g", "2"},
      {"HINCRBYFLOAT", "hash", "f", "0.5"},
      {"HEXPIRE", "hash", "1000", "FIELDS", "1", "g"},
      {"SADD", "set", "a", "b", "c", "7"},
      {"SPOP", "set"},
      {"ZADD", "zset", "1.5", "m", "2", "n"},
      {"ZPOPMIN", "zset"},
      {"DEL", "stream"},
      {"XADD", "stream", "*", "f", "v"},
      {"XGROUP", "CREATE", "stream", "group", "0"},
      {"XREADGROUP", "GROUP", "group", "me", "STREAMS", "stream", ">"},
      {"PFADD", "counted", "a", "b"},
      {"SET", "gone", "x"},
      {"DEL", "gone"},
      {"RENAME", "raw", "renamed"},
      {"MSET", "m1", "1", "m2", "2"},
      {"MULTI"},
      {"SET", "t1", "a"},
      {"SET", "t2", "b"},
      {"EXEC"},
      {"EVAL", "redis.call('SET', KEYS[1], 'script') return 1", "1", "s1"},
      {"FUNCTION", "LOAD", "REPLACE",
       "#!lua name=lib\nredis.register_function('f', function() return 7 end)"},
      {"SELECT", "3"},
      {"SET", "other", "database"},
      {"SELECT", "0"},
  };
  for (const std::vector<std::string>& request : requests) {
    CAPTURE(request[0]);
    CHECK_FALSE(client.run(request).is_error());
  }
}

bool rewritten(Connection& client, int64_t rewrites) {
  return eventually(
      [&] { return std::stoll(info_value(client, "default", "aof_rewrites")) > rewrites; });
}

}  // namespace cobnut::test
