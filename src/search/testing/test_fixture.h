// For tests: an index with a schema in FT.CREATE's words, and documents for it.
#pragma once

#include <bit>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "search/index/index.h"
#include "search/query/parse.h"
#include "search/testing/test_schema.h"
#include "search/text/stemmer.h"

namespace cobnut::search {

struct IndexFixture : Index {
  explicit IndexFixture(Bytes schema)
      : IndexFixture(
            std::make_shared<const Definition>(defined_by("test SCHEMA " + std::string(schema)))) {}

  // The id's `check` is the key's number, spread over its 32 bits.
  static KeyId id(uint32_t key) { return {key * 0x9e3779b97f4a7c15, std::byteswap(key)}; }
  static uint32_t key(KeyId id) { return std::byteswap(id.check); }

  static Document removal(uint32_t key) { return {.id = id(key)}; }
  static Document document(uint32_t key, const FieldValues& values) {
    return {.id = id(key),
            .kind = Document::Kind::kIndexed,
            .hash = keyed_hash(values.packed()),
            .values = values};
  }
  static Document document(uint32_t key, std::initializer_list<Bytes> by_field) {
    FieldValues values;
    FieldNumber field = 0;
    for (const Bytes value : by_field) values.add(field++, value);
    return document(key, values);
  }

  void write(const std::vector<Document>& documents) {
    Budget budget;
    publish(build(documents, budget));
  }
  void settle() {
    for (Budget budget; maintain(budget);) continue;
  }
  Query parse(Bytes text, Bytes vector = {}) const {
    Result<Query> query = parse_query(text, *definition,
                                      {.dialect = 2,
                                       .parameters = {{"v", std::string(vector)}},
                                       .verbatim = !has_stemmer(definition->language)});
    ASSERT(query);
    return *query;
  }

  const std::shared_ptr<const Definition> definition;

 private:
  explicit IndexFixture(const std::shared_ptr<const Definition>& parsed)
      : Index(parsed), definition(parsed) {}
};

// Calls a function wherever the work could yield.
class InterruptedBudget final : public Budget {
 public:
  explicit InterruptedBudget(std::function<void(Budget&)> interrupt)
      : interrupt_(std::move(interrupt)) {}

 private:
  void checkpoint() override { interrupt_(*this); }

  std::function<void(Budget&)> interrupt_;
};

}  // namespace cobnut::search
