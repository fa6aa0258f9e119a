#include "replication/master/backlog.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/files.h"
#include "base/log.h"
#include "config/options.h"
#include "persist/log_reserve.h"
#include "persist/queue_limits.h"

namespace cobnut::replication {
namespace {

Error failed(const char* what) {
  return Error{std::string("cannot ") + what + " the file for slow replicas: " + strerror(errno)};
}

off_t offset_of(uint32_t file_block) { return off_t{file_block} * off_t{BlockFile::kBlockBytes}; }

// Calls pwrite() or pread() until the whole block is through.
template <typename Call, typename Byte>
bool move_block(Call call, int file, Byte* at, off_t offset) {
  for (size_t left = BlockFile::kBlockBytes; left > 0;) {
    const ssize_t moved = call(file, at, left, offset);
    if (moved < 0 && errno == EINTR) continue;
    if (moved == 0) errno = EIO;
    if (moved <= 0) return false;
    at += moved;
    offset += moved;
    left -= static_cast<size_t>(moved);
  }
  return true;
}

// The default of client-output-buffer-limit is more than a small container has.
uint64_t memory_max_of(const OutputLimit& limit, uint64_t spare_bytes) {
  static const OutputLimit unset = Options().output_limit_replica;
  const uint64_t hard = limit.hard == 0 ? Backlog::kMemoryMax : static_cast<uint64_t>(limit.hard);
  const bool is_default = limit.hard == unset.hard && limit.soft == unset.soft &&
                          limit.soft_seconds == unset.soft_seconds;
  return is_default ? std::min(hard, spare_bytes) : hard;
}

}  // namespace

Result<uint32_t> BlockFile::store(const char* block, DiskReserve reserve) {
  if (!file_.is_open()) file_.reset(open_unnamed_file(directory_));
  if (!file_.is_open()) return failed("create");
  if (const Status room = reserve.admit(file_.get(), bytes(), kBlockBytes); !room.ok())
    return Error{"cannot write the file for slow replicas: " + room.error()};
  if (free_.empty()) free_.push_back(static_cast<uint32_t>(file_blocks_++));
  const uint32_t file_block = free_.back();
  if (!move_block(pwrite, file_.get(), block, offset_of(file_block))) return failed("write");
  free_.pop_back();
  return file_block;
}

Status BlockFile::load(uint32_t file_block, char* to) const {
  return move_block(pread, file_.get(), to, offset_of(file_block)) ? Status(Ok{}) : failed("read");
}

// Where the file system can't free a part of a file, the block is used again.
void BlockFile::drop(uint32_t file_block) {
  free_.push_back(file_block);
  if (free_.size() < file_blocks_) {
    static_cast<void>(fallocate(file_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                                offset_of(file_block), kBlockBytes));
    return;
  }
  file_.reset();
  file_blocks_ = 0;
  free_.clear();
}

Backlog::Limits Backlog::Limits::of(const Options& options, uint64_t used_bytes,
                                    uint64_t machine_bytes) {
  const OutputLimit& limit = options.output_limit_replica;
  const uint64_t queue_bytes = QueueLimits::of(options.maxmemory, machine_bytes).queue_bytes;
  // A repl-backlog-size below kMemoryBytes needs no file while all replicas keep up.
  const uint64_t kept = std::min(options.repl_backlog_size, kMemoryBytes) + kBlockBytes;
  const uint64_t usual = std::min(std::max(queue_bytes, kept), kMemoryBytes);
  const uint64_t spare = std::max(spare_memory(used_bytes, machine_bytes), 2 * usual);
  return {.size = options.repl_backlog_size,
          .memory_usual = usual,
          .memory_max = memory_max_of(limit, spare),
          .memory_soft_max = limit.soft == 0 ? UINT64_MAX : static_cast<uint64_t>(limit.soft),
          .soft_ms = std::min(limit.soft_seconds, INT64_MAX / 1000) * 1000,
          .file_max = options.repl_backlog_disk_limit,
          .reserve = log_reserve(options)};
}

Backlog::~Backlog() { ASSERT(readers_.empty()); }

void Backlog::append(Bytes bytes) {
  while (!bytes.empty()) {
    if (room() == 0) begin_block();
    const uint64_t at = (end_ - start_) % kBlockBytes;
    const size_t piece = std::min<uint64_t>(bytes.size(), kBlockBytes - at);
    memcpy(blocks_.back().bytes.get() + at, bytes.data(), piece);
    end_ += piece;
    bytes.remove_prefix(piece);
  }
}

void Backlog::begin_block() {
  drop_unneeded();
  const auto lacks_room = [this](uint64_t limit) {
    return memory() > 0 && memory() + kBlockBytes > limit;
  };
  const uint64_t usual =
      std::min({limits_.memory_usual, limits_.memory_max, limits_.memory_soft_max});
  while (lacks_room(usual) && move_to_file()) {
  }
  while (lacks_room(limits_.memory_max) && give_up_slowest()) {
  }
  blocks_.push_back({std::make_unique_for_overwrite<char[]>(kBlockBytes)});
}

// Moves the oldest block in memory to the file. Returns false if the file cannot take it.
bool Backlog::move_to_file() {
  if (!has_file_ || limits_.file_max == 0) return false;
  if (file_.bytes() + kBlockBytes > std::max(limits_.file_max, limits_.size)) return false;
  Block& block = blocks_[on_file_];
  Result<uint32_t> file_block = file_.store(block.bytes.get(), limits_.reserve);
  if (!file_block.ok()) {
    if (!std::exchange(file_failed_, true))
      log::warning("replication", "{}: the backlog for slow replicas stays in memory",
                   file_block.error());
    return false;
  }
  file_failed_ = false;
  block = {nullptr, *file_block};
  on_file_++;
  return true;
}

// Drops the slowest reader. Returns false if no reader needs more than the backlog keeps anyway.
bool Backlog::give_up_slowest() {
  Reader* const last = slowest();
  if (last == nullptr || last->behind() <= limits_.size) return false;
  log::warning("replication",
               "a replica that is {} MB behind is disconnected, because of "
               "client-output-buffer-limit and repl-backlog-disk-limit memory_mb={} file_mb={}",
               last->behind() >> 20, memory() >> 20, file_.bytes() >> 20);
  last->is_lost_ = true;
  drop_unneeded();
  return true;
}

void Backlog::set_limits(const Limits& limits) {
  limits_ = limits;
  drop_unneeded();
}

// The block that is being filled cannot go to the file, so it alone is never too much.
void Backlog::tick(int64_t now_ms) {
  const auto is_above = [this] {
    return memory() > std::max(limits_.memory_soft_max, kBlockBytes);
  };
  while (is_above() && move_to_file()) {
  }
  if (!is_above()) return above_soft_ms_.reset();
  if (!above_soft_ms_) above_soft_ms_ = now_ms;
  if (now_ms - *above_soft_ms_ > limits_.soft_ms) give_up_slowest();
}

void Backlog::restart(uint64_t offset) {
  for (Reader* reader : readers_) reader->is_lost_ = true;
  for (; on_file_ > 0; blocks_.pop_front(), on_file_--) file_.drop(blocks_.front().file_block);
  blocks_.clear();
  start_ = end_ = offset;
}

uint64_t Backlog::begin() const {
  const uint64_t begin = end_ - std::min(end_, limits_.size);
  const Reader* const last = slowest();
  return std::max(start_, last == nullptr ? begin : std::min(begin, last->at_));
}

void Backlog::drop_unneeded() {
  const uint64_t needed = begin();
  for (; !blocks_.empty() && start_ + kBlockBytes <= needed; start_ += kBlockBytes) {
    if (on_file_ > 0) {
      file_.drop(blocks_.front().file_block);
      on_file_--;
    }
    blocks_.pop_front();
  }
}

// Returns the reader that is furthest behind, or null if there is none.
Backlog::Reader* Backlog::slowest() const {
  Reader* last = nullptr;
  for (Reader* reader : readers_) {
    if (!reader->is_lost_ && (last == nullptr || reader->at_ < last->at_)) last = reader;
  }
  return last;
}

void Backlog::spare_disk(uint64_t least) {
  if (on_file_ == 0 || file_.free_disk() >= least) return;
  Reader* const last = slowest();
  if (last == nullptr || block_of(last->at_) >= on_file_) return;
  log::warning("replication",
               "the disk is nearly full: a replica that needs {} MB there is disconnected",
               file_.bytes() >> 20);
  last->is_lost_ = true;
  drop_unneeded();
}

// -- readers

Backlog::Reader::Reader(Backlog& backlog, uint64_t at) : backlog_(backlog), at_(at) {
  ASSERT(backlog.start_ <= at && at <= backlog.end_);
  backlog.readers_.push_back(this);
}

Backlog::Reader::~Reader() { std::erase(backlog_.readers_, this); }

// Reads a block from the file. Returns null if the read fails.
const char* Backlog::Reader::load(uint64_t block) {
  const uint64_t offset = backlog_.start_ + block * kBlockBytes;
  if (loaded_ != nullptr && loaded_at_ == offset) return loaded_.get();
  if (loaded_ == nullptr) loaded_ = std::make_unique_for_overwrite<char[]>(kBlockBytes);
  loaded_at_ = offset;
  const Status loaded = backlog_.file_.load(backlog_.blocks_[block].file_block, loaded_.get());
  if (loaded.ok()) return loaded_.get();
  log::warning("replication", "{}", loaded.error());
  loaded_.reset();
  return nullptr;
}

size_t Backlog::Reader::next(std::span<iovec> pieces) {
  ASSERT(!is_lost_);
  size_t count = 0;
  const uint64_t end = at_ + left();
  for (uint64_t at = at_; at < end && count < pieces.size();) {
    const uint64_t block = backlog_.block_of(at), used = (at - backlog_.start_) % kBlockBytes;
    const char* bytes = backlog_.blocks_[block].bytes.get();
    if (bytes == nullptr) {
      if (count > 0) break;  // the reader buffers only one block of the file at a time
      bytes = load(block);
      is_lost_ = bytes == nullptr;
      if (is_lost_) return 0;
    }
    const size_t size = std::min(kBlockBytes - used, end - at);
    pieces[count++] = {const_cast<char*>(bytes) + used, size};
    at += size;
  }
  return count;
}

void Backlog::Reader::advance(uint64_t bytes) {
  ASSERT_OP(bytes, <=, left());
  const uint64_t block = backlog_.block_of(at_);
  at_ += bytes;
  if (backlog_.block_of(at_) == block) return;
  if (backlog_.block_of(at_) >= backlog_.on_file_) loaded_.reset();
  backlog_.drop_unneeded();
}

}  // namespace cobnut::replication
