// What a MutationListener can rely on (keyspace/mutation.h), under random commands of every row
// that writes. BGSAVE needs the old value of each key that changes. An index needs the new one too.
#include <doctest/doctest.h>

#include <deque>
#include <map>
#include <set>

#include "commands/testing/test_effects.h"
#include "commands/testing/test_requests.h"
#include "executor/replay.h"
#include "persist/snapshot/dump_file.h"
#include "persist/testing/test_log.h"
#include "rdb/codec.h"
#include "types/list/list_value.h"

namespace cobnut::testing {
namespace {

using Name = std::pair<int, std::string>;  // a database and a key

template <typename Visit>  // (const Name&, const Entry&)
void for_each_entry(const Keyspace& keyspace, const Visit& visit) {
  for (int db = 0; db < keyspace.databases(); db++) {
    keyspace.reader(db).with_expired().for_each(
        [&](Bytes key, const Entry& entry) { visit(Name(db, key), entry); });
  }
}

std::string saved_form(const Entry* entry) {
  if (entry == nullptr) return "nothing";
  std::string form = std::to_string(entry->expiry_ms()) + (entry->is_sticky() ? "!" : " ");
  rdb::append_value_body(form, *entry);
  return form;
}

// Notes how each key looked when the keyspace first said that it would change.
class OldValues final : public MutationListener {
 public:
  void before_change(int db, const Key& key, const Entry* entry, ChangedBy) override {
    const Name name(db, key.bytes);
    if (!seen.contains(name)) seen[name] = saved_form(entry);
  }
  void on_flush(int) override { has_lost_track = true; }
  void on_swap(int, int) override { has_lost_track = true; }

  std::map<Name, std::string> seen;
  bool has_lost_track = false;
};

std::map<Name, std::string> all_values(TestServer& server) {
  std::map<Name, std::string> values;
  for (const Shard* shard : server.server.shards) {
    for_each_entry(shard->keyspace, [&](const Name& name, const Entry& entry) {
      values[name] = saved_form(&entry);
    });
  }
  return values;
}

// Leads from the values of one shard to their keys. Like a real index it has no map in the other
// direction, so it can remove a key only if it is shown the old value.
class Index final : public MutationListener {
 public:
  using Terms = std::set<std::tuple<int, std::string, std::string>>;  // database, value, key

  explicit Index(Keyspace& keyspace) : keyspace_(keyspace) { keyspace.add_listener(this); }
  ~Index() override { keyspace_.remove_listener(this); }

  void before_change(int db, const Key& key, const Entry* entry, ChangedBy) override {
    CHECK(keyspace_.reader(db).with_expired().find(key) == entry);
    changing_[Name(db, key.bytes)] = term_of(entry);
  }
  void on_mutation(const Mutation& mutation) override {
    if (mutation.kind == Mutation::Kind::kNotice) return;
    const Name name(mutation.db, mutation.key.bytes);
    REQUIRE_MESSAGE(changing_.contains(name), "no before_change() for " << name.second);
    const std::string old = std::exchange(changing_[name], term_of(mutation.entry));
    terms_.erase({name.first, old, name.second});
    if (mutation.entry != nullptr) terms_.emplace(name.first, changing_[name], name.second);
  }
  void on_flush(int db) override {
    std::erase_if(terms_, [db](const auto& term) { return std::get<0>(term) == db; });
  }
  void on_swap(int a, int b) override {
    for (const auto& [db, value, key] : std::exchange(terms_, {}))
      terms_.emplace(db == a ? b : db == b ? a : db, value, key);
  }

  bool equals_fresh_scan() {
    changing_.clear();
    Terms fresh;
    for_each_entry(keyspace_, [&](const Name& name, const Entry& entry) {
      fresh.emplace(name.first, term_of(&entry), name.second);
    });
    return fresh == terms_;
  }
  size_t size() const { return terms_.size(); }

 private:
  // It covers neither the encoding, nor when a consumer of a stream was seen.
  static std::string term_of(const Entry* entry) {
    if (entry == nullptr) return {};
    if (entry->type() == Type::kList && list_size(entry) == 0) return "empty";
    rdb::Digest digest;
    rdb::codec_of(entry->type()).digest(digest, *entry, kBeforeAllExpiry);
    return digest.hex() + std::to_string(entry->expiry_ms());
  }

