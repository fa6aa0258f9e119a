#include "cli/trial/trial_node.h"

#include <sys/wait.h>

#include <csignal>
#include <utility>

#include "base/numbers.h"
#include "cli/child_server.h"

namespace cobnut::cli {
namespace {

constexpr int kReplyMsMax = 20'000;

std::string text_of_answer(const Answer& answer) {
  const bool is_status = answer.kind == ParsedReply::Kind::kStatus;
  std::string text = (answer.is_error() ? "-" : is_status ? "+" : "") + answer.text;
  for (const Answer& element : answer.elements) text += text_of_answer(element) + "\r\n";
  return text;
}

}  // namespace

TrialNode::TrialNode(int64_t port, const std::filesystem::path& parent_directory,
                     std::string password)
    : port_(port), directory_(parent_directory / to_text(port)), password_(std::move(password)) {}

Status TrialNode::start(const std::vector<std::string>& flags) {
  std::error_code error;
  std::filesystem::create_directories(directory_, error);
  if (error)
    return Error{"cannot create the directory " + directory_.string() + ": " + error.message()};
  std::vector<std::string> all = {"--bind", kHost, "--port", to_text(port_), "--dir", directory_};
  if (!password_.empty()) all.insert(all.end(), {"--masterauth", password_});
  all.insert(all.end(), flags.begin(), flags.end());
  Result<pid_t> started = start_child_server(all, directory_ / kLogName);
  RETURN_IF_ERROR(started);
  pid_ = *started;
  return Ok{};
}

void TrialNode::signal(int number) const {
  if (runs()) kill(pid_, number);
}

std::optional<int> TrialNode::reap() {
  int status = 0;
  if (!runs() || waitpid(pid_, &status, WNOHANG) != pid_) return std::nullopt;
  pid_ = 0;
  return status;
}

// The command is sent even after a refused login, because the node may need none.
std::string TrialNode::ask(const Words& command) const {
  Link link;
  const ConnectOptions to{.host = kHost, .port = port_, .timeout_ms = kReplyMsMax};
  if (link.open(to) != Link::Opening::kDone) return "";
  const Answer login = link.log_in(Login("", password_)).value_or(Answer());
  const std::string refusal = login.is_error() ? text_of_answer(login) + "\r\n" : "";
  return refusal + text_of_answer(link.call(command).value_or(Answer()));
}

std::string TrialNode::end_of_log() const { return end_of_server_log(directory_ / kLogName); }

}  // namespace cobnut::cli
