#include "archive/reader/listing.h"

#include <algorithm>
#include <utility>

#include "archive/format/manifest_text.h"
#include "archive/format/times.h"
#include "archive/reader/choice.h"
#include "archive/shard_bucket.h"
#include "base/clock.h"
#include "base/format.h"
#include "base/text.h"

namespace cobnut::archive {
namespace {

struct ShardLister {
  void add_problem(const std::string& text) {
    listing.text += "problem  " + text + "\n";
    listing.has_problems = true;
  }

  // The oldest base and all later pieces are all that a history needs (L6). The pieces of an
  // expired ancestor count for the first history that uses them.
  void check_objects(const ListedHistory& history) {
    Result<Base> oldest = read_base(bucket, *history.bases.begin());
    Result<Base> newest = read_base(bucket, *history.bases.rbegin());
    if (!oldest.ok() || !newest.ok()) {
      add_problem(oldest.ok() ? newest.error() : oldest.error());
      return;
    }
    const PieceRun later{{{history.name, Series::Kind::kBase}, oldest->next_base_piece},
                         beyond(newest->next_base_piece, oldest->next_base_piece)};
    for (const auto& id :
         {pieces.first_missing(*oldest, history), pieces.all.first_missing(later)}) {
      if (id) add_problem(missing(id->name()).message);
    }
    for (const auto& [name, file] : oldest->files) {
      for (const PieceRun& run : file.runs) {
        const std::string& owner = run.first.series.history;
        if (catalog.find(owner) != nullptr) continue;
        pieces.bytes[history.name] += pieces.bytes[owner];
        pieces.bytes[owner] = 0;
      }
    }
  }

  void add_span(const ListedHistory& history) {
    if (covered_ms != 0 && history.oldest_ms() - 1 > covered_ms)
      listing.text +=
          "gap    " + utc_text(covered_ms) + "  " + utc_text(history.oldest_ms()) + "\n";
    const int64_t end_ms = catalog.end_ms_of(history);
    covered_ms = std::max(covered_ms, end_ms);
    listing.text += "span   " + utc_text(history.oldest_ms()) + "  " + utc_text(end_ms) + "  " +
                    size_text(pieces.bytes[history.name]) + "  history " + history.name +
                    "  server " + printable(history.server) + "  parent " +
                    (history.parent.empty() ? "none" : history.parent) + "\n";
    if (history.flushes.size() == History::kFlushesMax)
      listing.text += "note   earlier flushes are not listed\n";
    for (const Flush& flush : history.flushes) {
      if (history.base_before(flush) != nullptr)
        listing.text += flush_line(flush, history.point_before(flush));
    }
  }

  // A backlog makes a span begin before its history, so the names do not give the order.
  void add_all() {
    std::vector<const ListedHistory*> spans;
    for (const auto& [name, history] : catalog.histories) {
      // The pruner deletes the bases of an expired history first.
      const bool is_young = wall_clock_ms() - history.until_ms < history.keep_ms;
      if (history.bases.empty() && history.has_had_base() && is_young)
        add_problem(missing(history.newest_base.name()).message);
      if (history.bases.empty()) continue;
      if (!history.problem.empty()) add_problem(history.problem);
      if (!history.is_readable) continue;
      check_objects(history);
      spans.push_back(&history);
    }
    std::ranges::stable_sort(spans, {}, &ListedHistory::oldest_ms);
    for (const ListedHistory* history : spans) add_span(*history);
  }

  Bucket& bucket;
  const Catalog& catalog;
  ListedPieces& pieces;
  Listing& listing;
  int64_t covered_ms = 0;
};

Result<Listing> list_once(Bucket& bucket) {
  auto catalogs = read_catalogs(bucket);
  RETURN_IF_ERROR(catalogs);
  std::vector<ShardSlots> shards = shards_at(*catalogs, kNewestMs);
  if (catalogs->contains("")) shards.emplace(shards.begin());
  Listing listing;
  if (const Status whole = check_all_slots(*catalogs); !whole.ok())
    listing = {"problem  " + whole.error() + "\n", true};
  size_t index = 0;
  for (const ShardSlots& shard : shards) {
    const std::string &id = shard.id, &slots = shard.slots;
    if (!id.empty()) {
      listing.text += "shard " + (slots.empty() ? "-" : std::to_string(index)) + "  id " + id +
                      "  slots " + (slots.empty() ? "none" : slots) + "\n";
      if (!slots.empty()) index++;
    }
    ShardBucket its_bucket(bucket, id);
    Result<ListedPieces> pieces = ListedPieces::read(its_bucket);
    RETURN_IF_ERROR(pieces);
    ShardLister{its_bucket, catalogs->at(id), *pieces, listing}.add_all();
  }
  return listing;
}

}  // namespace

// An object may seem to be missing because a master has pruned it meanwhile. So a listing with
// problems is made once more.
Result<Listing> list_archive(Bucket& bucket) {
  Result<Listing> listing = list_once(bucket);
  return listing.ok() && listing->has_problems ? list_once(bucket) : listing;
}

std::string flush_line(const Flush& flush, const std::string& point) {
  return "flush  " + utc_text(flush.time_ms) + "  " +
         (flush.db ? "database " + std::to_string(*flush.db) : "all databases") + "  --until " +
         point + "\n";
}

std::string size_text(uint64_t bytes) {
  constexpr const char* kUnits[] = {"kB", "MB", "GB", "TB"};
  double size = static_cast<double>(bytes) / 1000;
  size_t unit = 0;
  for (; size >= 1000 && unit + 1 < std::size(kUnits); unit++) size /= 1000;
  return formatted("{:.1f} {}", size, kUnits[unit]);
}

}  // namespace cobnut::archive
