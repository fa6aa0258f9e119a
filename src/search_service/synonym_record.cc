#include "search_service/synonym_record.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <span>
#include <utility>

#include "base/arena.h"
#include "base/numbers.h"
#include "resp/parser.h"
#include "resp/request_encoder.h"

namespace cobnut::search_service {

void SynonymRecord::add(std::vector<search::Synonym> more) {
  std::ranges::sort(more);
  const auto added = synonyms.insert(synonyms.end(), std::move_iterator(more.begin()),
                                     std::move_iterator(more.end()));
  std::inplace_merge(synonyms.begin(), added, synonyms.end());
  synonyms.erase(std::unique(synonyms.begin(), synonyms.end()), synonyms.end());
}

std::string SynonymRecord::encode() const {
  const std::string number = std::to_string(origin);
  std::vector<Bytes> all{number};
  for (const auto& [group, term] : synonyms) all.insert(all.end(), {group, term});
  return encode_request(all);
}

std::optional<SynonymRecord> SynonymRecord::decode(Bytes text) {
  RequestParser parser;
  Arena arena;
  if (text.empty() || parser.next(text, {}, arena) != RequestParser::Outcome::kRequest)
    return std::nullopt;
  const std::span<const Bytes> argv = parser.argv();
  const std::optional<uint64_t> origin = argv.size() % 2 == 1 ? parse_uint(argv[0]) : std::nullopt;
  if (!origin || argv.size() / 2 > search::Synonyms::kTermsMax) return std::nullopt;
  SynonymRecord record{*origin};
  record.synonyms.reserve(argv.size() / 2);
  for (size_t i = 1; i < argv.size(); i += 2)
    record.synonyms.push_back({std::string(argv[i]), std::string(argv[i + 1])});
  if (std::ranges::adjacent_find(record.synonyms, std::greater_equal()) != record.synonyms.end())
    return std::nullopt;
  return record;
}

std::optional<std::string> united_synonyms(Bytes one, Bytes other) {
  std::optional<SynonymRecord> all = SynonymRecord::decode(one);
  std::optional<SynonymRecord> more = SynonymRecord::decode(other);
  if (!all || !more || all->origin != more->origin) return std::nullopt;
  all->add(std::move(more->synonyms));
  if (all->synonyms.size() > search::Synonyms::kTermsMax) return std::nullopt;
  return all->encode();
}

}  // namespace cobnut::search_service
