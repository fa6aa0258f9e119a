// The real disk: one file that bypasses the page cache.
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "tier/aio_queue.h"
#include "tier/disk.h"

namespace cobnut::tier {
namespace {

constexpr size_t kBlockBytesMin = 512, kBlockBytesMax = 4096;

Error cannot(const std::string& what, int error) {
  return Error{"cannot " + what + ": " + strerror(error)};
}

class DirectFile final : public Disk {
 public:
  explicit DirectFile(int file) : file_(file) {}
  ~DirectFile() override { close(file_); }

  // The device's logical block is the least that it reads. The first block is written for this,
  // since a read of preallocated space does not reach the device.
  Status find_block_size() {
    const Blocks block = allocate_blocks(kBlockBytesMax, 2 * kBlockBytesMax);
    if (block == nullptr) return cannot("allocate a block", ENOMEM);
    memset(block.get(), 0, kBlockBytesMax);
    if (const int error = write(0, {block.get(), kBlockBytesMax}))
      return cannot("write with O_DIRECT", error);
    for (; block_bytes_ <= kBlockBytesMax; block_bytes_ *= 2) {
      if (pread(file_, block.get() + block_bytes_, block_bytes_, 0) > 0) return Ok{};
    }
    return cannot("read with O_DIRECT", errno);
  }

  size_t block_bytes() const override { return block_bytes_; }

  int write(uint64_t offset, Bytes blocks) override {
    const ssize_t written = pwrite(file_, blocks.data(), blocks.size(), static_cast<off_t>(offset));
    if (written < 0) return errno;
    return static_cast<size_t>(written) == blocks.size() ? 0 : ENOSPC;
  }

  Result<std::unique_ptr<ReadQueue>> open_queue(bool with_descriptor) override {
    return open_aio_queue(file_, with_descriptor);
  }

 private:
  const int file_;
  size_t block_bytes_ = kBlockBytesMin;
};

}  // namespace

Result<std::unique_ptr<Disk>> open_direct_file(const std::string& directory, uint64_t bytes) {
  const int descriptor = open(directory.c_str(), O_RDWR | O_TMPFILE | O_DIRECT | O_CLOEXEC, 0600);
  if (descriptor < 0) return cannot("create an unnamed file with O_DIRECT", errno);
  auto file = std::make_unique<DirectFile>(descriptor);
  if (fallocate(descriptor, 0, 0, static_cast<off_t>(bytes)) != 0)
    return cannot("preallocate tier-size", errno);
  RETURN_IF_ERROR(file->find_block_size());
  return std::unique_ptr<Disk>(std::move(file));
}

std::optional<std::string> file_system_warning(const std::string& directory) {
  constexpr uint32_t kZfsMagic = 0x2fc12fc1;  // the kernel's headers lack it
  struct statfs about {};
  if (directory.empty() || statfs(directory.c_str(), &about) != 0) return std::nullopt;
  const auto add_suspect = [](const std::string& name, const char* harm) {
    return "tier-dir is on " + name + ", which " + harm + ": use ext4 or XFS on a local SSD";
  };
  constexpr char kCopiesOnWrite[] = "may cache cold values in memory, and cannot reserve tier-size";
  const auto type = static_cast<uint32_t>(about.f_type);
  if (type == BTRFS_SUPER_MAGIC) return add_suspect("btrfs", kCopiesOnWrite);
  if (type == kZfsMagic) return add_suspect("ZFS", kCopiesOnWrite);
  if (type == TMPFS_MAGIC) return add_suspect("tmpfs", "takes all of tier-size from memory");
  return std::nullopt;
}

}  // namespace cobnut::tier
