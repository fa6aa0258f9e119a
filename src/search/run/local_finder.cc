// A search runs in rounds. Each ranks the matches that have not been read yet, and reads the best.
// There is a second round only if keys have changed or vanished.
#include "search/run/local_finder.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "search/explain/profiler.h"
#include "search/index/contents.h"
#include "search/match/matcher.h"
#include "search/run/prepared_query.h"
#include "search/run/ranking.h"
#include "search/run/row_loader.h"
#include "search/segment/encoding.h"

namespace cobnut::search {
namespace {

constexpr size_t kBatchKeys = 64;  // one call of KeySource::read() gets this many
constexpr size_t kStepsPerKey = 20;

// A match whose key is being read.
struct MatchRead {
  std::optional<ResultRow> row;     // none: the key has left the index
  std::optional<Document> changed;  // what has to be tested again
};

class Finding {
 public:
  Finding(const LocalFinder::Source& source, const Selection& selection, const PreparedQuery& query,
          Budget& budget)
      : source_(source),
        selection_(selection),
        query_(query),
        budget_(budget),
        loader_(source.definition, selection, query.distance_names, budget),
        matcher_(source.snapshot, query.root, match_options(), budget),
        distances_(query.distance_names.size()) {
    set_page();
    if (query.knn) found_.knn_k = query.knn->k;
    found_.distance_names = query.distance_names;
  }

  ResultRows run() {
    for (uint64_t spare = 0; budget_.ok() && !run_round(spare);)
      spare = std::min(8 * spare + kBatchKeys, kRowsMax);
    if (budget_.ok() && may_be_unsorted_) sort_rows(selection_, found_, budget_);
    return std::move(found_);
  }

  void stream(const LocalFinder::Consume& consume) {
    if (query_.knn || !wants_all_by_age()) return consume(run());
    constexpr size_t kBatchRowsMin = 8;  // so that the loads of cold values overlap
    const StageTimer timer(source_.profiler, stages::kIndex);
    std::vector<Ranked> batch;
    size_t batch_size = kBatchRowsMin;
    const auto hand_over = [&] {
      const size_t bytes_before = budget_.bytes();
      found_.total = batch.size();
      timer.count(batch.size());
      read_page(batch);
      const bool is_large = budget_.bytes() > bytes_before + kBatchRowBytes / 2;
      batch_size =
          std::clamp(is_large ? batch_size / 2 : batch_size * 2, kBatchRowsMin, kBatchRowsMax);
      batch.clear();
      serials_read_.clear();
      consume(std::exchange(found_, {}));
    };
    matcher_.for_each([&](const Match& match) {
      batch.push_back({match, 0, 0, nullptr});
      if (batch.size() == batch_size) hand_over();
    });
    hand_over();
  }

  ResultRows retest() {
    if (!selection_.in_keys || selection_.with_scores || query_.has_vectors || !wants_all_by_age())
      return run();
    std::vector<KeyId> ids;
    for (const std::string& name : *selection_.in_keys) {
      if (!budget_.step(kStepsPerKey)) break;
      const Key key(name);
      if (source_.slots == nullptr || (*source_.slots)[slot_of(key.position)])
        ids.push_back(id_of(key));
      if (ids.size() == kBatchKeys) retest_batch(std::exchange(ids, {}));
    }
    retest_batch(ids);
    return std::move(found_);
  }

 private:
  MatchOptions match_options() {
    MatchOptions options{.now_ms = source_.now_ms,
                         .slots = source_.slots,
                         .scorer = query_.scorer,
                         .tanh_factor = selection_.tanh_factor,
                         .scores_tags = source_.scores_tags};
    options.measure = [this](const VectorQuery& query, std::span<Neighbour> candidates) {
      measure(query, candidates);
    };
    if (source_.profiler != nullptr)
      options.profiles = &source_.profiler->profile.iterators[query_.knn ? 1 : 0];
    if (!selection_.in_keys) return options;
    options.keys.emplace();
    for (const std::string& key : *selection_.in_keys) {
      if (budget_.step(kStepsPerKey)) options.keys->push_back(id_of(Key(key)));
    }
    return options;
  }

