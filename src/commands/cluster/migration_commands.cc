#include "commands/cluster/migration_commands.h"

#include <utility>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "clients/session.h"
#include "command_api/arguments.h"
#include "server_state/cluster.h"
#include "server_state/cluster_errors.h"
#include "server_state/server.h"
#include "server_state/slot_migrations.h"

namespace cobnut {
namespace {

SlotMigrations& slot_migrator_of(const Context& cx) {
  return *cx.server.cluster.cluster->slot_migrator();
}

// valkey-cli sends the zero that ends a C string along with the keyword.
bool is_keyword(Bytes arg, Bytes keyword) {
  return equal_ignore_case(arg.substr(0, arg.find('\0')), keyword);
}

// Reads pairs of numbers from argument `*at` on, up to an argument that is no number.
Status read_ranges(Args args, size_t* at, std::vector<SlotRange>* ranges) {
  for (; *at < args.size() && parse_int(args[*at]); *at += 2) {
    if (*at + 1 == args.size()) return Error{"No end slot for final slot range"};
    const int64_t first = parse_int(args[*at]).value_or(-1);
    const int64_t last = parse_int(args[*at + 1]).value_or(-1);
    if (first < 0 || first >= kSlots || last < 0 || last >= kSlots)
      return Error{"Invalid or out of range slot"};
    if (first > last) {
      return Error{
          formatted("Start slot number {} is greater than end slot number {}.", first, last)};
    }
    ranges->push_back({static_cast<uint16_t>(first), static_cast<uint16_t>(last)});
  }
  return ranges->empty() ? Error{"No slot ranges specified"} : Status(Ok{});
}

Status read_import(Args args, ImportRequest* request) {
  for (size_t at = 3; at < args.size();) {
    const Bytes field = args[at++];
    std::string* const text = equal_ignore_case(field, "source") ? &request->source
                              : equal_ignore_case(field, "name") ? &request->name
                                                                 : nullptr;
    if (text != nullptr && text->empty() && at < args.size()) {
      *text = args[at++];
    } else if (!equal_ignore_case(field, "slotsrange") || !request->ranges.empty()) {
      return Error{"syntax error"};
    } else if (Status read = read_ranges(args, &at, &request->ranges); !read.ok()) {
      return read;
    }
  }
  const bool has_all =
      !request->source.empty() && !request->name.empty() && !request->ranges.empty();
  return has_all ? Status(Ok{}) : Error{"syntax error"};
}

}  // namespace

void cmd_cluster_migrateslots(Context& cx, Args args) {
  std::vector<ExportRequest> requests;
  for (size_t at = 2; at < args.size(); at += 2) {
    if (!is_keyword(args[at++], "slotsrange")) return cx.reply.error(err::kSyntax);
    ExportRequest& request = requests.emplace_back();
    if (const Status read = read_ranges(args, &at, &request.ranges); !read.ok())
      return cx.reply.error("ERR " + read.error());
    if (at + 1 >= args.size() || !is_keyword(args[at], "node")) return cx.reply.error(err::kSyntax);
    request.target = args[at + 1];
  }
  const Status started = slot_migrator_of(cx).start(requests);
  started.ok() ? cx.reply.ok() : cx.reply.error("ERR " + started.error());
}

void cmd_cluster_cancelslotmigrations(Context& cx, Args) {
  slot_migrator_of(cx).cancel() ? cx.reply.ok() : cx.reply.error(err::kNoMigrations);
}

void cmd_cluster_getslotmigrations(Context& cx, Args) {
  const std::vector<MigrationStats> migrations = slot_migrator_of(cx).migrations();
  cx.reply.array(migrations.size());
  for (const MigrationStats& migration : migrations) {
    cx.reply.map(11);
    reply_pair(cx.reply, "name", migration.name);
    reply_pair(cx.reply, "operation", migration.is_import ? "IMPORT" : "EXPORT");
    reply_pair(cx.reply, "slot_ranges", migration.slots);
    reply_pair(cx.reply, "target_node", migration.target);
    reply_pair(cx.reply, "source_node", migration.source);
    reply_pair(cx.reply, "create_time", migration.created_s);
    reply_pair(cx.reply, "last_update_time", migration.updated_s);
    reply_pair(cx.reply, "last_ack_time", migration.acknowledged_s);
    reply_pair(cx.reply, "state", migration.state);
    reply_pair(cx.reply, "message", migration.message);
    reply_pair(cx.reply, "cow_size", 0);  // nothing forks
  }
}

// The connection goes to the slot migrator when the replies to earlier requests have
// left. The slot migrator replies, and reads all later steps itself.
void cmd_cluster_syncslots(Context& cx, Args args) {
  ImportRequest request{.resumes = equal_ignore_case(args[2], "resume")};
  if (!request.resumes && !equal_ignore_case(args[2], "establish"))
    return cx.reply.error(err::kSyncslotsOutsideMigration);
  SlotMigrations* const slot_migrator = &slot_migrator_of(cx);
  Status fit = read_import(args, &request);
  if (fit.ok()) fit = slot_migrator->check(request);
  if (!fit.ok()) return cx.reply.error("ERR " + fit.error());
  cx.session->info().heir = std::make_unique<std::function<void(ConnectedSocket)>>(
      [slot_migrator, request](ConnectedSocket socket) {
        slot_migrator->adopt(std::move(socket), request);
      });
  cx.session->close_after_reply();
}

}  // namespace cobnut
