#include "cli/check/keys/key_node.h"

#include <algorithm>
#include <utility>

namespace cobnut::cli::check {
namespace {

// NOPERM may also be about one key.
bool refuses_command(const Answer& answer) {
  const Refusal refusal = refusal_of(answer);
  return refusal == Refusal::kUnknown ||
         (refusal == Refusal::kForbidden && answer.text.find(" to run ") != std::string::npos);
}

std::string command_of(const Words& request) {
  const bool has_subcommand =
      request[0] == "MEMORY" || request[0] == "CLIENT" || request[0] == "XINFO";
  return has_subcommand ? request[0] + " " + request[1] : request[0];
}

}  // namespace

Result<Answer> KeyNode::select(int db) {
  if (db == db_) return Answer();
  Result<Answer> answer = node_.ask({"SELECT", std::to_string(db)});
  RETURN_IF_ERROR(answer);
  if (!answer->is_error()) db_ = db;
  if (refuses_command(*answer)) refused_.emplace("SELECT", *answer);
  return answer;
}

Status KeyNode::select_first_database() {
  RETURN_IF_ERROR(select(0));
  return Ok{};
}

Result<std::vector<Answer>> KeyNode::ask_all(int db, std::span<const Words> requests) {
  if (requests.empty()) return std::vector<Answer>();
  const std::string command = command_of(requests[0]);
  if (const auto found = refused_.find(command); found != refused_.end())
    return std::vector(requests.size(), found->second);
  Result<Answer> selected = select(db);
  RETURN_IF_ERROR(selected);
  if (selected->is_error()) return std::vector(requests.size(), *selected);
  Result<std::vector<Answer>> answers = node_.ask_all(requests);
  RETURN_IF_ERROR(answers);
  if (const auto error = std::ranges::find_if(*answers, refuses_command); error != answers->end())
    refused_.emplace(command, *error);
  return answers;
}

Result<Answer> KeyNode::ask(int db, const Words& request) {
  return only_answer(ask_all(db, {&request, 1}));
}

}  // namespace cobnut::cli::check