  void set_page() {
    constexpr uint64_t kEndless = UINT64_MAX / 4;  // sums of it do not overflow
    limit_ = std::min(selection_.limit, kEndless);
    offset_ = limit_ == 0 ? 0 : std::min(selection_.offset, kEndless);
    if (!selection_.is_part || limit_ == 0) return;
    limit_ += std::exchange(offset_, 0);
    // Only the merge knows which of this node's neighbours are among the k nearest of all.
    const bool is_nearest_first = !is_sorted() || (loader_.sort_distance() == 0u && !descends());
    if (query_.knn && !is_nearest_first) limit_ = kEndless;
  }

  bool wants_all_by_age() const {
    return selection_.order == Selection::Order::kAge && selection_.offset == 0 &&
           selection_.limit == Selection::kAll;
  }
  bool is_sorted() const { return selection_.order == Selection::Order::kField; }
  bool descends() const { return is_sorted() && selection_.descending; }
  uint64_t rows_missing() const { return limit_ - found_.rows.size(); }

  // Ranks `spare` more matches than it needs. Returns whether the rows are complete.
  bool run_round(uint64_t spare) {
    const StageTimer timer(source_.profiler, stages::kIndex);
    Ranking ranking(offset_ + std::min(rows_missing() + spare, kRowsMax + 1),
                    {descends(), descends()}, budget_);
    rank(ranking);
    timer.count(ranking.arrivals());
    const uint64_t expected_total = found_.total = found_.rows.size() + ranking.arrivals();
    const std::span<const Ranked> best = ranking.finish();
    const std::span<const Ranked> page = best.subspan(std::min<uint64_t>(offset_, best.size()));
    read_page(page);
    const bool has_more =
        query_.knn ? found_.total < expected_total : best.size() < ranking.arrivals();
    if (!budget_.ok() || !has_more || (rows_missing() == 0 && !query_.knn)) return true;
    may_be_unsorted_ = true;
    std::sort(serials_read_.begin(), serials_read_.end(), stepping(budget_, std::less<>()));
    return false;
  }

  // REQUIRES: this round has not read its page.
  bool was_read(const Match& match) const {
    return !serials_read_.empty() &&
           std::binary_search(serials_read_.begin(), serials_read_.end(), match.serial());
  }

  // -- ranking

  void for_each_unread(const Matcher::Visit& visit) {
    if (query_.knn) {
      find_neighbours();
      for (size_t i = 0; i < neighbours_.size() && budget_.step(); i++) visit(neighbours_[i].match);
    } else if (serials_read_.empty()) {
      matcher_.for_each(visit);
    } else {
      matcher_.for_each([&](const Match& match) {
        if (!was_read(match)) visit(match);
      });
    }
  }

  void find_neighbours() {
    IteratorProfile* const profile =
        source_.profiler ? &source_.profiler->profile.iterators.front() : nullptr;
    const Stopwatch watch(profile ? &profile->time_us : nullptr);
    neighbours_ = matcher_.nearest(*query_.knn, query_.knn->k - found_.rows.size());
    if (profile == nullptr) return;
    profile->reads++;
    profile->matches += neighbours_.size();
  }

  void rank(Ranking& ranking) {
    if (limit_ > 0 && sorts_by_keys()) return rank_by_keys(ranking);
    for_each_unread([&](const Match& match) {
      ranking.add(limit_ == 0 ? RankKey() : rank_key(match, ranking.arrivals()), match);
    });
  }

  bool sorts_by_keys() const {
    const Field* const field = loader_.sort_field();
    if (field == nullptr || field->type == FieldType::kNumeric) return false;
    return !field->sortable || (field->type != FieldType::kText && field->type != FieldType::kTag);
  }

  RankKey rank_key(const Match& match, uint64_t arrival) const {
    if (!is_sorted())
      return {selection_.order == Selection::Order::kRank && !query_.knn ? -match.score : 0};
    if (loader_.sort_distance()) return {known_distance(*loader_.sort_distance(), match, arrival)};
    const Field& field = *loader_.sort_field();
    if (field.type == FieldType::kNumeric) return {match.number(field.number).value_or(NAN)};
    const std::optional<Bytes> text = match.sort_text(field.number);
    return text ? RankKey{0, *text} : RankKey::none();
  }

  void rank_by_keys(Ranking& ranking) {
    std::vector<Match> batch;
    for_each_unread([&](const Match& match) {
      batch.push_back(match);
      if (batch.size() < kBatchKeys) return;
      rank_batch_by_keys(batch, ranking);
      batch.clear();
    });
    rank_batch_by_keys(batch, ranking);
  }

