// The requests and answers of FT._NODE, and their encoding: the version of the format, then
// the members in their order. Integers are varints, and a length precedes each string and list.
// A recipe and a part are written only where they are needed.
// Any thread, no state. Time and memory are linear in the bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "search/aggregate/aggregate.h"
#include "search/aggregate/partial_result.h"
#include "search/explain/profile.h"
#include "search/index/stats.h"
#include "search/info.h"
#include "search/run/selection.h"
#include "server_state/cluster_view.h"

namespace cobnut::search_service {

// A node also replies this to a kind of request that it does not know.
constexpr char kMalformedMessage[] = "ERR a message of FT._NODE is malformed";

using EncodedEntry = std::pair<std::string, std::string>;  // a name, and its CatalogEntry

struct NodeRequest {
  enum class Kind : uint8_t {
    // -- about an index. A node with another digest does nothing
    kFind,
    kListTags,
    kReport,
    kRemoveDocuments,
    // -- about the catalog
    kCompare,
    kMerge,
    kMergeChange,  // a command has just made the entries, so SKIPINITIALSCAN holds
    // -- further queries
    kPeek,  // this and kRetest are kFind with another RowAccess
    kRetest,
    kAggregate,  // A change to the columns of partial frames needs a new kind.
    // -- others
    kNoteUses,       // counts `selection.in_keys` as used
    kAllowSynonyms,  // Only a node of 0.7.0 sends it. It needs an answer, but no action.
  };

  Kind kind = Kind::kFind;
  uint64_t timeout_ms = 0;  // 0: none
  uint64_t digest = 0;      // the digest of the sender's catalog
  std::string index = {};
  uint64_t field_count = 0;  // during FT.ALTER, the previous index may have enough fields

  search::Selection selection = {};        // kFind
  search::FieldNumber tag_field = 0;       // kListTags
  std::vector<uint64_t> hashes = {};       // kCompare: the hashes of the sender's entries
  std::vector<EncodedEntry> entries = {};  // both merges. In a query: see mirrors.h
  search::Recipe recipe = {};  // kAggregate. Its defaults are sent as `selection.options`

  bool is_query() const {
    return kind <= Kind::kListTags || (kind >= Kind::kPeek && kind <= Kind::kAggregate);
  }
  bool is_about_index() const { return kind < Kind::kCompare || is_query(); }
  bool writes() const {
    return kind == Kind::kRemoveDocuments || kind == Kind::kMerge || kind == Kind::kMergeChange;
  }
};

struct NodeAnswer {
  uint64_t digest = 0;
  std::vector<SlotRange> slots = {};      // the answer covers these slots
  std::vector<std::string> targets = {};  // the nodes to which MIGRATE takes keys of `slots`

  search::ResultRows rows = {};        // kFind
  std::vector<std::string> tags = {};  // kListTags. kCompare: the age of a FlushMark, in ms
  search::IndexStats stats = {};       // kReport, like `state`
  search::IndexState state = {};
  // The answer to a query uses these two as mirrors.h and move_check.h say.
  std::vector<uint64_t> hashes = {};       // kCompare: the hashes of the node's entries
  std::vector<EncodedEntry> entries = {};  // kCompare: those that the sender lacks
  // kAggregate. A target of MIGRATE gives none, since the source may count the same keys.
  std::optional<search::aggregation::PartialResult> part = {};
};

// The answer to FT._NODE READ with the argument PROFILE.
struct ProfiledAnswer {
  search::Profile profile = {};
  NodeAnswer answer =
      {};  // It comes last, since only the end of a message tells that it has no part.
};

std::string encode(const NodeRequest& request, search::Budget& budget);
std::string encode(const NodeAnswer& answer, search::Budget& budget);
std::string encode(const ProfiledAnswer& answer, search::Budget& budget);

// They take the memory of the result from the budget. Malformed bytes fail it.
NodeRequest decode_request(Bytes bytes, search::Budget& budget);
NodeAnswer decode_answer(Bytes bytes, search::Budget& budget);
ProfiledAnswer decode_profiled_answer(Bytes bytes, search::Budget& budget);

}  // namespace cobnut::search_service
