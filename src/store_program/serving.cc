#include "store_program/serving.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <functional>
#include <tuple>
#include <vector>

#include "base/descriptor.h"
#include "base/files.h"
#include "base/numbers.h"
#include "base/shared_by_key.h"
#include "base/thread.h"
#include "store_program/client_session.h"
#include "store_program/follow/streams.h"
#include "store_program/one_line.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::store_program {
namespace {

constexpr int kClientsMax = 64;
constexpr int kClientsOfManyMapsMax = 1024;  // a server has at most 31 maps
constexpr size_t kReceiveBytes = 64 * 1024;
constexpr int kAcceptPauseMs = 100;  // while there are no descriptors

// With the `load` "none", only a stream of changes uses the database.
class NoRowsDriver final : public Driver {
 public:
  MaybeFailure ping() override { return {}; }
  MaybeFailure load(Rows&) override { return refusal(); }
  MaybeFailure write(Transaction&) override { return refusal(); }

 private:
  static Failure refusal() { return refused("load is none, so this store only reports changes"); }
};

// SIGPIPE is ignored. After a failure, the next recv() ends the conversation.
void send_all(int socket, Bytes bytes) { write_all(socket, bytes); }

bool has_input(int socket) {
  pollfd watched{socket, POLLIN, 0};
  return poll(&watched, 1, 0) > 0;
}

void report_changes(const Settings& settings, int socket, const std::string& input) {
  StreamSubscriber subscriber(settings, socket, input);
  if (auto failure = subscriber.greet()) return subscriber.end(*failure);
  subscriber.end(stream_changes(settings, subscriber));
}

// `input` has been read already.
void converse(const std::shared_ptr<ServedMap>& first, const ClientSession::MapMaker& make_map,
              int socket, Bytes input) {
  first->driver = make_driver(first->settings);
  ClientSession session(first, make_map, [socket](Bytes bytes) { send_all(socket, bytes); });
  std::string buffer(kReceiveBytes, '\0');
  for (bool goes_on = input.empty() || session.receive(input);;) {
    if (!goes_on || !has_input(socket)) {
      session.load();
      if (!has_input(socket)) session.end_query();
    }
    session.flush();
    if (!goes_on) break;
    const ssize_t size = recv(socket, buffer.data(), buffer.size(), 0);
    goes_on = size > 0 ? session.receive(Bytes(buffer.data(), size)) : size < 0 && errno == EINTR;
  }
  if (!session.subscription().empty())
    report_changes(session.settings(), socket, session.subscription());
}

// `argv` has the map's name, and then its settings. The result has no driver yet.
Result<std::shared_ptr<ServedMap>> parse_map(Bytes kind, const std::vector<std::string>& argv) {
  const std::string name = printable(argv[0]);
  static SharedByKey<std::vector<std::string>, OutageLog> outages;
  const auto tell = [name](OutageLog::Level level, Bytes line) {
    const std::string tag(level == OutageLog::Level::kNotice ? kNoticeTag : "");
    fputs((name + "\t" + tag + one_line(line) + "\n").c_str(), stderr);
  };
  const std::shared_ptr<OutageLog> outage = outages.get(argv, tell);
  Result<Settings> settings = parse_settings(kind, std::span(argv).subspan(1));
  if (!settings) {
    outage->note_failure(OutageLog::kReader, settings.error());
    return Error{settings.error()};
  }
  settings->map_name = name;
  return std::make_shared<ServedMap>(ServedMap{*settings, outage});
}

Result<std::shared_ptr<ServedMap>> add_map(Bytes kind, const std::vector<std::string>& argv,
                                           ServedMap& first) {
  Result<std::shared_ptr<ServedMap>> map = parse_map(kind, argv);
  if (!map) return map;
  ServedMap& added = **map;
  const auto login = [](const Settings& settings) {
    return std::tie(settings.address, settings.password_file, settings.ca_file,
                    settings.is_read_only, settings.loads);
  };
  if (added.settings.kind != DriverKind::kHttp && login(added.settings) != login(first.settings))
    return Error{
        "the maps of a client must agree in address, password-file, ca-file and read-only"};
  added.driver = first.driver->share_session(added.settings);
  if (!added.driver) added.driver = make_driver(added.settings);
  return map;
}

void converse_about_map(Bytes kind, int socket) {
  std::string input;
  std::vector<std::string> argv;  // the map's name, and then its settings
  if (!read_arguments(socket, input, argv) || argv.size() != 1 ||
      !read_arguments(socket, input, argv))
    return send_all(socket, "-ERR a client must begin with its map and its settings\r\n");
  Result<std::shared_ptr<ServedMap>> first = parse_map(kind, argv);
  if (!first) return send_all(socket, "-TRYAGAIN " + one_line(first.error()) + "\r\n");
  const auto make_map = [&](const std::vector<std::string>& words) {
    return add_map(kind, words, **first);
  };
  converse(*first, make_map, socket, input);
}

using Conversation = std::function<void(int socket)>;

void admit(int socket, int clients_max, const Conversation& conversation) {
  static std::atomic<int> clients = 0;
  const auto leave = [socket] {
    clients--;
    close(socket);
  };
  if (++clients <= clients_max) {
    Result<Thread> thread = start_thread("client", [conversation, socket, leave] {
      conversation(socket);
      leave();
    });
    if (thread) return thread->detach();
  }
  send_all(socket, "-TRYAGAIN the store has too many clients\r\n");
  leave();
}

void accept_clients(int listener, bool ends_with_stdin, int clients_max,
                    const Conversation& conversation) {
  for (;;) {
    pollfd watched[] = {{listener, POLLIN, 0}, {ends_with_stdin ? STDIN_FILENO : -1, POLLIN, 0}};
    if (poll(watched, 2, -1) < 0) continue;
    char unused[256];
    if (watched[1].revents != 0 && read(STDIN_FILENO, unused, sizeof(unused)) <= 0) return;
    if (watched[0].revents == 0) continue;
    if (const int client = accept4(listener, nullptr, nullptr, SOCK_CLOEXEC); client >= 0) {
      admit(client, clients_max, conversation);
    } else {
      poll(nullptr, 0, kAcceptPauseMs);
    }
  }
}

bool is_abandoned(const sockaddr_un& address) {
  struct stat status {};
  if (lstat(address.sun_path, &status) != 0 || !S_ISSOCK(status.st_mode)) return false;
  const Descriptor probe(socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0));
  return connect(probe.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0 &&
         errno == ECONNREFUSED;
}

}  // namespace

