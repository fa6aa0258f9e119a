// Uploader sends the objects of one history. It repeats a failed transfer, with the same bytes
// (L2), until the transfer succeeds. So it returns only errors that a retry cannot cure, and these
// end the history (L9). Owner: the archive's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "archive/bucket.h"
#include "archive/file_scanner.h"
#include "archive/writer/health.h"
#include "base/backoff.h"

namespace cobnut::archive {

// Tells how far one series of pieces is sent: the stream, or the pieces of the bases.
struct Upload {
  PieceId next;
  // These frames are verified, and are being sent. Only a single large frame takes several pieces.
  FileScanner::Frames frames;
  uint64_t pieces_sent = 0;  // So many pieces of `frames` are sent.
};

class Uploader {
 public:
  // A Pause sleeps for up to so many milliseconds. It fails if the history must be given up.
  using Pause = std::function<Status(int64_t)>;

  Uploader(Bucket& bucket, Health& health, Pause pause)
      : bucket_(bucket), health_(health), pause_(std::move(pause)) {}

  // Repeats the attempt, with growing pauses, until it succeeds or a pause fails.
  template <typename Attempt>
  auto retry(const Attempt& attempt) -> decltype(attempt()) {
    for (Backoff pause_ms(100, 2000);;) {
      auto tried = attempt();
      if (tried.ok()) {
        health_.recover(Health::kTransfer);
        return tried;
      }
      RETURN_IF_ERROR(pause_(0));
      health_.fail(Health::kTransfer, tried.error());
      RETURN_IF_ERROR(pause_(pause_ms.grow()));
    }
  }
  Status put(const std::string& name, Bytes content);

  // Sends the next piece of the scanner's file, and closes the scanner. Returns true if the piece
  // has completed `upload.frames`. Only then are their pieces added to `file`.
  Result<bool> send_piece(FileScanner& scanner, Upload& upload, ArchivedFile& file);

 private:
  Bucket& bucket_;
  Health& health_;
  const Pause pause_;
  std::string object_;  // Each piece is encoded into this buffer.
};

}  // namespace cobnut::archive
