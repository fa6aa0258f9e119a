#include "tests/support/master_script.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <utility>

#include "base/text.h"

namespace cobnut::test {

MasterScript::MasterScript() : listener_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* const any = reinterpret_cast<sockaddr*>(&address);
  if (bind(listener_, any, size) == 0 && listen(listener_, 8) == 0 &&
      getsockname(listener_, any, &size) == 0)
    port_ = ntohs(address.sin_port);
}

MasterScript::~MasterScript() {
  cut();
  close(listener_);
}

void MasterScript::cut() {
  if (fd_ >= 0) close(std::exchange(fd_, -1));
}

std::vector<std::string> MasterScript::accept() {
  cut();
  fd_ = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
  for (;;) {
    std::vector<std::string> argv = read_request();
    if (argv.empty() || argv[0] == "PSYNC") return argv;
    send("+OK\r\n");
  }
}

void MasterScript::send(std::string_view bytes) const {
  while (!bytes.empty()) {
    const ssize_t sent = ::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent <= 0) return;
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
}

void MasterScript::send_keys(std::string_view id, int64_t offset, std::string_view dump) const {
  send("+FULLRESYNC " + std::string(id) + " " + std::to_string(offset) + "\r\n$" +
       std::to_string(dump.size()) + "\r\n" + std::string(dump));
}

std::vector<std::string> MasterScript::read(bool acks) {
  for (;;) {
    std::vector<std::string> argv = read_request();
    if (acks || argv.size() < 2 || !equal_ignore_case(argv[1], "ack")) return argv;
  }
}

// Empty: the replica has closed the connection.
std::vector<std::string> MasterScript::read_request() {
  std::string line = read_line();
  while (line == "\n") line = read_line();  // a replica that loads says that it lives
  std::vector<std::string> argv;
  if (!line.starts_with('*')) return argv;
  for (int count = std::stoi(line.substr(1)); count > 0; count--) {
    const size_t size = std::stoul(read_line().substr(1));
    std::string arg(size + 2, '\0');
    if (recv(fd_, arg.data(), arg.size(), MSG_WAITALL) <= 0) return {};
    arg.resize(size);
    argv.push_back(std::move(arg));
  }
  return argv;
}

std::string MasterScript::read_line() {
  std::string line;
  char byte = 0;
  while (!line.ends_with('\n') && recv(fd_, &byte, 1, 0) == 1) line += byte;
  return line;
}

}  // namespace cobnut::test
