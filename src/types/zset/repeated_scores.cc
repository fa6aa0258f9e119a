#include "types/zset/repeated_scores.h"

#include <algorithm>

#include "types/listpack/edit.h"

namespace cobnut::zset {
namespace {

// The whole entries of a member and its score.
struct EncodedPair {
  Bytes member, score;
};

EncodedPair read_encoded_pair(const listpack::View& view, size_t* at) {
  const size_t member_at = *at, score_at = view.next(member_at);
  *at = view.next(score_at);
  return {view.entry(member_at, score_at), view.entry(score_at, *at)};
}

// Rewrites each pair for which `applies` holds, with the score that `new_score` returns.
Bytes replace_scores(Bytes pack, size_t bytes_max, std::string* converted, const auto& applies,
                     const auto& new_score) {
  const listpack::View view(pack);
  bool has_any = false;
  for (size_t at = view.first(); at != view.end() && !has_any;)
    has_any = applies(read_encoded_pair(view, &at));
  if (!has_any) return pack;

  converted->resize(bytes_max);
  char* to = converted->data() + listpack::kHeaderBytes;
  for (size_t at = view.first(); at != view.end();) {
    const EncodedPair pair = read_encoded_pair(view, &at);
    to = std::ranges::copy(pair.member, to).out;
    to = std::ranges::copy(applies(pair) ? new_score(pair) : pair.score, to).out;
  }
  converted->resize(listpack::finish(converted->data(), to, view.count()).size());
  return *converted;
}

}  // namespace

Bytes omit_repeated_scores(Bytes pack, std::string* converted) {
  const auto is_repeated = [](const EncodedPair& pair) {
    return pair.score.size() > kOmittedScore.size() && pair.score[0] == pair.member[0] &&
           pair.score == pair.member;
  };
  return replace_scores(pack, pack.size(), converted, is_repeated,
                        [](const EncodedPair&) { return kOmittedScore; });
}

Bytes restore_repeated_scores(Bytes pack, std::string* converted) {
  const auto lacks_score = [](const EncodedPair& pair) {
    return pair.score[0] == kOmittedScore[0];
  };
  return replace_scores(pack, 2 * pack.size(), converted, lacks_score,
                        [](const EncodedPair& pair) { return pair.member; });
}

}  // namespace cobnut::zset
