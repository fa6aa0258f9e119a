#include "main/check/node.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/text.h"
#include "main/check/read_only_commands.h"

namespace cobnut::check {
namespace {

constexpr int64_t kReplyTimeoutMs = 5000;
constexpr int64_t kPipelineMax = 100;       // commands; it bounds how long other clients wait
constexpr int64_t kBytesPerCommand = 2000;  // For the rate, so many bytes count as one command.

int64_t bytes_of(const Answer& answer) {
  int64_t bytes = std::ssize(answer.text);
  for (const Answer& element : answer.elements) bytes += bytes_of(element);
  return bytes;
}

}  // namespace

Refusal refusal_of(const Answer& answer) {
  if (!answer.is_error()) return Refusal::kNone;
  if (answer.is_error("NOPERM")) return Refusal::kForbidden;
  return to_lower(answer.text).starts_with("err unknown ") ? Refusal::kUnknown : Refusal::kOther;
}

Node::Node(into::TargetUrl url, std::shared_ptr<const TlsContext> tls, int64_t rate)
    : url_(std::move(url)), tls_(std::move(tls)), rate_(rate) {}

Status Node::connect() {
  const ConnectOptions to{
      .host = address().host, .port = address().port, .timeout_ms = kReplyTimeoutMs, .tls = tls_};
  if (link_.open(to) != into::Link::Opening::kDone)
    return Error{"cannot connect to " + address().text() + " " + link_.tls_problem()};
  RETURN_IF_ERROR(log_in());
  Result<Answer> info = ask({"INFO"});
  RETURN_IF_ERROR(info);
  if (!info->is_error()) info_ = into::fields_of(info->text, '\n', ':');
  return Ok{};
}

Status Node::log_in() {
  if (url_.user.empty() && url_.password.empty()) return Ok{};
  const std::optional<Answer> login = link_.call(
      url_.user.empty() ? Words{"AUTH", url_.password} : Words{"AUTH", url_.user, url_.password});
  if (!login) return lost();
  if (login->is_error()) return Error{"cannot log in to " + address().text()};
  return Ok{};
}

Result<Answer> Node::ask(const Words& request) {
  Result<std::vector<Answer>> answers = ask_all({&request, 1});
  RETURN_IF_ERROR(answers);
  return std::move(answers->front());
}

Result<std::vector<Answer>> Node::ask_all(std::span<const Words> requests) {
  std::vector<Answer> answers;
  while (answers.size() < requests.size()) {
    const std::span<const Words> left = requests.subspan(answers.size());
    const int64_t count = std::min({std::ssize(left), kPipelineMax, rate_});
    for (const Words& request : left.first(static_cast<size_t>(count))) {
      ASSERT(is_read_only(request));
      link_.add(request);
    }
    std::optional<std::vector<Answer>> read = link_.read_answers(static_cast<size_t>(count));
    if (!read) return lost();
    int64_t bytes = 0;
    for (Answer& answer : *read) bytes += bytes_of(answers.emplace_back(std::move(answer)));
    keep_rate(count + bytes / kBytesPerCommand);
  }
  return answers;
}

std::string Node::info(const std::string& name) const {
  const auto found = info_.find(name);
  return found == info_.end() ? "" : found->second;
}

Error Node::lost() const { return Error{address().text() + " does not answer"}; }

void Node::keep_rate(int64_t units) {
  constexpr int64_t kCreditUs = 50'000;  // The time of the requests themselves counts too.
  const int64_t now_us = monotonic_clock_us();
  next_us_ = std::max(next_us_, now_us - kCreditUs) + units * 1'000'000 / rate_;
  std::this_thread::sleep_for(std::chrono::microseconds(next_us_ - now_us));
}

}  // namespace cobnut::check
