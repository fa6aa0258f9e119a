#include "main/into/link.h"

#include <utility>

namespace cobnut::into {
namespace {

// The payload of DUMP has no limit. CLUSTER SLOTS is the deepest reply.
constexpr ReplyLimits kAnswerLimits{
    .bulk_bytes_max = size_t{1} << 40, .elements_max = 1 << 24, .depth_max = 8};

Answer answer_of(const ParsedReply& reply) {
  Answer answer{reply.kind, std::string(reply.text), reply.integer};
  for (const ParsedReply& element : reply.elements) answer.elements.push_back(answer_of(element));
  return answer;
}

}  // namespace

std::string Answer::field(Bytes name) const {
  for (size_t i = 0; i + 1 < elements.size(); i += 2) {
    if (elements[i].text == name) return elements[i + 1].text;
  }
  return "";
}

void Link::add(const Words& words) {
  BlockingLink::add(std::vector<Bytes>(words.begin(), words.end()));
}

std::optional<std::vector<Answer>> Link::read_answers(size_t count) {
  if (!flush()) return std::nullopt;
  std::vector<Answer> answers;
  while (answers.size() < count) {
    const std::optional<ParsedReply> reply = read_reply(kAnswerLimits);
    if (!reply) return std::nullopt;
    answers.push_back(answer_of(*reply));
  }
  return answers;
}

std::optional<Answer> Link::call(const Words& words) {
  add(words);
  std::optional<std::vector<Answer>> answers = read_answers(1);
  return answers ? std::optional(std::move(answers->front())) : std::nullopt;
}

}  // namespace cobnut::into
