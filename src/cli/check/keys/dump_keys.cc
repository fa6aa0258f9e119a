#include "cli/check/keys/dump_keys.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/numbers.h"
#include "cli/check/keys/trial_keyspace.h"
#include "rdb/skip.h"
#include "rdb/writer.h"

namespace cobnut::cli::check {
namespace {

const char* position_of(rdb::Reader& in) { return in.raw(0).data(); }

// The first items of a collection.
struct FirstItems {
  Bytes head;  // what precedes the count
  Bytes items;
  size_t count = 0, count_of_all = 0;
};

// Takes all items, or a half, a quarter and so on: the most that fit into kWholeValueBytesMax, but
// at least one. Returns nothing if the type has no items.
std::optional<FirstItems> first_items(rdb::Reader in, uint8_t type) {
  const char* const head = position_of(in);
  if (!rdb::skip_to_item_count(in, type) || in.failed()) return std::nullopt;
  FirstItems first{.head = {head, position_of(in)}, .count_of_all = in.count(1)};
  const char* const items = position_of(in);
  const size_t left = in.left();
  for (size_t count = 1; count <= first.count_of_all; count++) {
    rdb::skip_item(in, type);
    if (in.failed()) return std::nullopt;
    if (count > 1 && left - in.left() > kWholeValueBytesMax) break;
    const auto halvings = std::bit_width(first.count_of_all) - std::bit_width(count);
    if (count != first.count_of_all >> halvings) continue;
    first.count = count;
    first.items = {items, left - in.left()};
  }
  return first;
}

class DumpCensus {
 public:
  DumpCensus(rdb::FileInput& file, Census& census)
      : file_(file), census_(census), trial_(census.options) {}

  bool add(const rdb::FileKey& found, rdb::Reader& in) {
    constexpr double kEntryBytes = 8;  // about the header of an entry
    SampledKey key{.name = std::string(found.name), .db = found.db, .rdb_type = found.type};
    if (found.expiry_ms != -1) key.expiry_ms = found.expiry_ms;
    const std::optional<FirstItems> first = first_items(in, found.type);
    const bool is_huge = first && first->count < first->count_of_all;
    const std::optional<double> bytes =
        is_huge ? weigh_huge(*first, in, key) : weigh_whole(in, key);
    if (!bytes) return false;
    if (found.expiry_ms != -1 && found.expiry_ms <= now_ms_) return true;  // A start drops it.
    key.bytes = *bytes + static_cast<double>(key.name.size()) + kEntryBytes;
    census_.count({key.db, 1, found.expiry_ms != -1});
    census_.sample.add(std::move(key));
    return true;
  }

 private:
  std::optional<double> weigh_whole(rdb::Reader& in, SampledKey& key) {
    const char* const begin = position_of(in);
    const size_t left = in.left();
    const std::optional<TrialKeyspace::Weight> weight = trial_.weigh(in, key.rdb_type, false);
    if (!weight) return std::nullopt;
    key.compressed_share = weight->compressed_share;
    const Bytes value(begin, left - in.left());
    if (std::max(weight->bytes, value.size()) > kWholeValueBytesMax) return weight->bytes;
    if (is_in_file(begin)) {
      key.file_offset = static_cast<size_t>(begin - file_.all().data());
      key.file_bytes = value.size();
    } else {
      key.body = value;
    }
    return weight->bytes;
  }

  // The other items are taken for as large as the first ones, plus what they have more in the file.
  std::optional<double> weigh_huge(const FirstItems& first, rdb::Reader& in, SampledKey& key) {
    rdb::Writer part;
    part.raw(first.head);
    part.length(first.count);
    part.raw(first.items);
    rdb::Reader part_in(part.written());
    const std::optional<TrialKeyspace::Weight> weight = trial_.weigh(part_in, key.rdb_type, true);
    const size_t file_bytes = skip_items(in, key.rdb_type);
    if (!weight || in.failed()) return std::nullopt;
    key.compressed_share = weight->compressed_share;
    const double scale = ratio(first.count_of_all, first.count);
    const double surplus =
        static_cast<double>(file_bytes) - scale * static_cast<double>(first.items.size());
    return std::max(scale * static_cast<double>(weight->bytes) + surplus, 0.0);
  }

  // Returns their bytes in the file.
  size_t skip_items(rdb::Reader& in, uint8_t type) {
    rdb::skip_to_item_count(in, type);
    const size_t left = in.left();
    for (size_t count = in.count(1); count > 0 && !in.failed(); count--) {
      if (is_in_file(position_of(in))) file_.forget(position_of(in));
      rdb::skip_item(in, type);
    }
    return left - in.left();
  }

  // The reader of a hash with a template has a copy of it.
  bool is_in_file(const char* position) const {
    const Bytes all = file_.all();
    return !std::less()(position, all.data()) && std::less()(position, all.data() + all.size());
  }

  rdb::FileInput& file_;
  Census& census_;
  TrialKeyspace trial_;
  const int64_t now_ms_ = wall_clock_ms();
};

}  // namespace

Result<rdb::FileInfo> DumpKeys::take_census(const std::string& path, Census& census) {
  Result<std::unique_ptr<FileBytes>> opened = FileBytes::open(path);
  RETURN_IF_ERROR(opened);
  file_ = std::move(*opened);
  DumpCensus counter(*file_, census);
  Result<rdb::FileInfo> info = rdb::read_file(
      *file_, [&](const rdb::FileKey& key, rdb::Reader& in) { return counter.add(key, in); });
  RETURN_IF_ERROR(info);
  census.unsupported = info->unsupported;
  census.keys_seen = census.keys() + static_cast<int64_t>(census.unsupported.keys());
  census.has_all_sizes = false;
  return info;
}

Result<std::vector<FetchedValue>> DumpKeys::fetch(std::span<const SampledKey* const> keys) {
  std::vector<FetchedValue> values;
  for (const SampledKey* key : keys) {
    FetchedValue& value = values.emplace_back(FetchedValue{.expiry_ms = key->expiry_ms});
    if (key->file_bytes == 0 && key->body.empty()) {
      value.other_bytes = key->bytes;
      value.compressed_share = key->compressed_share;
      continue;
    }
    value.body = static_cast<char>(key->rdb_type) + key->body;
    value.body.resize(value.body.size() + key->file_bytes);
    if (!file_->copy(key->file_offset, &value.body[1], key->file_bytes))
      return Error{file_->problem()};
  }
  return values;
}

}  // namespace cobnut::cli::check
