#include "search/match/clause.h"

#include <algorithm>
#include <string>
#include <unordered_map>

#include "base/hash.h"
#include "search/explain/profiler.h"
#include "search/text/stemmer.h"

namespace cobnut::search {
namespace {

constexpr size_t kCursorBytes = 160;  // what evaluation needs for a node, or a term of a pattern
constexpr size_t kStepsPerLookup = 15;
// In a longer list the dead are estimated. Counting them would cost as much as the query.
constexpr uint32_t kCountedPostingsMax = 256;

class Lookup {
 public:
  Lookup(const Contents& contents, const Scoring& scoring, IteratorProfile* profiles,
         Reservation& memory, Budget& budget)
      : contents_(contents),
        scoring_(scoring),
        next_profile_(profiles),
        memory_(memory),
        budget_(budget) {}

  void fill(Clause& clause) {
    const QueryNode& node = *clause.node;
    if (!budget_.step() || !memory_.take(sizeof(Clause) + kCursorBytes)) return;
    if (next_profile_ != nullptr) clause.profile = next_profile_++;
    clause.children.reserve(node.children.size());
    for (const QueryNode& child : node.children) {
      clause.children.push_back({&child});
      fill(clause.children.back());
    }
    const Stopwatch watch(clause.profile ? &clause.profile->lookup_us : nullptr);
    switch (node.kind) {
      case QueryNode::Kind::kTerm:
        return find_term(clause, TermSpace::words(), node.term);
      case QueryNode::Kind::kTag:
        return find_term(clause, TermSpace::tags(node.field), node.term);
      case QueryNode::Kind::kMissing:
        return find_term(clause, TermSpace::missing(node.field), {});
      case QueryNode::Kind::kTermPattern:
        return expand(clause, TermSpace::words());
      case QueryNode::Kind::kTagPattern:
        return expand(clause, TermSpace::tags(node.field));
      default:
        return;
    }
  }

 private:
  using TermNumbers = std::unordered_map<std::string, uint32_t, KeyedHash>;

  void find_term(Clause& clause, TermSpace space, Bytes text) {
    const std::string term = space.term(text);
    const uint64_t hash = keyed_hash(term);
    for (const LiveSegment& part : contents_.parts) part.segment->terms.prefetch_for(hash);
    for (uint32_t part = 0; part < contents_.parts.size(); part++) {
      const Bytes postings = contents_.parts[part].segment->terms.find(term, hash);
      if (!postings.empty()) add_list(clause, {postings, part, 0});
      if (has_variants(clause, part)) find_variant(clause, part);
      budget_.step(kStepsPerLookup);
    }
    weigh(clause, 1);
  }

  bool has_variants(const Clause& clause, uint32_t part) const {
    return contents_.parts[part].segment->terms.has_tag_variants() && clause.has_tags();
  }

  void find_variant(Clause& clause, uint32_t part) {
    const std::string term = TermSpace::tag_variants(clause.node->field).term(clause.node->term);
    const Bytes postings = contents_.parts[part].segment->terms.find(term, keyed_hash(term));
    if (!postings.empty()) add_list(clause, {postings, part, 0});
  }

  void expand(Clause& clause, TermSpace space) {
    TermNumbers numbers;
    for (uint32_t part = 0; part < contents_.parts.size(); part++) {
      if (!budget_.step(4 * kStepsPerLookup)) return;
      expand_in(clause, part, space, numbers);
      if (has_variants(clause, part))
        expand_in(clause, part, TermSpace::tag_variants(clause.node->field), numbers);
    }
    weigh(clause, numbers.size());
    if (clause.profile != nullptr) note_terms(numbers, *clause.profile);
  }

  void note_terms(const TermNumbers& numbers, IteratorProfile& profile) {
    profile.term_count = numbers.size();
    profile.terms.resize(std::min(numbers.size(), IteratorProfile::kTermsShownMax));
    for (const auto& [text, number] : numbers) {
      if (budget_.step() && number < profile.terms.size() &&
          budget_.take(sizeof(std::string) + text.size()))
        profile.terms[number] = text;
    }
  }

  void expand_in(Clause& clause, uint32_t part, TermSpace space, TermNumbers& numbers) {
    const TermPattern& pattern = clause.node->pattern;
    const std::string prefix = space.term(pattern.prefix());
    TermsReader terms(contents_.parts[part].segment->terms, prefix);
    for (; !terms.ended() && budget_.step(2); terms.next()) {
      const Bytes text = terms.term().substr(TermSpace::kBytes);
      if (text.empty() || (clause.has_words() && text[0] == kStemMark)) continue;
      if (!pattern.matches(text, budget_)) continue;
      const auto [entry, is_new] = numbers.try_emplace(std::string(text), numbers.size());
      if (is_new) memory_.take(text.size() + kCursorBytes);
      add_list(clause, {terms.postings(), part, entry->second});
      if (numbers.size() > Clause::kTermsMax) {
        budget_.fail("ERR a prefix or pattern matches more than 100000 terms");
      }
      budget_.step(kStepsPerLookup + text.size() / 32);
    }
  }

  void add_list(Clause& clause, const Clause::List& list) {
    if (memory_.take(2 * sizeof(list))) clause.lists.push_back(list);
  }

  void weigh(Clause& clause, size_t terms) {
    const bool needs_idf = clause.has_words() ? scoring_.needs_idf()
                                              : clause.has_tags() && scoring_.takes_tags_as_words();
    if (!needs_idf) return;
    clause.idfs.resize(terms);
    for (const Clause::List& list : clause.lists) {
      if (!budget_.step(2)) return;
      clause.idfs[list.term] +=
          count_live(contents_.parts[list.part], {list.postings, clause.has_words()});
    }
    for (double& count : clause.idfs) {
      count = scoring_.idf(count);
      budget_.step(2);
    }
  }

  double count_live(const LiveSegment& part, PostingsReader postings) {
    if (part.dead == 0 || postings.count() > kCountedPostingsMax) {
      return postings.count() * (1 - static_cast<double>(part.dead) / part.segment->size());
    }
    uint32_t live = 0;
    for (; !postings.ended() && budget_.step(2); postings.next()) {
      live += contents_.is_live(part.segment->records[postings.doc_id()]) ? 1 : 0;
    }
    return live;
  }

  const Contents& contents_;
  const Scoring& scoring_;
  IteratorProfile* next_profile_;
  Reservation& memory_;
  Budget& budget_;
};

}  // namespace

Clause look_up(const QueryNode& root, const Contents& contents, const Scoring& scoring,
               IteratorProfile* profiles, Reservation& memory, Budget& budget) {
  Clause clause{&root};
  Lookup(contents, scoring, profiles, memory, budget).fill(clause);
  return clause;
}

}  // namespace cobnut::search
