// Copies the indexed fields of a hash or a JSON document into a Document.
//
// Owner: any number of threads, since it never changes. It runs with the key's shard locked, so it
// only checks and copies. Cost: one lookup for each field of the schema, and one allocation.
#pragma once

#include <memory>
#include <utility>

#include "base/result.h"
#include "search/document/document.h"
#include "search/keys.h"

namespace cobnut::search {

struct Definition;
struct VectorQuery;

class Extractor {
 public:
  // Checks the paths and FILTER. The result does not refer to `definition`.
  static Result<Extractor> make(const Definition& definition);

  // REQUIRES: the definition covers the key's name.
  Document extract(const StoredKey& key) const;
  // The exact distance to the key's nearest vector. NaN: it has no valid one.
  double distance(const VectorQuery& query, const StoredKey& key) const;

 private:
  struct Plan;

  explicit Extractor(std::shared_ptr<const Plan> plan) : plan_(std::move(plan)) {}

  std::shared_ptr<const Plan> plan_;
};

}  // namespace cobnut::search
