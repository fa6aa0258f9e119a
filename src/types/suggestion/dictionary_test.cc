// Random changes and completions, against a map that is searched exhaustively.
#include "types/suggestion/dictionary.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "memory/large.h"
#include "types/suggestion/completion.h"

namespace cobnut::suggestion {
namespace {

struct Modelled {
  float score;
  std::string payload;
};
using Model = std::map<std::pair<std::string, std::string>, Modelled>;  // by key and text
using Ranked = std::vector<std::pair<float, std::string>>;

// Whether at most one edit makes `prefix` a prefix of `key`. Both are ASCII.
bool is_near(Bytes prefix, Bytes key) {
  const size_t same = std::ranges::mismatch(prefix, key).in1 - prefix.begin();
  prefix.remove_prefix(same);
  key.remove_prefix(same);
  if (prefix.empty() || key.starts_with(prefix.substr(1))) return true;
  return !key.empty() &&
         (key.substr(1).starts_with(prefix) || key.substr(1).starts_with(prefix.substr(1)));
}

Ranked all_matches(const Model& model, const std::string& prefix, bool is_fuzzy) {
  Ranked ranked;
  for (const auto& [name, each] : model) {
    const auto& [key, text] = name;
    const double rank = rank_of(each.score, key.size(), prefix.size());
    if (key.starts_with(prefix)) {
      ranked.emplace_back(key == prefix ? kExactRank : rank, text);
    } else if (is_fuzzy && is_near(prefix, key)) {
      ranked.emplace_back(rank > 0 ? rank / kTypoPenalty : rank * kTypoPenalty, text);
    }
  }
  std::ranges::stable_sort(ranked, std::greater(), &Ranked::value_type::first);
  return ranked;
}

class ModelRun {
 public:
  explicit ModelRun(uint64_t seed) : random_(seed), kind_of_scores_(seed % 4) {}

  std::string some_text(size_t length_max) {
    std::string text(random_() % (length_max + 1), ' ');
    for (char& letter : text) letter = "abcdAB"[random_() % 6];
    return text;
  }

  void add(Dictionary& dictionary) {
    const std::string text = some_text(14), payload = some_text(2);
    const float score = some_score(text);
    dictionary.set(text, score, payload);
    model[{key_of(text), text}] = {score, payload};
  }

  void erase(Dictionary& dictionary) {
    auto victim = model.lower_bound({key_of(some_text(6)), ""});
    if (victim == model.end()) victim = model.begin();
    const auto& [name, each] = *victim;
    const Suggestion* const found = dictionary.find(name.second);
    REQUIRE((found != nullptr && found->score == each.score && found->payload() == each.payload));
    REQUIRE(dictionary.erase(name.second));
    REQUIRE(!dictionary.erase(name.second));
    model.erase(victim);
  }

  void compare(const Dictionary& dictionary) {
    REQUIRE(dictionary.elements() == model.size());
    const auto near = model.lower_bound({key_of(some_text(6)), ""});
    const std::string prefix =
        (near == model.end() ? "" : near->first.second.substr(0, random_() % 11)) + some_text(1);
    const bool is_fuzzy = random_() % 2 == 0;
    CAPTURE(prefix);
    CAPTURE(is_fuzzy);
    Ranked wanted = all_matches(model, key_of(prefix), is_fuzzy), found;
    const Matches matches(dictionary, prefix, is_fuzzy);
    REQUIRE(matches.size() == wanted.size());
    const size_t count = size_t{1} << random_() % 10;
    wanted.resize(std::min(count, wanted.size()));
    for (const auto& [each, rank] : matches.best(count)) found.emplace_back(rank, each->text());
    REQUIRE(found == wanted);
  }

  Model model;

 private:
  float some_score(Bytes text) {
    const auto number = static_cast<float>(random_() % 1000);
    const float scores[] = {1, number - 100, -1 - number, static_cast<float>(text.size())};
    return scores[kind_of_scores_];
  }

  std::mt19937_64 random_;
  const size_t kind_of_scores_;
};

void grow_and_shrink(uint64_t seed) {
  constexpr size_t kSizeMax = 2000, kStepsPerComparison = 25;
  CAPTURE(seed);
  CollectionHeap heap(large_allocator(AllocatorKind::kPooled));
  ModelRun run(seed);
  auto* const grown = new Dictionary(heap);
  for (size_t step = 1; run.model.size() < kSizeMax; step++) {
    step % 5 == 0 ? run.erase(*grown) : run.add(*grown);
    if (step % kStepsPerComparison == 0) run.compare(*grown);
  }
  auto* const copy = static_cast<Dictionary*>(grown->copy(heap));
  CHECK(grown->root().height == 2);
  CHECK(copy->bytes() < grown->bytes());
  heap.discard(grown);
  size_t slices = 1;
  while (heap.free_step()) slices++;
  CHECK(slices > 1);
  CHECK(heap.used_bytes() == copy->bytes());

  for (size_t step = 1; !run.model.empty(); step++) {
    step % 5 == 0 ? run.add(*copy) : run.erase(*copy);
    if (step % kStepsPerComparison == 0) run.compare(*copy);
  }
  CHECK(copy->root().height == 0);
  heap.discard(copy);
  CHECK(heap.used_bytes() == 0);
}

TEST_CASE("suggestions: completions equal those of a model, while the tree grows and shrinks") {
  const char* const chosen = std::getenv("COBNUT_SEED");
  const uint64_t first = chosen != nullptr ? std::strtoull(chosen, nullptr, 10) : 0;
  for (uint64_t seed = first; seed < first + 4; seed++) grow_and_shrink(seed);
}

TEST_CASE("suggestions: a summary is exact for short prefixes and for equal scores") {
  const auto best_rank = [](float short_score, float long_score, size_t typed) {
    Summary summary = Summary::of({short_score, 0, 0, 0, 20});
    summary.add(Summary::of({long_score, 0, 0, 0, 100}));
    return summary.best_rank(typed);
  };
  CHECK(best_rank(4, 100, 1) == 10);
  CHECK(best_rank(1, 1, 17) == 0.5);
  CHECK(best_rank(-6, -6, 65) == -1);
  CHECK(best_rank(4, 100, 9) >= rank_of(100, 100, 9));
  CHECK(best_rank(4, 100, 9) < 12);
}

// A bound above the true rank would make a search open every subtree.
TEST_CASE("suggestions: a summary is exact for long prefixes, also if scores go with lengths") {
  std::mt19937 random(1);
  for (int round = 0; round < 2000; round++) {
    CAPTURE(round);
    std::vector<Suggestion> all;
    for (int i = 0; i < 30; i++) {
      const auto length =
          static_cast<uint16_t>(round % 4 == 0 ? 16 + i % 2 * 22 : 16 + random() % 60);
      const auto by_length = static_cast<float>(length);
      const float scores[] = {length == 16 ? 1.0F : 5.0F, by_length, -by_length,
                              static_cast<float>(random() % 1000) - 100};
      all.push_back({scores[round % 4], 0, 0, 0, length});
    }
    Summary summary = Summary::of(all[0]);
    for (const Suggestion& each : all) summary.add(Summary::of(each));
    for (size_t typed = 0; typed <= 20; typed++) {
      float best = rank_of(all[0].score, all[0].length, typed);
      for (const Suggestion& each : all)
        best = std::max(best, rank_of(each.score, each.length, typed));
      const bool must_be_exact = typed <= (round % 4 >= 2 ? 10 : 16);
      REQUIRE(
          (must_be_exact ? summary.best_rank(typed) == best : summary.best_rank(typed) >= best));
    }
  }
}

}  // namespace
}  // namespace cobnut::suggestion
