#include "archive/writer/uploader.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"

namespace cobnut::archive {

Status Uploader::put(const std::string& name, Bytes content) {
  RETURN_IF_ERROR(retry([&] { return bucket_.put(name, content); }));
  health_.sent_bytes += content.size();
  return Ok{};
}

Result<bool> Uploader::send_piece(FileScanner& scanner, Upload& upload, ArchivedFile& file) {
  if (upload.pieces_sent == 0) {
    Result<FileScanner::Frames> frames = scanner.scan(file.end);
    RETURN_IF_ERROR(frames);
    upload.frames = std::move(*frames);
  }
  const uint64_t offset = file.end + upload.pieces_sent * Piece::kBytesMax;
  Result<Bytes> bytes =
      scanner.read(offset, std::min(upload.frames.end - offset, Piece::kBytesMax));
  RETURN_IF_ERROR(bytes);
  const aof::FileHeader& header = scanner.header();
  const int64_t began_us = thread_cpu_us();
  const Piece piece{.file = {header.kind, header.number}, .offset = offset, .bytes = *bytes};
  const Status encoded = encode_piece(upload.next, piece, object_);
  health_.compression_us += static_cast<uint64_t>(thread_cpu_us() - began_us);
  scanner.close();  // An open file would keep its space while the bucket is away.
  RETURN_IF_ERROR(encoded);
  RETURN_IF_ERROR(put(upload.next.name(), object_));
  upload.next.number++;
  upload.pieces_sent++;
  if (offset + bytes->size() < upload.frames.end) return false;
  const uint64_t count = std::exchange(upload.pieces_sent, 0);
  file.append({{upload.next.series, upload.next.number - count}, count});
  file.salt = header.salt;
  file.end = upload.frames.end;
  return true;
}

}  // namespace cobnut::archive
