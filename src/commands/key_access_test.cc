// command_api/key_access.h, with the real rows.
#include "command_api/key_access.h"

#include <doctest/doctest.h>

#include "commands/testing/test_server.h"
#include "executor/remove_key.h"

namespace cobnut::testing {
namespace {

// "0:k rwgo": the database and the key. Then whether the request reads, writes, grows, deletes and
// needs the old value, and + or - if it adds only to an existing or an absent key.
std::string describe(const KeyAccess& access) {
  std::string text = std::to_string(access.db) + ":" + std::string(access.name()) + " ";
  if (access.flags().has(KeyFlags::kAccess)) text += 'r';
  if (access.writes()) text += 'w';
  if (access.grows()) text += 'g';
  if (access.flags().has(KeyFlags::kDeletes)) text += 'd';
  if (access.needs_old()) text += 'o';
  if (access.flags().has(KeyFlags::kIfExists)) text += '+';
  if (access.flags().has(KeyFlags::kIfAbsent)) text += '-';
  return text;
}

// In database 2. `is_hashed`: the executor has found the positions of the keys.
std::string accesses_of(std::string_view line, bool is_hashed) {
  const std::vector<std::string> request = split_line(line);
  const std::vector<Bytes> argv(request.begin(), request.end());
  const CommandSpec* const spec = command_table().resolve(argv);
  REQUIRE(routable(spec, argv));
  Args args(argv);
  std::vector<Position> positions;
  if (is_hashed) {
    const KeyRange range = key_range(*spec, argv);
    for (size_t i = 0; i < range.count; i++)
      positions.push_back(key_position(argv[range.arg_index(i)]));
    args.set_keys(positions.data(), range.count, range.first, range.step);
  }
  std::string all;
  for_each_access(*spec, args, 2, [&](const KeyAccess& access) {
    CHECK(access.selected_db == 2);
    CHECK(access.key().bytes == access.name());
    CHECK(access.key().position == key_position(access.name()));
    all += (all.empty() ? "" : ", ") + describe(access);
  });
  return all;
}

struct Case {
  const char* request;
  const char* accesses;
};

void check_cases(std::initializer_list<Case> cases) {
  const TestServer server;  // for its table
  for (const Case& each : cases) {
    INFO(std::string(each.request));
    CHECK(accesses_of(each.request, false) == each.accesses);
    CHECK(accesses_of(each.request, true) == each.accesses);
  }
}

TEST_CASE("key access: the row tells what most commands do") {
  check_cases({
      {"ping", ""},
      {"flushall", ""},
      {"get k", "2:k ro"},
      {"exists a b a", "2:a o, 2:b o, 2:a o"},
      {"object encoding k", "2:k o"},
      {"incr k", "2:k rwgo"},
      {"lpushx k v", "2:k wgo+"},
      {"hexpire k 1 fields 1 f", "2:k wgo+"},
      {"lpop k", "2:k rwo"},
      {"del a b", "2:a wd, 2:b wd"},
      {"getdel k", "2:k rwdo"},
      {"mset a 1 b 2", "2:a wg, 2:b wg"},
      {"msetnx a 1 b 2", "2:a wgo-, 2:b wgo-"},
      {"pfcount k", "2:k ro"},
      {"spublish channel message", "2:channel o"},
  });
}

TEST_CASE("key access: options change it") {
  check_cases({
      {"set k v", "2:k wg"},
      {"set k nx", "2:k wg"},
      {"set k v ex 10", "2:k wg"},
      {"set k v GET", "2:k rwgo"},
      {"set k v NX", "2:k wgo-"},
      {"set k v xx get", "2:k rwgo+"},
      {"set k v keepttl", "2:k wgo"},
      {"set k v ifne nx", "2:k wgo"},
      {"set k v ifdeq nx", "2:k wgo+"},
      {"msetex 2 a 1 b 2 ex 10", "2:a wg, 2:b wg"},
      {"msetex 2 a 1 b 2 xx", "2:a wgo+, 2:b wgo+"},
      {"delex k", "2:k wdo"},
      {"delex k ifeq v", "2:k rwdo"},
      {"restore k 0 payload", "2:k wgo"},
      {"restore k 0 payload replace", "2:k wg"},
      {"zadd k ch xx 1 m", "2:k wgo+"},
      {"zadd k 1 xx", "2:k wgo"},
      {"hsetex k ex 10 fxx fields 1 f v", "2:k wgo+"},
      {"hsetex k fnx xx fields 1 f v", "2:k wgo+"},
      {"hsetex k nx fields 1 f v", "2:k wgo-"},
      {"hsetex k fields 1 nx xx", "2:k wgo"},
      {"xgroup create k g $", "2:k wgo+"},
      {"xgroup create k g $ mkstream", "2:k wgo"},
  });
}

TEST_CASE("key access: sources and targets") {
  check_cases({
      {"copy a b", "2:a ro, 2:b wgo"},
      {"copy a b DB 5 replace", "2:a ro, 5:b wg"},
      {"copy a b db 5 db 0", "2:a ro, 0:b wgo"},
      {"move k 5", "2:k rwdo, 5:k wgo"},
      {"rename a b", "2:a rwdo, 2:b wg"},
      {"renamenx a b", "2:a rwdo, 2:b wgo-"},
      {"smove a b m", "2:a rwo, 2:b wgo"},
      {"bitop and d a b", "2:d wg, 2:a ro, 2:b ro"},
      {"sort k by w* get store", "2:k ro"},
      {"sort k limit 0 1 store d", "2:k ro, 2:d wg"},
      {"zunionstore d 2 a b weights 1 2", "2:d wg, 2:a ro, 2:b ro"},
      {"xreadgroup group streams c streams a b > >", "2:a ro, 2:b ro"},
  });
}

TEST_CASE("key access: only a client's changes reach a store") {
  const TestServer server;
  for (const Bytes name : {"set", "del", "copy", "restore", "eval"})
    CHECK(speaks_for_client(*command_table().find(name)));
  for (const Bytes name : {"map.evict", "migrate", "restore-asking", "flushall", "spublish"})
    CHECK_FALSE(speaks_for_client(*command_table().find(name)));
  CHECK_FALSE(speaks_for_client(removal_row()));
}

TEST_CASE("key access: a script has those of its KEYS") {
  check_cases({
      {"eval return 2 a b argument", "2:a rwo, 2:b rwo"},
      {"eval return 0 argument", ""},
      {"eval_ro return 1 a", "2:a ro"},
      {R"(eval "#!lua flags=no-writes\nreturn 1" 1 a)", "2:a ro"},
  });
}

TEST_CASE("key access: a malformed request names only the keys that can be found") {
  check_cases({
      {"eval return 3 a b", ""},
      {"eval return -1 a", ""},
      {"zunionstore d x a", "2:d wg"},
      {"zunionstore d 9223372036854775807 a", "2:d wg"},
      {"msetex 3 a 1 b 2", ""},
      {"msetex 2 a 1 b", "2:a wg, 2:b wg"},
      {"mset a 1 b", "2:a wg, 2:b wg"},
      {"xread count 1 a 0", ""},
      {"sort k store", "2:k ro"},
      {"copy a b db", "2:a ro, 2:b wgo"},
      {"copy a b db x", "2:a ro, 2:b wgo"},
      {"move k -7", "2:k rwdo, -1:k wgo"},
      {"move k 4294967296", "2:k rwdo, 2147483647:k wgo"},
  });
}

}  // namespace
}  // namespace cobnut::testing
