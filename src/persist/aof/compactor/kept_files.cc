#include "persist/aof/compactor/kept_files.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/clock.h"
#include "base/hash.h"
#include "base/random.h"

namespace cobnut::aof {
namespace {

constexpr size_t kKeptFrameBytes = 128 << 10;  // records are buffered up to this size

}  // namespace

KeptFiles::KeptFiles(const Inventory& log, uint64_t file_bytes, uint32_t& next_number,
                     AppendOnlyLogState& state)
    : directory_(::open(log.directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)),
      error_(directory_.is_open() ? 0 : errno),
      log_id_(log.log_id),
      file_bytes_(file_bytes),
      next_number_(next_number),
      state_(state) {
  next_number_ = std::max(next_number_, log.newest(FileHeader::Kind::kKept) + 1);
}

KeptFiles::~KeptFiles() {
  for (const auto& [number, made] : made_)
    unlinkat(directory_.get(), file_name(number, FileHeader::Kind::kKept).c_str(), 0);
}

KeptFiles::Open& KeptFiles::open(Area area) {
  Open& open = generations_[area == Area::kYoung ? 0 : 1].open;
  if (open.number == 0) open.number = next_number_++;
  return open;
}

void KeptFiles::flush() {
  for (Generation& generation : generations_) {
    const size_t gathered = generation.open.records.size();
    const uint64_t written = generation.file == nullptr ? 0 : generation.file->size();
    const bool is_full = written + gathered >= file_bytes_;
    if (is_full || gathered >= kKeptFrameBytes) flush(generation, is_full);
  }
}

void KeptFiles::flush(Generation& generation, bool ends) {
  if (error_ == 0 && !generation.open.records.empty()) error_ = write(generation);
  generation.open.records.clear();
  if (!ends) return;
  if (error_ == 0 && generation.file != nullptr) {
    generation.file->prepare_sync(generation.file->size());
    error_ = generation.file->sync();
  }
  generation = {.area = generation.area};
}

int KeptFiles::write(Generation& generation) {
  const auto& [number, records] = generation.open;
  if (generation.file == nullptr) {
    const FileHeader header{.kind = FileHeader::Kind::kKept,
                            .number = number,
                            .log_id = log_id_,
                            .salt = secure_random(),
                            .hash_seed = hash_seed(),
                            .made_ms = wall_clock_ms()};
    if (const int error = StreamFile::create(directory_.get(), header, StreamFile::Name::kFinal,
                                             &generation.file))
      return error;
  }
  const int error = generation.file->write_frame(records, FrameHeader::kCompactor);
  made_[number] = {generation.area, generation.file->size()};
  state_.written.fetch_add(FrameHeader::kBytes + records.size());
  state_.copied.fetch_add(FrameHeader::kBytes + records.size());
  return error;
}

Result<std::map<uint32_t, KeptFiles::Made>> KeptFiles::finish() {
  for (Generation& generation : generations_) flush(generation, true);
  if (error_ != 0) return Error{strerror(error_)};
  return std::exchange(made_, {});
}

}  // namespace cobnut::aof
