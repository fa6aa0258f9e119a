// The compressed form of a stream's block. stream_block.h describes its layout.
#include "types/stream/stream_block.h"

namespace cobnut {
namespace {

size_t bitmap_bytes(const BlockHeader& header) { return (header.live + header.deleted + 7) / 8; }

}  // namespace

compression::CompressedBlock StreamBlock::compressed() const {
  DEBUG_ASSERT(is_compressed());
  return compression::CompressedBlock(deleted_bitmap() + bitmap_bytes(header()));
}

void compress_block(AccountedCollection& memory, StreamBlock& block,
                    AccountedCollection::Effort effort) {
  BlockHeader header = block.header();
  const std::span<char> added = memory.allocate_compressed(
      {block.data, header.bytes}, sizeof header + bitmap_bytes(header), effort);
  if (added.empty()) return;
  free_block(memory, block);
  header.capacity = static_cast<uint32_t>(added.size());
  header.last_group = BlockHeader::kCompressed;
  block.data = added.data();
  block.header() = header;
  memset(block.deleted_bitmap(), 0, bitmap_bytes(header));
}

void expand_block(AccountedCollection& memory, StreamBlock& block) {
  const BlockHeader& header = block.header();
  const StreamBlock plain{.first = block.first, .data = memory.allocate(header.bytes)};
  block.compressed().decompress(plain.data);
  plain.header().capacity = header.bytes;
  BlockReader reader(plain);
  StreamEntry entry;
  for (size_t index = 0; plain.header().deleted < header.deleted; index++) {
    ASSERT(reader.next(&entry));
    if (has_bit(block.deleted_bitmap(), index)) mark_deleted(memory, plain, reader.offset(entry));
  }
  free_block(memory, block);
  block = plain;
}

// The entry is marked outside of the frame, so the block neither grows nor is compressed again
// (Z9).
void mark_deleted_in_bitmap(AccountedCollection& memory, const StreamBlock& block, size_t index) {
  memory.before_change(block.data);
  char& bits = block.deleted_bitmap()[index / 8];
  bits = static_cast<char>(bits | 1 << index % 8);
  block.header().live--;
  block.header().deleted++;
}

}  // namespace cobnut
