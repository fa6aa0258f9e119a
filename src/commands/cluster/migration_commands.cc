#include "commands/cluster/migration_commands.h"

#include <utility>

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

SlotMigrations& mover_of(const Context& cx) { return *cx.server.cluster.cluster->mover(); }

// valkey-cli sends the zero that ends a C string along with the keyword.
bool is_keyword(Bytes word, Bytes keyword) {
  return equal_ignore_case(word.substr(0, word.find('\0')), keyword);
}

// Reads pairs of numbers from word `*at` on, up to a word that is no number.
Status read_ranges(Args args, size_t* at, std::vector<SlotRange>* ranges) {
  for (; *at < args.size() && parse_int(args[*at]); *at += 2) {
    if (*at + 1 == args.size()) return Error{"No end slot for final slot range"};
    const int64_t first = parse_int(args[*at]).value_or(-1);
    const int64_t last = parse_int(args[*at + 1]).value_or(-1);
    if (first < 0 || first >= kSlots || last < 0 || last >= kSlots)
      return Error{"Invalid or out of range slot"};
    if (first > last) {
      return Error{"Start slot number " + to_text(first) + " is greater than end slot number " +
                   to_text(last) + "."};
    }
    ranges->push_back({static_cast<uint16_t>(first), static_cast<uint16_t>(last)});
  }
  return ranges->empty() ? Error{"No slot ranges specified"} : Status(Ok{});
}

Status read_import(Args args, ImportOrder* order) {
  for (size_t at = 3; at < args.size();) {
    const Bytes field = args[at++];
    std::string* const text = equal_ignore_case(field, "source") ? &order->source
                              : equal_ignore_case(field, "name") ? &order->name
                                                                 : nullptr;
    if (text != nullptr && text->empty() && at < args.size()) {
      *text = args[at++];
    } else if (!equal_ignore_case(field, "slotsrange") || !order->ranges.empty()) {
      return Error{"syntax error"};
    } else if (Status read = read_ranges(args, &at, &order->ranges); !read.ok()) {
      return read;
    }
  }
  const bool has_all = !order->source.empty() && !order->name.empty() && !order->ranges.empty();
  return has_all ? Status(Ok{}) : Error{"syntax error"};
}

}  // namespace

void cmd_cluster_migrateslots(Context& cx, Args args) {
  std::vector<ExportOrder> orders;
  for (size_t at = 2; at < args.size(); at += 2) {
    if (!is_keyword(args[at++], "slotsrange")) return cx.reply.error(err::kSyntax);
    ExportOrder& order = orders.emplace_back();
    if (const Status read = read_ranges(args, &at, &order.ranges); !read.ok())
      return cx.reply.error("ERR " + read.error());
    if (at + 1 >= args.size() || !is_keyword(args[at], "node")) return cx.reply.error(err::kSyntax);
    order.target = args[at + 1];
  }
  const Status started = mover_of(cx).start(orders);
  started.ok() ? cx.reply.ok() : cx.reply.error("ERR " + started.error());
}

void cmd_cluster_cancelslotmigrations(Context& cx, Args) {
  mover_of(cx).cancel() ? cx.reply.ok() : cx.reply.error(err::kNoMoves);
}

void cmd_cluster_getslotmigrations(Context& cx, Args) {
  const std::vector<MigrationStats> moves = mover_of(cx).moves();
  const auto text = [&](Bytes name, Bytes value) {
    cx.reply.bulk(name);
    cx.reply.bulk(value);
  };
  const auto number = [&](Bytes name, int64_t value) {
    cx.reply.bulk(name);
    cx.reply.integer(value);
  };
  cx.reply.array(moves.size());
  for (const MigrationStats& move : moves) {
    cx.reply.map(11);
    text("name", move.name);
    text("operation", move.is_import ? "IMPORT" : "EXPORT");
    text("slot_ranges", move.slots);
    text("target_node", move.target);
    text("source_node", move.source);
    number("create_time", move.created_s);
    number("last_update_time", move.updated_s);
    number("last_ack_time", move.acknowledged_s);
    text("state", move.state);
    text("message", move.message);
    number("cow_size", 0);  // nothing forks
  }
}

// The connection goes to the mover when the replies to earlier requests have
// left. The mover replies, and reads all later steps itself.
void cmd_cluster_syncslots(Context& cx, Args args) {
  ImportOrder order{.resumes = equal_ignore_case(args[2], "resume")};
  if (!order.resumes && !equal_ignore_case(args[2], "establish"))
    return cx.reply.error(err::kSyncslotsOutsideMove);
  SlotMigrations* const mover = &mover_of(cx);
  Status fit = read_import(args, &order);
  if (fit.ok()) fit = mover->check(order);
  if (!fit.ok()) return cx.reply.error("ERR " + fit.error());
  cx.session->info().heir = std::make_unique<std::function<void(ConnectedSocket)>>(
      [mover, order](ConnectedSocket socket) { mover->adopt(std::move(socket), order); });
  cx.session->close_after_reply();
}

}  // namespace cobnut
