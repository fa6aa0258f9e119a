#include "script/thread_cache.h"

#include <doctest/doctest.h>

#include "script/script_store.h"

namespace cobnut {
namespace {

std::shared_ptr<const Script> add_numbered(ScriptStore& store, size_t number) {
  return store.add(*make_script("return " + std::to_string(number)), false);
}

}  // namespace

TEST_CASE("thread cache: a caller does not count in the references of the store's script") {
  ScriptStore store;
  ThreadCache<Script> cache;
  const auto script = add_numbered(store, 0);
  const auto first = cache.find(store, script->sha);
  const auto references = script.use_count();
  const auto second = cache.find(store, script->sha);
  CHECK(first.get() == script.get());
  CHECK(second.get() == script.get());
  CHECK(script.use_count() == references);
}

TEST_CASE("thread cache: a script that the store has lost is not found, and is freed") {
  ScriptStore store;
  ThreadCache<Script> cache;
  const std::string sha = add_numbered(store, 0)->sha;
  const std::weak_ptr<const Script> watched = store.find(sha);
  auto running = cache.find(store, sha);
  store.flush();
  CHECK(cache.find(store, sha) == nullptr);
  CHECK(running->text == "return 0");
  running.reset();
  CHECK(watched.expired());
  add_numbered(store, 0);
  CHECK(cache.find(store, sha) != nullptr);
}

TEST_CASE("thread cache: the SHA-1 of a text is computed once, unless the text is long") {
  for (const size_t bytes : {ThreadCache<Script>::kNameBytesMax, size_t{1} << 20}) {
    ScriptStore store;
    ThreadCache<Script> cache;
    int computed = 0;
    const auto counted_sha = [&](Bytes text) {
      computed++;
      return script_sha(text);
    };
    const std::string text(bytes, ' ');
    const auto script = store.add(*make_script(text), false);
    for (int i = 0; i < 3; i++) CHECK(cache.find(store, text, counted_sha) == script);
    CHECK(computed == (bytes > ThreadCache<Script>::kNameBytesMax ? 3 : 1));
    CHECK(cache.find(store, text + ' ', counted_sha) == nullptr);
    store.flush();
    CHECK(cache.find(store, text, counted_sha) == nullptr);
  }
}

TEST_CASE("thread cache: a script that is in use outlives any number of others") {
  ScriptStore store;
  ThreadCache<Script> cache;
  const std::string sha = add_numbered(store, 0)->sha;
  for (size_t number = 1; number <= 2 * ScriptStore::kEvalMax; number++) {
    REQUIRE(cache.find(store, sha) != nullptr);
    add_numbered(store, number);
  }
  CHECK(store.evicted() > ScriptStore::kEvalMax);
}

}  // namespace cobnut
