#include "sentinel/session.h"

#include <initializer_list>

#include "base/text.h"
#include "resp/reply_text.h"
#include "sentinel/commands.h"

namespace cobnut::sentinel {
namespace {

constexpr ParserLimits kLimits{.bulk_bytes_max = Session::kRequestBytesMax,
                               .args_max = 2 * kSubscriptionsMax};
constexpr Bytes kRequestTooLong = "ERR Protocol error: the request is too long for sentinel-port";

std::string push_text(int resp, std::initializer_list<Bytes> words) {
  return reply_text(resp, [&](Reply& reply) {
    reply.push(words.size());
    for (const Bytes word : words) reply.bulk(word);
  });
}

// Most connections are idle subscribers, which keep no buffer.
void drop_front(std::string& buffer, size_t bytes) {
  buffer.erase(0, bytes);
  if (buffer.empty()) buffer.shrink_to_fit();
}

}  // namespace

Session::Session(Member& member, uint64_t id, bool has_tls)
    : member_(member),
      client_{
          .id = id, .has_tls = has_tls, .is_logged_in = !member.settings().user.needs_password()} {}

void Session::run(Arena& scratch) {
  size_t used = 0;
  while (wants_input() && used < input_.size()) {
    scratch.reset();
    const Bytes data = Bytes(input_).substr(used, kRequestBytesMax);
    const RequestParser::Outcome outcome = parser_.next(data, kLimits, scratch);
    if (outcome == RequestParser::Outcome::kError) return refuse(parser_.error());
    if (outcome == RequestParser::Outcome::kIncomplete) {
      if (data.size() == kRequestBytesMax) return refuse(kRequestTooLong);
      break;
    }
    used += parser_.consumed();
    if (parser_.argv().empty()) continue;
    has_run_ = true;
    output_ += reply_text(client_.resp, [&](Reply& reply) {
      Call call{member_, client_, reply, parser_.argv()};
      run_command(call);
    });
  }
  drop_front(input_, used);
}

void Session::refuse(Bytes error) {
  output_ += reply_text(client_.resp, [&](Reply& reply) { reply.error(error); });
  client_.is_closing = true;
}

void Session::end_handover(const Cluster::Answer& answer) {
  client_.awaits_handover = false;
  output_ += reply_text(
      client_.resp, [&](Reply& reply) { answer.is_error ? reply.error(answer.text) : reply.ok(); });
}

bool Session::deliver(const Event& event) {
  if (client_.is_closing) return true;
  const Bytes channel = event.channel;
  const Bytes text = client_.has_tls ? event.tls_text : event.plain_text;
  if (client_.channels.contains(channel))
    output_ += push_text(client_.resp, {"message", channel, text});
  for (const std::string& pattern : client_.patterns) {
    if (glob_match(pattern, channel))
      output_ += push_text(client_.resp, {"pmessage", pattern, channel, text});
  }
  return output_.size() <= kOutputBytesMax;
}

void Session::consume(size_t bytes) { drop_front(output_, bytes); }

}  // namespace cobnut::sentinel
