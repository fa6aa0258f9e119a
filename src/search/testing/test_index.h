// An index over a real keyspace, for tests and fuzz targets. Writes reach the index only by
// publish(), so a test can change keys behind a snapshot.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/assert.h"
#include "memory/large.h"
#include "memory/pages.h"
#include "search/run/local_finder.h"
#include "search/schema/create.h"
#include "types/hash/hash.h"
#include "types/json/document.h"
#include "types/json/testing/test_json.h"

namespace cobnut::search {

class TestIndex final : public KeySource, public Finder {
 public:
  static constexpr int64_t kNow = 1'700'000'000'000;

  // Blanks separate the arguments, except between two ` marks.
  static std::vector<Bytes> argv_of(Bytes line) {
    std::vector<Bytes> args;
    while (!line.empty()) {
      const size_t quotes = line.starts_with('`') ? 1 : 0;
      line.remove_prefix(quotes);
      args.push_back(line.substr(0, line.find(quotes == 1 ? '`' : ' ')));
      line.remove_prefix(std::min(line.size(), args.back().size() + quotes + 1));
    }
    return args;
  }

  explicit TestIndex(const std::string& options)
      : definition(*parse_create(argv_of("index " + options))),
        extractor(*Extractor::make(definition)),
        index(std::make_shared<const Definition>(definition)) {}

  void remove(Bytes name) {
    const Key key(name);
    if (const Found found = keyspace.edit(0, key)) keyspace.remove(0, key, found, Event::kDel);
    names_[id_of(key)] = name;
    changed_.emplace_back(name);
  }

  // `content` is a JSON object, or the fields and values of a hash.
  void set(Bytes name, Bytes content) {
    remove(name);
    const Key key(name);
    if (content.starts_with('{')) {
      const std::string packed = json::packed(content);
      ASSERT(keyspace.put(0, key, keyspace.edit(0, key), json::value_of(packed, keyspace.heap()),
                          kNoExpiry, Event::kSet) == WriteResult::kOk);
      return;
    }
    const std::vector<Bytes> args = argv_of(content);
    HashEdit hash(keyspace, 0, key, keyspace.edit(0, key), {128, 64});
    for (size_t i = 0; i < args.size(); i += 2) hash.set(args[i], args[i + 1]);
    ASSERT(hash.committed(Event::kSet));
  }

  Document extract(Bytes name) {
    const Key key(name);
    const Found found = keyspace.peek(0, key);
    return found ? extractor.extract({key, *found.entry, kNow}) : Document{.id = id_of(key)};
  }

  void publish() {
    std::vector<Document> documents;
    documents.reserve(changed_.size());
    for (const std::string& name : changed_) documents.push_back(extract(name));
    changed_.clear();
    Budget budget;
    index.publish(index.build(documents, budget));
  }

  ResultRows find(const Selection& selection, Budget& budget) override {
    return find(selection, budget, nullptr);
  }
  ResultRows find(const Selection& selection, Budget& budget, const Slots* slots) {
    return LocalFinder({definition, extractor, index.snapshot(), *this, kNow, slots})
        .find(selection, budget);
  }

  void read(std::span<const KeyId> ids, Purpose purpose, const Visit& visit) override {
    for (size_t i = ids.size(); i-- > 0;) {
      const Key key(names_.at(ids[i]));
      (purpose != Purpose::kPeek ? uses : looks)++;
      if (const Found found = keyspace.peek(0, key))
        visit(i, {key, *found.entry, kNow}, !changed_.empty());
    }
  }

  const Definition definition;
  const Extractor extractor;
  Index index;
  PagePool pages;
  Keyspace keyspace{0, kSlots, 1, pages, large_allocator(AllocatorKind::kPooled), kNow};
  size_t uses = 0, looks = 0;

 private:
  std::map<KeyId, std::string> names_;
  std::vector<std::string> changed_;
};

}  // namespace cobnut::search