Result<int> listen_at(const std::string& path) {
  sockaddr_un address{.sun_family = AF_UNIX};
  if (path.size() >= sizeof(address.sun_path)) return Error{"the socket's path exceeds 107 bytes"};
  path.copy(address.sun_path, path.size());
  if (is_abandoned(address)) unlink(address.sun_path);
  const int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const mode_t mask = umask(0177);
  const int bound = bind(listener, reinterpret_cast<const sockaddr*>(&address), sizeof(address));
  umask(mask);
  if (bound != 0 || listen(listener, SOMAXCONN) != 0) {
    return Error{"cannot listen on " + path + ": " + strerror(errno)};
  }
  return listener;
}

Result<int> inherited_listener(Bytes number) {
  const int64_t listener = parse_int(number).value_or(-1);
  int listens = 0;
  socklen_t size = sizeof(listens);
  if (listener < 0 || listener > INT32_MAX ||
      getsockopt(listener, SOL_SOCKET, SO_ACCEPTCONN, &listens, &size) != 0 || listens == 0) {
    return Error{"--listen-fd must be the descriptor of a listening socket"};
  }
  return static_cast<int>(listener);
}

void serve(const Settings& settings, int listener, bool ends_with_stdin) {
  static const auto outage =
      std::make_shared<OutageLog>([](OutageLog::Level, Bytes line) { tell_operator(line); });
  accept_clients(listener, ends_with_stdin, kClientsMax, [&settings](int socket) {
    converse(std::make_shared<ServedMap>(ServedMap{settings, outage}), {}, socket, {});
  });
}

void serve_many_maps(Bytes kind, int listener) {
  accept_clients(listener, true, kClientsOfManyMapsMax,
                 [kind](int socket) { converse_about_map(kind, socket); });
}

std::unique_ptr<Driver> make_driver(const Settings& settings) {
  if (!settings.loads) return std::make_unique<NoRowsDriver>();
  if (settings.kind == DriverKind::kPostgres) return make_postgres_driver(settings);
  if (settings.kind == DriverKind::kSqlite) return make_sqlite_driver(settings);
  if (settings.kind == DriverKind::kMysql) return make_mysql_driver(settings);
  return make_http_driver(settings);
}

void warn_operator(Bytes text) { tell_operator(std::string(report_tag::kWarning).append(text)); }

void tell_operator(Bytes text) { fputs((one_line(text) + "\n").c_str(), stderr); }

}  // namespace cobnut::store_program
