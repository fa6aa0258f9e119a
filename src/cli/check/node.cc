#include "cli/check/node.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/text.h"
#include "base/version.h"
#include "cli/check/read_only_commands.h"

namespace cobnut::cli::check {
namespace {

// The server may be silent for so long. All of connect() must end in this time too.
constexpr int64_t kSilenceMsMax = 5000;
constexpr int64_t kPipelineMsMax = 60'000;  // It ends a reply that never does.
constexpr size_t kGreetingBytesMax = 1 << 20, kReplyBytesMax = 512 << 20;  // for one string
constexpr size_t kErrorBytesMax = 200;
constexpr int64_t kPipelineMax = 100;       // commands; it bounds how long other clients wait
constexpr int64_t kBytesPerCommand = 2000;  // For the rate, so many bytes count as one command.

int64_t bytes_of(const Answer& answer) {
  int64_t bytes = std::ssize(answer.text);
  for (const Answer& element : answer.elements) bytes += bytes_of(element);
  return bytes;
}

// The error itself may repeat the password, as "unknown command" does.
std::string cause_of_failed_login(const Answer& error) {
  if (error.text.find("without any password") != std::string::npos ||
      error.text.find("no password is set") != std::string::npos)
    return "it has no password, so give none in the URL or in REDISCLI_AUTH";
  if (refusal_of(error) == Refusal::kUnknown) return "it does not know AUTH";
  return "the user or the password is wrong, or the user is off";
}

// Such an error is about the server's state, and says nothing about the request.
bool is_out_of_service(const Answer& answer) {
  return answer.is_error("BUSY ") || answer.is_error("LOADING ") || answer.is_error("MASTERDOWN ");
}

}  // namespace

Refusal refusal_of(const Answer& answer) {
  if (!answer.is_error()) return Refusal::kNone;
  if (answer.is_error("NOPERM")) return Refusal::kForbidden;
  return to_lower(answer.text).starts_with("err unknown ") ? Refusal::kUnknown : Refusal::kOther;
}

Node::Node(ServerUrl url, std::shared_ptr<const TlsContext> tls, int64_t rate)
    : url_(std::move(url)), tls_(std::move(tls)), rate_(rate) {}

// A Sentinel often has no login, while the URL has that of its master.
Status Node::connect() {
  link_.deadline_ms = monotonic_clock_ms() + kSilenceMsMax;
  link_.limits.bulk_bytes_max = kGreetingBytesMax;
  RETURN_IF_ERROR(open());
  RETURN_IF_ERROR(greet());
  Result<std::string> login_problem = log_in();
  RETURN_IF_ERROR(login_problem);
  const Status has_info = read_info();
  if (!login_problem->empty() && !is_sentinel())
    return Error{"cannot log in to " + address().text() + ": " + *login_problem};
  RETURN_IF_ERROR(has_info);
  link_.limits.bulk_bytes_max = kReplyBytesMax;
  is_connected_ = true;
  return Ok{};
}

Status Node::open() {
  const ConnectOptions to{
      .host = address().host, .port = address().port, .timeout_ms = kSilenceMsMax, .tls = tls_};
  const Link::Opening opening = link_.open(to);
  if (opening == Link::Opening::kDone) return Ok{};
  const std::string failure = "cannot connect to " + address().text() + ": ";
  if (opening == Link::Opening::kRefused) return Error{failure + "connection refused"};
  if (!link_.tls_problem().empty()) return Error{failure + link_.tls_problem()};
  const std::string hint = tls_ != nullptr ? ". If this port has no TLS, use redis://" : "";
  if (link_.is_late()) return Error{failure + "it does not answer within 5 seconds" + hint};
  if (!addresses_of(address().host).ok()) return Error{failure + "the name is not known"};
  return Error{failure + "the connection has failed" + hint};
}

// PING goes first, so that a server of another kind never gets the password.
Status Node::greet() {
  const Words ping = {"PING"};
  Result<std::vector<Answer>> answers = exchange({&ping, 1});
  RETURN_IF_ERROR(answers);
  const Answer& answer = answers->front();
  if (answer.text == "PONG" || answer.is_error("NOAUTH") || answer.is_error("NOPERM") ||
      refusal_of(answer) == Refusal::kUnknown)
    return Ok{};
  const std::string verb = answer.is_error() ? " refuses clients: " : " is no Redis: it says ";
  return Error{address().text() + verb + printable(answer.text, kErrorBytesMax)};
}

// Returns why the server has refused the login, or an empty text.
Result<std::string> Node::log_in() {
  const Login login = url_.login();
  if (login.empty()) return std::string();
  Result<std::vector<Answer>> answers = exchange({&login.request(), 1});
  RETURN_IF_ERROR(answers);
  return answers->front().is_error() ? cause_of_failed_login(answers->front()) : "";
}

Status Node::read_info() {
  const Words request = {"INFO"};
  Result<std::vector<Answer>> answers = exchange({&request, 1});
  RETURN_IF_ERROR(answers);
  const Answer& answer = answers->front();
  if (answer.is_error("NOAUTH"))
    return Error{address().text() + " needs a password: give it in the URL or in REDISCLI_AUTH"};
  if (answer.is_error()) return Ok{};
  info_ = fields_of(answer.text, '\n', ':');
  if (!info_.contains("redis_version"))
    return Error{address().text() + " is no Redis: its INFO has no redis_version"};
  if (info("loading") == "1") return Error{address().text() + " is still loading its data"};
  return Ok{};
}

Result<Answer> Node::ask(const Words& request) { return only_answer(ask_all({&request, 1})); }

Result<std::vector<Answer>> Node::ask_all(std::span<const Words> requests) {
  ASSERT(std::ranges::all_of(requests, is_read_only));
  std::vector<Answer> answers;
  while (answers.size() < requests.size()) {
    const std::span<const Words> left = requests.subspan(answers.size());
    const int64_t count = std::min({std::ssize(left), kPipelineMax, rate_});
    link_.deadline_ms = monotonic_clock_ms() + kPipelineMsMax;
    Result<std::vector<Answer>> read = exchange(left.first(static_cast<size_t>(count)));
    RETURN_IF_ERROR(read);
    if (const auto error = std::ranges::find_if(*read, is_out_of_service); error != read->end()) {
      return Error{address().text() +
                   " has stopped serving clients: " + printable(error->text, kErrorBytesMax)};
    }
    int64_t bytes = 0;
    for (Answer& answer : *read) bytes += bytes_of(answers.emplace_back(std::move(answer)));
    keep_rate(count + bytes / kBytesPerCommand);
  }
  return answers;
}

Result<std::vector<Answer>> Node::exchange(std::span<const Words> requests) {
  const int64_t began_ms = monotonic_clock_ms();
  for (const Words& request : requests) link_.add(request);
  std::optional<std::vector<Answer>> answers = link_.read_answers(requests.size());
  if (!answers) return lost(monotonic_clock_ms() - began_ms);
  const auto is_forbidden = [](const Answer& answer) { return answer.is_error("NOPERM"); };
  was_forbidden_ |= requests[0][0] != "PING" && std::ranges::any_of(*answers, is_forbidden);
  return std::move(*answers);
}

std::string Node::info(const std::string& name) const {
  const auto found = info_.find(name);
  return found == info_.end() ? "" : found->second;
}

bool Node::is_sentinel() const {
  return info("redis_mode") == "sentinel" || info("server_mode") == "sentinel";
}

bool Node::is_before(Bytes redis_version) const {
  const std::optional<int> own = version_number(info("redis_version"));
  return own && own < version_number(redis_version);
}

std::string Node::product() const {
  if (info_.empty()) return "The server";
  if (info_.contains("cobnut_version")) return "Cobnut " + info("cobnut_version");
  return is_valkey() ? "Valkey " + info("valkey_version") : "Redis " + info("redis_version");
}

Error Node::lost(int64_t waited_ms) const {
  const std::string name = address().text();
  if (link_.is_late() || waited_ms >= kSilenceMsMax)
    return Error{name + " does not answer in time: it hangs, or is no Redis"};
  if (is_connected_) return Error{"the connection to " + name + " was lost"};
  if (tls_ != nullptr) {
    return Error{name + " has closed the connection, is no Redis, or wants another client " +
                 "certificate (--tls-cert-file). " + link_.tls_problem()};
  }
  return Error{name + " is no Redis, or has closed the connection. If it has TLS, use rediss://"};
}

void Node::keep_rate(int64_t units) {
  constexpr int64_t kCreditUs = 50'000;  // The time of the requests themselves counts too.
  const int64_t now_us = monotonic_clock_us();
  next_us_ = std::max(next_us_, now_us - kCreditUs) + units * 1'000'000 / rate_;
  std::this_thread::sleep_for(std::chrono::microseconds(next_us_ - now_us));
}

}  // namespace cobnut::cli::check
