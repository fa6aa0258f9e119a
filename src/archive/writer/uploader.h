// Sends the objects of one history. It repeats a transfer until that succeeds, with the same bytes
// (L2). So an error of any function here ends the history. Owner: the archive's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "archive/bucket.h"
#include "archive/writer/file_scanner.h"
#include "archive/writer/health.h"

namespace cobnut::archive {

// One series of pieces, and the file that it is at.
struct Upload {
  PieceId next;
  // Frames that are verified, and are being sent. Only a large one takes several pieces.
  FileScanner::Frames frames;
  uint64_t pieces_sent = 0;
};

class Uploader {
 public:
  // Sleeps for up to so many milliseconds. An error: the history is to be given up.
  using Pause = std::function<Status(int64_t)>;

  Uploader(Bucket& bucket, Health& health, Pause pause)
      : bucket_(bucket), health_(health), pause_(std::move(pause)) {}

  Status retry(const std::function<Status()>& attempt);
  Status put(const std::string& name, Bytes content);
  // Reads a Catalog or ListedPieces.
  template <typename Listed>
  Result<Listed> read() {
    Result<Listed> listed = Listed{};
    const Status done = retry([&]() -> Status {
      listed = Listed::read(bucket_);
      RETURN_IF_ERROR(listed);
      return Ok{};
    });
    RETURN_IF_ERROR(done);
    return listed;
  }

  // Sends the next piece of the scanner's file. True: it has completed `upload.frames`, and `file`
  // has grown by them.
  Result<bool> send_piece(FileScanner& scanner, Upload& upload, ArchivedFile& file);

 private:
  Bucket& bucket_;
  Health& health_;
  const Pause pause_;
  std::string object_;
};

}  // namespace cobnut::archive