  void rank_batch_by_keys(std::span<const Match> batch, Ranking& ranking) {
    const StageTimer timer(source_.profiler, stages::kSortKeys);
    timer.count(batch.size());
    std::vector<RowValue> values(batch.size());
    read_keys(batch, std::identity(), KeySource::Purpose::kPeek,
              [&](size_t i, const StoredKey& key, bool) {
                KeyContent content(key);
                values[i] = loader_.sort_value(content);
              });
    for (size_t i = 0; i < batch.size() && budget_.ok(); i++) {
      budget_.give_back(values[i].text.size());
      ranking.add(RankKey::of(values[i]), batch[i]);
    }
  }

  // -- distances, numbered as PreparedQuery::distance_names; NaN stands for none

  void measure(const VectorQuery& query, std::span<Neighbour> candidates) {
    const StageTimer timer(source_.profiler, stages::kDistances);
    timer.count(candidates.size());
    const size_t bytes_per_step = source_.definition.on == KeyType::kJson ? 4 : 64;
    read_keys(
        candidates, &Neighbour::match, KeySource::Purpose::kPeek,
        [&](size_t i, const StoredKey& key, bool) {
          if (!was_read(candidates[i].match) && budget_.step(query.vector.size() / bytes_per_step))
            candidates[i].distance = source_.extractor.distance(query, key);
        });
  }

  const VectorQuery* range_of(size_t distance) const {  // null: it is that of KNN
    if (!query_.knn) return query_.named_ranges[distance];
    return distance == 0 ? nullptr : query_.named_ranges[distance - 1];
  }

  double known_distance(size_t distance, const Match& match, uint64_t arrival) const {
    const VectorQuery* const range = range_of(distance);
    if (range == nullptr) return neighbours_[arrival].distance;
    return matcher_.distance(*range, match).value_or(NAN);
  }

  double new_distance(size_t distance, const Document& document) const {
    const VectorQuery* const range = range_of(distance);
    if (range == nullptr) return distance_of(source_.definition, *query_.knn, document);
    const double measured = distance_of(source_.definition, *range, document);
    return measured <= range->radius ? measured : NAN;
  }

  // -- reading

  // Visits the keys of the items, if they exist and have the index's type.
  template <typename Item, typename MatchOf, typename Visit>
  void read_keys(std::span<Item> items, MatchOf match_of, KeySource::Purpose purpose, Visit visit) {
    std::array<KeyId, kBatchKeys> ids;
    for (size_t first = 0; first < items.size() && budget_.ok(); first += kBatchKeys) {
      const size_t count = std::min(kBatchKeys, items.size() - first);
      for (size_t i = 0; i < count; i++) ids[i] = std::invoke(match_of, items[first + i]).id();
      const auto visit_typed = [&](size_t i, const StoredKey& key, bool may_differ) {
        if (budget_.ok() && has_type(key, source_.definition.on)) visit(first + i, key, may_differ);
      };
      source_.keys.read({ids.data(), count}, purpose, std::cref(visit_typed));
      budget_.step(count * kStepsPerKey);
    }
  }

  void read_page(std::span<const Ranked> page) {
    const uint64_t count = found_.rows.size() + std::min<uint64_t>(page.size(), rows_missing());
    if (count > kRowsMax) return budget_.fail(kTooManyRows);
    const StageTimer timer(source_.profiler, stages::kLoader);
    found_.rows.reserve(count);
    serials_read_.reserve(count);
    while (!page.empty() && rows_missing() > 0 && budget_.ok()) {
      const auto batch = page.first(std::min<uint64_t>({page.size(), rows_missing(), kBatchKeys}));
      page = page.subspan(batch.size());
      timer.count(batch.size());
      std::vector<MatchRead> readings(batch.size());
      read_keys(batch, &Ranked::match,
                loader_.needs_value() ? KeySource::Purpose::kUse : KeySource::Purpose::kName,
                [&](size_t i, const StoredKey& key, bool may_differ) {
                  read_row(batch[i], key, may_differ, readings[i]);
                });
      for (size_t i = 0; i < batch.size() && budget_.ok(); i++) {
        serials_read_.push_back(batch[i].match.serial());
        keep_or_drop(readings[i]);
      }
    }
  }

