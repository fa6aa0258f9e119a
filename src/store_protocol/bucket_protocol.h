// What the archive and `cobnut-store bucket` say to each other over a blocking unix socket.
// store_program/bucket/README.md has the order of the messages. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"

namespace cobnut {

constexpr size_t kBucketObjectBytesMax = 16 << 20;
constexpr size_t kBucketNameBytesMax = 1'024;  // as in S3

struct BucketMessage {
  // A running server may start the program of a later version, so these values stay.
  enum Kind : uint32_t {
    kSetting = 1,
    kPut = 2,
    kGet = 3,
    kList = 4,
    kRemove = 5,
    kWorking = 6,
    kListed = 7,
    kDone = 8,
    kMissing = 9,
    kFailed = 10,
  };

  Kind kind = kFailed;
  std::string name, content;
};

// Both return 0 or an errno: EPIPE if the peer has left, and EAGAIN after the socket's timeout.
[[nodiscard]] int send_bucket_message(int socket, BucketMessage::Kind kind, Bytes name = {},
                                      Bytes content = {});
[[nodiscard]] int receive_bucket_message(int socket, BucketMessage& message);

}  // namespace cobnut
