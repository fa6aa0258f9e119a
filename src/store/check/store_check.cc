#include "store/check/store_check.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/table_size.h"
#include "base/text.h"
#include "resp/request_encoder.h"
#include "store/store_program.h"
#include "store_protocol/column_types.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::store {
namespace {

// Adds a line of cobnut-store's report to `check`. SQL statements and index schemas are kept as
// they are, because cobnut-store has escaped them. Other lines are made printable.
void add_reported_line(Bytes line, StoreCheck& check) {
  using namespace report_tag;
  for (const Bytes tag :
       {kWarning, kSql, kPlace, kServer, kLimit, kDatabase, kTable, kReached, kCode, kTableSize,
        kMirrorMethod, kMirrorPass, kWritersFlaw, kWritersSql, kSchema}) {
    if (!line.starts_with(tag)) continue;
    line.remove_prefix(tag.size());
    return check.report[tag].push_back(
        tag == kSql || tag == kWritersSql || tag == kSchema ? std::string(line) : printable(line));
  }
  check.cause += (check.cause.empty() ? "" : "; ") + printable(line);
}

}  // namespace

std::span<const std::string> StoreCheck::all(Bytes tag) const {
  const auto found = report.find(tag);
  return found == report.end() ? std::span<const std::string>() : found->second;
}

StoreCheck check_store(const MapDefinition& map) {
  using enum StoreCheck::Outcome;
  if (!map.store.socket_path().empty()) {
    const Result<Descriptor> link = StoreProgram(map.store, map.name).connect();
    return link.ok() ? StoreCheck{kGood} : StoreCheck{kUnavailable, printable(link.error())};
  }
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return {kWrong, errno_error("cannot make a pipe").message};
  const Bytes key_prefix = map.store.strips_prefix ? Bytes() : prefix_of_map(map.name);
  const std::string settings =
      encode_request(setting_words(map.store, map.store_tuning.timeout_ms, key_prefix));
  ChildProcess child;
  const Result<Descriptor> input = start_with_settings(
      child, {map.store.kind, "--settings-from-stdin", "--report"}, settings, ends[1]);
  close(ends[1]);
  StoreCheck check{kGood};
  read_lines(ends[0], [&](const std::string& line) { add_reported_line(line, check); });
  if (!input.ok()) return {kWrong, input.error()};
  constexpr int kExitWaitMs = 10'000;  // The child has closed its stderr, so it is exiting already.
  const std::optional<int> status = child.wait(kExitWaitMs);
  if (!status) return {kWrong, "cannot learn how cobnut-store has ended"};
  if (*status == 0) return check;
  check.outcome = WIFEXITED(*status) && WEXITSTATUS(*status) == 2 ? kUnavailable : kWrong;
  if (check.cause.empty()) check.cause = describe_child_end(*status);
  return check;
}

}  // namespace cobnut::store
