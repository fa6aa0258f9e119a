#include "cli/link.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/text.h"

namespace cobnut::cli {
namespace {

Answer answer_of(const ParsedReply& reply) {
  Answer answer{reply.kind, std::string(reply.text), reply.integer};
  for (const ParsedReply& element : reply.elements) answer.elements.push_back(answer_of(element));
  return answer;
}

}  // namespace

const Answer& Answer::value_of(Bytes name) const {
  static const Answer kNull;
  for (size_t i = 0; i + 1 < elements.size(); i += 2) {
    if (elements[i].text == name) return elements[i + 1];
  }
  return kNull;
}

Result<Answer> only_answer(Result<std::vector<Answer>> answers) {
  RETURN_IF_ERROR(answers);
  return std::move(answers->front());
}

void Link::add(const Words& words) {
  BlockingLink::add(std::vector<Bytes>(words.begin(), words.end()));
}

std::optional<std::vector<Answer>> Link::read_answers(size_t count) {
  if (!flush()) return std::nullopt;
  std::vector<Answer> answers;
  while (answers.size() < count) {
    const std::optional<ParsedReply> reply = read_reply(limits);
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

Result<ServerUrl> url_of_flag(Bytes text, const std::string& flag) {
  Result<ServerUrl> url = ServerUrl::parse(text, flag);
  const char* const password = getenv("REDISCLI_AUTH");
  if (url.ok() && password != nullptr && url->password.empty()) url->password = password;
  return url;
}

Result<std::shared_ptr<const TlsContext>> tls_of(const ServerUrl& url, const CommandLine& line) {
  if (!url.has_tls) return std::shared_ptr<const TlsContext>();
  const Options& options = line.options;
  TlsSettings settings;
  settings.server = {"tls-", options.tls_cert_file, options.tls_key_file,
                     options.tls_key_file_pass};
  settings.client = settings.server;
  if (!options.tls_client_cert_file.empty()) {
    settings.client = {"tls-client-", options.tls_client_cert_file, options.tls_client_key_file,
                       options.tls_client_key_file_pass};
  }
  settings.ca_file = options.tls_ca_cert_file;
  settings.ca_directory = options.tls_ca_cert_dir;
  settings.only_connects = true;
  settings.server_name = line.tls_host_name.empty() ? url.address.host : line.tls_host_name;
  return TlsContext::make(settings);
}

Fields fields_of(Bytes text, char separator, char equals) {
  Fields fields;
  while (!text.empty()) {
    Bytes part = take_until(text, separator);
    if (part.ends_with('\r')) part.remove_suffix(1);
    if (const size_t at = part.find(equals); at != Bytes::npos)
      fields.emplace(part.substr(0, at), part.substr(at + 1));
  }
  return fields;
}

}  // namespace cobnut::cli
