#include "store/attempts/attempt_record.h"

#include <algorithm>
#include <iterator>
#include <span>

#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::store {
namespace {

constexpr Bytes kAttemptsFormat = "1", kEmptyWord = "-";
constexpr size_t kHeadWords = 6, kWordsOfSession = 4;

std::optional<AttemptRecord::Session> parse_session(std::span<const Bytes> words) {
  AttemptRecord::Session session{.stored_id = std::string(words[0])};
  if (words[1].empty()) return session;
  Attempt& open = session.open.emplace(Attempt{std::string(words[1]), words[2] == "1"});
  for (const Bytes word : split_parts<Bytes>(words[3], ',')) {
    const std::optional<uint64_t> order = parse_uint(word);
    if (!order) return std::nullopt;
    open.orders.push_back(*order);
  }
  return std::ranges::is_sorted(open.orders) ? std::optional(session) : std::nullopt;
}

}  // namespace

std::string attempt_id(Bytes term, uint64_t counter) {
  return std::string(term) + "-" + std::to_string(counter);
}

uint64_t counter_of_attempt(Bytes id) {
  const size_t hyphen = id.find('-');
  if (hyphen == Bytes::npos || id.find(' ') != Bytes::npos) return 0;
  return parse_uint(id.substr(hyphen + 1)).value_or(0);
}

std::string AttemptRecord::text() const {
  std::string all(kAttemptsFormat);
  const auto add = [&](Bytes word) {
    all += ' ';
    std::ranges::replace_copy(word.empty() ? kEmptyWord : word, std::back_inserter(all), ' ', '\t');
  };
  add(history);
  add(std::to_string(lineage));
  add(is_last_on_backups ? "1" : "0");
  add(std::to_string(doubt_until));
  add(rows_name);
  const Attempt none;
  for (const Session& session : sessions) {
    const Attempt& open = session.open ? *session.open : none;
    add(session.stored_id);
    add(open.id);
    add(open.uses_table ? "1" : "0");
    add(join(open.orders, ",", [](uint64_t order) { return std::to_string(order); }));
  }
  return all;
}

std::optional<AttemptRecord> AttemptRecord::parse(Bytes text) {
  std::vector<Bytes> words = split_parts<Bytes>(text, ' ');
  if (words.size() != kHeadWords + kWriterSessions * kWordsOfSession || words[0] != kAttemptsFormat)
    return std::nullopt;
  std::ranges::replace(words, kEmptyWord, Bytes());
  const std::optional<uint64_t> lineage = parse_uint(words[2]), doubt_until = parse_uint(words[4]);
  if (!lineage || !doubt_until) return std::nullopt;
  AttemptRecord record{std::string(words[1]), *lineage, words[3] == "1", *doubt_until,
                       std::string(words[5])};
  std::ranges::replace(record.rows_name, '\t', ' ');
  for (size_t i = 0; i < kWriterSessions; i++) {
    std::optional<Session> session =
        parse_session(std::span(words).subspan(kHeadWords + i * kWordsOfSession));
    if (!session) return std::nullopt;
    record.sessions[i] = std::move(*session);
  }
  return record;
}

}  // namespace cobnut::store
