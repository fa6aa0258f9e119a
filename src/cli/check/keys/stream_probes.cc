#include "cli/check/keys/stream_probes.h"

#include <optional>
#include <string>

#include "base/numbers.h"
#include "types/stream/stream_id.h"

namespace cobnut::cli::check {
namespace {

constexpr uint64_t kProbes = 128;
constexpr int64_t kEntriesPerProbe = 8;

Result<std::optional<StreamId>> ask_for_id(KeyNode& master, int db, const Words& request) {
  Result<Answer> range = master.ask(db, request);
  RETURN_IF_ERROR(range);
  if (range->elements.empty() || range->elements[0].elements.empty())
    return std::optional<StreamId>();
  return parse_stream_id(range->elements[0].elements[0].text, 0);
}

StreamId id_of_probe(StreamId first, StreamId last, uint64_t probe) {
  const auto between = [&](uint64_t from, uint64_t to) {
    const uint64_t span = to - from;
    return from + span / kProbes * probe + span % kProbes * probe / kProbes;
  };
  if (first.ms == last.ms) return {first.ms, between(first.seq, last.seq)};
  return {between(first.ms, last.ms), 0};
}

}  // namespace

Result<double> probe_entry_bytes(KeyNode& master, const SampledKey& stream, double bytes_max) {
  const auto end_of = [&](const char* command, const char* from, const char* to) {
    return ask_for_id(master, stream.db, {command, stream.name, from, to, "COUNT", "1"});
  };
  Result<std::optional<StreamId>> first = end_of("XRANGE", "-", "+");
  RETURN_IF_ERROR(first);
  Result<std::optional<StreamId>> last = end_of("XREVRANGE", "+", "-");
  RETURN_IF_ERROR(last);
  if (!*first || !*last || **last < **first) return 0.0;
  double bytes = 0, entries = 0;
  for (uint64_t probe = 0; probe < kProbes && bytes < bytes_max; probe++) {
    const std::string from(StreamIdText().of(id_of_probe(**first, **last, probe)));
    Result<Answer> range = master.ask(
        stream.db, {"XRANGE", stream.name, from, "+", "COUNT", to_text(kEntriesPerProbe)});
    RETURN_IF_ERROR(range);
    for (const Answer& entry : range->elements) {
      if (entry.elements.size() != 2) continue;
      entries++;
      for (const Answer& text : entry.elements[1].elements)
        bytes += static_cast<double>(text.text.size());
    }
  }
  return entries > 0 ? bytes / entries : 0;
}

}  // namespace cobnut::cli::check
