#include "persist/aof/replay/fragment_tracker.h"

#include <utility>

#include "command_api/changes/record_content.h"

namespace cobnut::aof {
namespace {

// Where a fragment stands in its copy.
struct FragmentLinks {
  bool is_first, is_last;
  uint64_t before, after;  // `before` equals `after` of the previous fragment
};

FragmentLinks links_of(const Record& record) {
  if (record.kind == Record::Kind::kPart) {
    const PartContent part = *part_in(record);
    return {part.first == 0, part.last == UINT64_MAX, part.first, part.last + 1};
  }
  using Step = PieceContent::Step;
  const PieceContent piece = *piece_in(record);
  return {piece.step == Step::kOpen, piece.step == Step::kClose, piece.copy, piece.copy};
}

}  // namespace

LogLocation FragmentTracker::add(const Record& record, LogLocation counted, Keyspace& home) {
  constexpr uint64_t kBesideKeyAndContent = 32;  // bytes of a record, about
  if (counted.area() != LogLocation::Area::kStream) return {};
  const FragmentLinks links = links_of(record);
  if (links.is_first) open_[&home] = {.key = std::string(record.key), .kind = record.kind};
  const auto open = open_.find(&home);
  if (open == open_.end()) return {};
  Copy& copy = open->second;
  const bool continues =
      copy.key == record.key && copy.kind == record.kind && copy.link == links.before;
  if (!links.is_first && !continues) {
    open_.erase(open);
    return {};
  }
  copy.link = links.after;
  copy.value.numbers.push_back(home.locations().number_of(counted));
  copy.value.bytes += kBesideKeyAndContent + record.key.size() + record.value.size();
  if (!links.is_last) return {};
  const LogLocation location = copy.is_changed ? counted.changed() : counted;
  copy.value.position = key_position(record.key);
  complete_.push_back(std::move(copy.value));
  open_.erase(open);
  return location;
}

// The record decides, since a command may have no effect on a value that is still incomplete. It
// does no harm that a key of the same name in another database counts too.
void FragmentTracker::follow(const Record& record, const Keyspace& home) {
  const auto open = open_.find(&home);
  if (open != open_.end() && open->second.key == record.key_name()) open->second.is_changed = true;
}

}  // namespace cobnut::aof
