#include "archive/writer/inheritance.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/descriptor.h"
#include "persist/aof/files/log_files.h"
#include "persist/file_bytes.h"

namespace cobnut::archive {
namespace {

constexpr char kSentName[] = "sent";

// Finds the place at which this log leaves the parent.
class Departure {
 public:
  Departure(const History& parent, const aof::LogCut& first_base, aof::LogTail& tail)
      : parent_(parent), first_base_(first_base), tail_(tail) {
    is_same_log_ = open(parent.end.file) && scanner_.header().salt == parent.end_salt;
    find_first_change();
  }

  // Returns the time of the first change that the parent lacks. It is 0 if compactions have removed
  // the files that could tell.
  int64_t time_ms() const { return std::min(changed_ms_, first_base_.time_ms); }

  std::optional<Backlog> backlog() {
    const int64_t covered_ms = std::max(parent_.until_ms, time_ms() - 1);
    if (changed_ms_ == 0 || covered_ms + 1 >= first_base_.time_ms) return std::nullopt;
    const bool has_base = is_same_log_ ? may_continue_parent() : was_complete_before_change();
    const aof::LogOffset from = is_same_log_ ? parent_.end : change_;
    if (!has_base || !is_unbroken_from(from) || !open(from.file)) return std::nullopt;
    return Backlog{from, scanner_.header().salt, covered_ms, is_same_log_};
  }

 private:
  bool open(uint32_t number) {
    const aof::LogOffset end = first_base_.end.offset;
    if (number > end.file) return false;
    return scanner_.open(tail_, {.number = number}, number == end.file ? end.byte : UINT64_MAX)
        .ok();
  }

  // If the parent was sent from this very log, the search begins at its last offset. Another
  // server's log can only be compared by time.
  void find_first_change() {
    const int64_t known_until_ms = is_same_log_ ? 0 : parent_.until_ms;
    aof::LogOffset& at = change_ = parent_.end;
    if (!is_same_log_) {
      at = {first_base_.end.offset.file, 0};
      while (open(at.file) && scanner_.header().made_ms > known_until_ms) at.file--;
    }
    for (; at.file <= first_base_.end.offset.file; at = {at.file + 1, 0}) {
      if (!open(at.file)) return;
      compaction_ = {scanner_.header().from, scanner_.header().marks};
      at.byte = std::max<uint64_t>(at.byte, aof::FileHeader::kBytes);
      while (at.byte < scanner_.size()) {
        Result<FileScanner::Frames> frame = scanner_.scan(at.byte, 0);
        if (!frame.ok()) return;
        if (frame->changed_ms > known_until_ms) {
          changed_ms_ = frame->changed_ms;
          return;
        }
        compaction_ = std::max(compaction_, frame->compaction);
        at.byte = frame->end;
      }
    }
    changed_ms_ = first_base_.time_ms;
  }

  // The parent's clock may have gone back before a break, and its log may have lacked keys after
  // it.
  bool may_continue_parent() const {
    return parent_.end_reason != EndReason::kBroken && !tail_.follows_hidden_break();
  }

  // A later compaction has deleted files that the log needed then.
  bool was_complete_before_change() const {
    return compaction_ == aof::CompactionEnd{first_base_.from, first_base_.marks};
  }

  // A restore demands the same of the stream. A new log and a failed disk both break it.
  bool is_unbroken_from(aof::LogOffset from) {
    if (!open(from.file) || scanner_.size() < from.byte) return false;
    const uint64_t log_id = scanner_.header().log_id;
    for (uint32_t number = from.file + 1; number <= first_base_.end.offset.file; number++) {
      const uint64_t previous_bytes = scanner_.size();
      if (!open(number) || scanner_.header().log_id != log_id) return false;
      if (scanner_.header().previous_file_bytes != previous_bytes) return false;
    }
    return true;
  }

  const History& parent_;
  const aof::LogCut& first_base_;
  aof::LogTail& tail_;
  FileScanner scanner_;
  bool is_same_log_ = false;
  int64_t changed_ms_ = 0;         // The first change that the parent lacks has this time,
  aof::LogOffset change_;          // and its frame begins here.
  aof::CompactionEnd compaction_;  // In another log, this was the last one before that frame.
};

}  // namespace

std::optional<Backlog> find_parent(History& history, const Catalog& catalog,
                                   const aof::LogCut& first_base, aof::LogTail& tail) {
  for (const std::string& name : history.ancestors) {
    const ListedHistory* const parent = catalog.find(name);
    if (parent == nullptr || !parent->is_restorable()) continue;
    history.parent = name;
    const bool is_clock_behind = parent->changed_ms > wall_clock_ms();
    history.inherited_ms = std::max(is_clock_behind ? parent->changed_ms : 0, parent->inherited_ms);
    Departure departure(*parent, first_base, tail);
    history.leaves_ms = departure.time_ms();
    return departure.backlog();
  }
  return std::nullopt;
}

// A base that no manifest names yet may lie beyond the stream that the manifest counts.
Result<std::optional<Base>> borrow_base(Bucket& bucket, const ListedHistory& parent,
                                        const ListedPieces& listed) {
  const BaseId& id = parent.newest_base.number != 0 ? parent.newest_base : *parent.bases.begin();
  auto object = bucket.get(id.name());
  if (!object.ok()) RETURN_IF_ERROR(bucket.list(kShardsPrefix, [](Bytes, uint64_t) {}));
  Result<Base> base = decode_base(id.name(), object.ok() ? object->value_or("") : "");
  if (!base.ok() || listed.first_missing(*base, parent)) return std::optional<Base>();
  return std::optional(Base{.files = base->files,
                            .borrowed_stream = stream_after(*base, parent),
                            .from = base->from,
                            .marks = base->marks});
}

void save_sent_files(const std::string& directory, ArchivedFiles files) {
  const Descriptor opened(open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!opened.is_open()) return;
  replace_file(opened.get(), kSentName, encode_base(kSentName, {.files = std::move(files)}));
}

ArchivedFiles load_sent_files(const std::string& directory) {
  auto file = FileBytes::read(directory + "/" + kSentName);
  Result<Base> sent = decode_base(kSentName, file.ok() ? (*file)->bytes() : Bytes());
  return sent.ok() ? std::move(sent->files) : ArchivedFiles();
}

}  // namespace cobnut::archive
