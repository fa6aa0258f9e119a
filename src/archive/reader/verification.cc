#include "archive/reader/verification.h"

#include <functional>
#include <memory>

#include "archive/format/manifest_text.h"
#include "archive/reader/listing.h"
#include "archive/shard_bucket.h"
#include "base/clock.h"

namespace cobnut::archive {
namespace {

class ShardVerifier {
 public:
  ShardVerifier(const std::string& shard, Verification& found, FILE* progress)
      : shard_(shard), found_(found), progress_(progress) {}

  void verify_announcement(Bucket& whole) {
    if (shard_.empty()) return;
    const std::string name = kShardsPrefix + shard_;
    verify(whole.get(name),
           [&](Bytes object) { return read_manifest(name, object, [](ManifestLine&) {}); });
  }

  void verify_history(Bucket& bucket, const ListedHistory& history) {
    for (const uint64_t number : history.versions) {
      const VersionId id{history.name, number};
      verify(bucket.get(id.name()), [&](Bytes object) { return decode_history(id, object); });
    }
    for (const BaseId& id : history.bases)
      verify(bucket.get(id.name()), [&](Bytes object) { return decode_base(id.name(), object); });
  }

  // Some services list the newest piece before it is complete. No manifest counts that one yet.
  void verify_pieces(const OpenBucket& open, const Catalog& catalog, const ListedPieces& listed) {
    std::vector<PieceRun> plan;
    for (auto [first, end] : listed.all.ranges()) {
      const ListedHistory* const history = catalog.find(first.series.history);
      if (history != nullptr && history->is_readable && first.series.kind == Series::Kind::kStream)
        end = std::min(end, history->stream_pieces + 1);
      plan.push_back({first, beyond(end, first.number)});
    }
    PieceReader reader(open, shard_, plan, listed);
    std::string buffer;
    for (const PieceRun& run : plan) {
      for (PieceId id = run.first; id.number < run.first.number + run.count; id.number++)
        verify(reader.get(id), [&](Bytes object) { return decode_piece(id, object, buffer); });
    }
  }

 private:
  template <typename Decode>
  void verify(Result<std::optional<std::string>> object, Decode decode) {
    constexpr int64_t kShowEveryMs = 2000;
    if (!object.ok()) return add_problem(object.error());
    if (!*object) return;
    found_.objects++;
    found_.bytes += (*object)->size();
    if (const auto decoded = decode(**object); !decoded.ok()) add_problem(decoded.error());
    if (monotonic_clock_ms() - shown_ms_ < kShowEveryMs) return;
    shown_ms_ = monotonic_clock_ms();
    fprintf(progress_, "read %s\n", size_text(found_.bytes).c_str());
  }

  void add_problem(const std::string& text) {
    found_.problems.push_back(shard_.empty() ? text : "in " + shard_prefix(shard_) + ": " + text);
  }

  const std::string& shard_;
  Verification& found_;
  FILE* const progress_;
  int64_t shown_ms_ = monotonic_clock_ms();
};

}  // namespace

Result<Verification> verify_archive(const OpenBucket& open, FILE* progress) {
  const std::unique_ptr<Bucket> whole = open();
  auto catalogs = read_catalogs(*whole);
  RETURN_IF_ERROR(catalogs);
  Verification found;
  for (const auto& [shard, catalog] : *catalogs) {
    ShardBucket bucket(*whole, shard);
    ShardVerifier verifier(shard, found, progress);
    verifier.verify_announcement(*whole);
    for (const auto& [name, history] : catalog.histories) verifier.verify_history(bucket, history);
    Result<ListedPieces> listed = ListedPieces::read(bucket);
    RETURN_IF_ERROR(listed);
    verifier.verify_pieces(open, catalog, *listed);
  }
  return found;
}

}  // namespace cobnut::archive