  Keyspace& keyspace_;
  Terms terms_;
  std::map<Name, std::string> changing_;  // the terms of the keys that one command changes
};

struct IndexedServer {
  IndexedServer() {
    for (Shard* shard : server.server.shards) indexes.emplace_back(shard->keyspace);
  }
  bool is_index_right() { return std::ranges::all_of(indexes, &Index::equals_fresh_scan); }
  size_t indexed() const {
    size_t terms = 0;
    for (const Index& index : indexes) terms += index.size();
    return terms;
  }

  TestServer server;
  std::deque<Index> indexes;
};

// Lets time pass, or runs a command. Returns what it did.
std::string do_something(TestServer& server, RequestGenerator& generator) {
  if (generator.one_in(15)) {
    server.now_ms += generator.between(1, 1500);
    if (generator.one_in(2)) server.run_background();
    return "time passes";
  }
  server.client.db = generator.one_in(4) ? static_cast<int>(generator.below(3)) : 0;
  server.client.never_waits = true;
  const Strings argv = generator.request();
  server.run(argv);
  std::string text;
  for (const std::string& arg : argv) text += in_quotes(arg) + " ";
  return text;
}

void use_small_listpacks(TestServer& server) {
  REQUIRE(server.run("config set hash-max-listpack-entries 4 set-max-listpack-entries 5 "
                     "zset-max-listpack-entries 3 list-max-listpack-size 3") == "+OK");
}

TEST_CASE("listeners: no byte of a key changes before they have seen its old value") {
  OldValues old;
  TestServer server;
  use_small_listpacks(server);
  for (Shard* shard : server.server.shards) shard->keyspace.add_listener(&old);
  RequestGenerator generator(server, 1);
  std::map<Name, std::string> before;
  size_t changes = 0;
  for (int step = 0; step < 10'000; step++) {
    old = {};
    const std::string done = do_something(server, generator);
    std::map<Name, std::string> after = all_values(server);
    for (const auto& [name, value] : after) before.try_emplace(name, saved_form(nullptr));
    for (const auto& [name, value] : before) {
      if (old.has_lost_track || (after.contains(name) && after[name] == value)) continue;
      REQUIRE_MESSAGE(old.seen[name] == value, done << "has changed " << name.second);
      changes++;
    }
    before = std::move(after);
  }
  CHECK(changes > 2000);
}

TEST_CASE("listeners: an index equals a fresh scan, also after a restart and on a replica") {
  const aof::testing::TestLog directory;
  const std::string dump = directory.directory + "/dump.rdb";
  IndexedServer master, restarted, replica;
  use_small_listpacks(master.server);
  KeptEffects kept(master.server);
  Replay from_log(restarted.server.server), from_master(replica.server.server);
  replica.server.server.replication.is_replica.store(true);
  const auto pass_on = [&](const Record& record, int64_t now_ms) {
    if (record.is_log_only) return;
    const bool is_rename = record.kind == Record::Kind::kRename;
    REQUIRE((is_rename ? from_log.rename(record) : from_log.apply(record, now_ms)).ok());
    if (record.kind == Record::Kind::kValue) return void(from_master.apply(record, now_ms));
    const Strings argv = args_in(record);
    REQUIRE(from_master.run_request(std::vector<Bytes>(argv.begin(), argv.end()), record.db).ok());
  };
  RequestGenerator generator(master.server, 2);
  size_t indexed = 0;
  for (int step = 1; step <= 3000; step++) {
    const std::string done = do_something(master.server, generator);
    if (step % 100 == 0) master.server.run("swapdb 0 1");
    if (step % 700 == 0) master.server.run("flushdb");
    for (const KeptEffects::Batch& batch : kept.take())
      for_each_record(batch.records, [&](const Record& record) { pass_on(record, batch.now_ms); });
    if (step % 250 == 0) {  // a full sync
      REQUIRE(write_dump(master.server.server, dump).ok());
      drop_everything(replica.server.server);
      REQUIRE(load_dump(replica.server.server, dump, {}).ok());
    }
    for (IndexedServer* each : {&master, &restarted, &replica})
      REQUIRE_MESSAGE(each->is_index_right(), done);
    indexed += std::min({master.indexed(), restarted.indexed(), replica.indexed()});
  }
  CHECK(indexed > 10 * 3000);
}

}  // namespace
}  // namespace cobnut::testing