  void read_row(const Ranked& ranked, const StoredKey& key, bool may_differ, MatchRead& reading) {
    if (may_differ) {
      may_be_unsorted_ = true;
      Document document = source_.extractor.extract(key);
      if (document.kind != Document::Kind::kIndexed) return;
      budget_.step(document.bytes() / 16);
      // A vector may have been measured between a change and its reversal.
      if (document.hash != ranked.match.hash() || query_.has_vectors) {
        budget_.take(document.bytes());
        reading.changed = std::move(document);
      }
    }
    for (size_t i = 0; i < distances_.size(); i++)
      distances_[i] = reading.changed ? new_distance(i, *reading.changed)
                                      : known_distance(i, ranked.match, ranked.arrival);
    KeyContent content(key);
    reading.row = loader_.load(content, distances_);
    reading.row->score = ranked.match.score;
    if (query_.knn) reading.row->distance = distances_[0];
  }

  void retest_batch(std::span<const KeyId> ids) {
    std::vector<MatchRead> readings(ids.size());
    source_.keys.read(ids, KeySource::Purpose::kUse, [&](size_t i, const StoredKey& key, bool) {
      if (!budget_.ok() || !has_type(key, source_.definition.on)) return;
      Document document = source_.extractor.extract(key);
      budget_.step(document.bytes() / 16);
      if (document.kind != Document::Kind::kIndexed) return;
      KeyContent content(key);
      readings[i].row = loader_.load(content, {});
      if (query_.root.kind != QueryNode::Kind::kAll && budget_.take(document.bytes()))
        readings[i].changed = std::move(document);
    });
    found_.total += ids.size();
    for (size_t i = 0; i < ids.size() && budget_.ok(); i++) keep_or_drop(readings[i]);
  }

  void keep_or_drop(MatchRead& reading) {
    bool matches = reading.row.has_value();
    if (reading.changed) {
      matches = !std::isnan(reading.row->distance) && matcher_.test(*reading.changed);
      budget_.give_back(reading.changed->bytes() + (matches ? 0 : reading.row->bytes()));
    }
    if (matches)
      found_.rows.push_back(std::move(*reading.row));
    else
      found_.total--;
  }

  const LocalFinder::Source& source_;
  const Selection& selection_;
  const PreparedQuery& query_;
  Budget& budget_;
  const RowLoader loader_;
  std::vector<uint64_t> serials_read_;  // stands before the matcher, whose constructor measures
  Matcher matcher_;
  uint64_t offset_ = 0, limit_ = 0;

  std::vector<Neighbour> neighbours_;  // this round's KNN results, indexed by Ranked::arrival
  std::vector<double> distances_;      // distances of the row that is being read
  ResultRows found_;
  bool may_be_unsorted_ = false;
};

Result<PreparedQuery> prepare_for(const LocalFinder::Source& source, const Selection& selection,
                                  Budget& budget) {
  const StageTimer timer(source.profiler, stages::kParsing);
  Result<PreparedQuery> query = prepare_query(selection, source.definition, budget);
  if (source.profiler == nullptr || !query) return query;
  source.profiler->describe(*query, source.definition, budget);
  Profile& profile = source.profiler->profile;
  profile.dialect = selection.options.dialect;
  profile.documents = source.snapshot->documents;
  profile.segments = source.snapshot->parts.size();
  return query;
}

template <typename Use>
void with_finding(const LocalFinder::Source& source, const Selection& selection, Budget& budget,
                  const Use& use) {
  Result<PreparedQuery> query = prepare_for(source, selection, budget);
  if (!query) budget.fail(query.error());
  if (!budget.ok()) return;
  Finding finding = [&] {
    const StageTimer timer(source.profiler, stages::kLookup);
    return Finding(source, selection, *query, budget);
  }();
  if (budget.ok()) use(finding);
}

}  // namespace

ResultRows LocalFinder::find(const Selection& selection, Budget& budget) {
  ResultRows rows;
  with_finding(source_, selection, budget, [&](Finding& finding) { rows = finding.run(); });
  return rows;
}

void LocalFinder::stream(const Selection& selection, Budget& budget, const Consume& consume) {
  with_finding(source_, selection, budget, [&](Finding& finding) { finding.stream(consume); });
}

ResultRows LocalFinder::retest(const Selection& selection, Budget& budget) {
  ResultRows rows;
  with_finding(source_, selection, budget, [&](Finding& finding) { rows = finding.retest(); });
  return rows;
}

}  // namespace cobnut::search
