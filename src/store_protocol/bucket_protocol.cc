#include "store_protocol/bucket_protocol.h"

#include <sys/socket.h>

#include <cerrno>

namespace cobnut {
namespace {

struct BucketHeader {
  BucketMessage::Kind kind;
  uint32_t name_bytes, content_bytes;
};

int send_exactly(int socket, Bytes bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno != EINTR) return errno == ECONNRESET ? EPIPE : errno;
    if (sent > 0) bytes.remove_prefix(static_cast<size_t>(sent));
  }
  return 0;
}

int receive_exactly(int socket, void* into, size_t size) {
  for (size_t done = 0; done < size;) {
    const ssize_t got = recv(socket, static_cast<char*>(into) + done, size - done, 0);
    if (got == 0) return EPIPE;
    if (got < 0 && errno != EINTR) return errno == ECONNRESET ? EPIPE : errno;
    if (got > 0) done += static_cast<size_t>(got);
  }
  return 0;
}

// A string that grows in place would double its capacity, and copy its old bytes.
int receive_string(int socket, std::string& into, size_t size) {
  if (size > into.capacity()) std::string().swap(into);
  into.resize(size);
  return receive_exactly(socket, into.data(), size);
}

}  // namespace

int send_bucket_message(int socket, BucketMessage::Kind kind, Bytes name, Bytes content) {
  if (name.size() > kBucketNameBytesMax || content.size() > kBucketObjectBytesMax) return EMSGSIZE;
  const BucketHeader header{kind, static_cast<uint32_t>(name.size()),
                            static_cast<uint32_t>(content.size())};
  std::string head(reinterpret_cast<const char*>(&header), sizeof header);
  head += name;
  if (const int error = send_exactly(socket, head)) return error;
  return send_exactly(socket, content);
}

int receive_bucket_message(int socket, BucketMessage& message) {
  BucketHeader header{};
  if (const int error = receive_exactly(socket, &header, sizeof header)) return error;
  if (header.name_bytes > kBucketNameBytesMax || header.content_bytes > kBucketObjectBytesMax)
    return EMSGSIZE;
  message.kind = header.kind;
  if (const int error = receive_string(socket, message.name, header.name_bytes)) return error;
  return receive_string(socket, message.content, header.content_bytes);
}

}  // namespace cobnut
