// cobnut-store serves a table of a SQL database, or an HTTP service, as RESP. See README.md.
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <span>
#include <string>
#include <vector>

#include "base/version.h"
#include "store_program/bucket/session.h"
#include "store_program/check/check.h"
#include "store_program/serving.h"

namespace cobnut::store_program {
namespace {

constexpr char kUsage[] = R"(usage: cobnut-store postgres|mysql|sqlite|http MODE SETTING...
       cobnut-store bucket    (cobnut starts this for the transfers of its archive)

Modes:
  --listen PATH          serve RESP on this unix socket
  --listen-fd NUMBER     serve on an inherited socket
  --check                exit with 0 if the settings work, 1 if not, 2 if the store is away
  --report               the same, and print what cobnut --check-config needs

Settings:
  --address TEXT         'host=db dbname=app', 'mysql://user@db/app', a SQLite file, or
                         'https://host/path/{key}'
  --password-file PATH   the database's password, or the token or password for HTTP
  --ca-file PATH         the authorities that HTTPS or MySQL trusts, in place of the system's
  --headers TEXT         for HTTP: lines like 'Content-Type: application/json'
  --table NAME           or SCHEMA.NAME
  --columns TEXT         'id, body' for strings, 'id, *' for hashes; a third column has the expiry
                         'body' and '*' take the primary key (default: '*')
                         '(tenant, id), (name, price)' has a key of two columns, and two fields
  --load SQL             SQL of your own: $1 is the key, with PostgreSQL an array of keys
  --save SQL             $1 is the key; the values and the expiry follow
  --delete SQL           $1 is the key
  --follow yes|no        report the changes of PostgreSQL or SQLite (default: no)
                         with '--load none', the store does nothing else
  --follow-tables TEXT   the tables that --load reads: 'users.id, addresses.user_id, plans'
  --read-only yes|no     refuse all writes (default: no)
  --key-prefix TEXT      for --check: what all keys begin with
  --mirror yes|no        the client keeps all rows, so --follow also takes MySQL (default: no)
  --timeout-ms NUMBER    for connecting, a statement or a request (default: 10000)
  --settings-from-stdin  read a RESP array of names and values, and exit when stdin ends
  --many-maps            each client of --listen-fd sends its settings; exit when stdin ends
)";

struct Invocation {
  std::string listen;
  std::string listen_fd;
  bool is_check = false;
  bool is_report = false;
  bool uses_stdin = false;
  bool has_many_maps = false;
  std::vector<std::string> settings;  // names and values
};

Result<Invocation> parse_flags(std::span<const Bytes> arguments) {
  Invocation invocation;
  for (size_t i = 0; i < arguments.size(); i++) {
    const Bytes arg = arguments[i];
    if (arg == "--report") {
      invocation.is_check = invocation.is_report = true;
      continue;
    }
    if (arg == "--check" || arg == "--settings-from-stdin") {
      (arg == "--check" ? invocation.is_check : invocation.uses_stdin) = true;
      continue;
    }
    if (arg == "--many-maps") {
      invocation.has_many_maps = true;
      continue;
    }
    if (!arg.starts_with("--")) return Error{"an argument is not a flag; are quotes missing?"};
    const size_t equals = arg.find('=');
    const std::string name(arg.substr(0, equals).substr(2));
    if (equals == Bytes::npos && ++i == arguments.size())
      return Error{"--" + name + " needs a value"};
    const std::string value(equals == Bytes::npos ? arguments[i] : arg.substr(equals + 1));
    if (name == "listen" || name == "listen-fd") {
      (name == "listen" ? invocation.listen : invocation.listen_fd) = value;
    } else {
      invocation.settings.insert(invocation.settings.end(), {name, value});
    }
  }
  if (invocation.is_check + !invocation.listen.empty() + !invocation.listen_fd.empty() != 1) {
    return Error{"exactly one of --listen, --listen-fd and --check is needed; see --help"};
  }
  return invocation;
}

Status append_settings_of_stdin(std::vector<std::string>& arguments) {
  std::string input;
  if (read_arguments(STDIN_FILENO, input, arguments)) return Ok{};
  return Error{"stdin must hold one RESP array of names and values, of at most 1 MiB"};
}

int fail(Bytes cause) {
  tell_operator(cause);
  return kExitWrong;
}

int run_for_many_maps(Bytes kind, const Invocation& invocation) {
  if (invocation.uses_stdin || !invocation.settings.empty())
    return fail("with --many-maps, only clients give settings");
  Result<int> listener = inherited_listener(invocation.listen_fd);
  if (!listener) return fail(listener.error());
  serve_many_maps(kind, *listener);
  _exit(0);
}

int run_program(std::span<const Bytes> arguments) {
  if (arguments.empty() || arguments.back() == "--help" || arguments.back() == "-h") {
    fputs(kUsage, arguments.empty() ? stderr : stdout);
    return arguments.empty() ? kExitWrong : 0;
  }
  if (arguments[0] == "--version") {
    printf("cobnut-store %s\n", kCobnutVersion);
    return 0;
  }
  if (arguments[0] == "bucket") return fail(bucket::serve_archive(STDIN_FILENO).message);
  Result<Invocation> invocation = parse_flags(arguments.subspan(1));
  if (!invocation) return fail(invocation.error());
  if (invocation->has_many_maps) return run_for_many_maps(arguments[0], *invocation);
  if (invocation->uses_stdin) {
    if (const Status got = append_settings_of_stdin(invocation->settings); !got) {
      return fail(got.error());
    }
  }
  Result<Settings> settings = parse_settings(arguments[0], invocation->settings);
  if (!settings) return fail(settings.error());
  settings->is_check = invocation->is_check;
  if (invocation->is_check) return check_store(*settings, invocation->is_report);
  Result<int> listener = invocation->listen.empty() ? inherited_listener(invocation->listen_fd)
                                                    : listen_at(invocation->listen);
  if (!listener) return fail(listener.error());
  serve(*settings, *listener, invocation->uses_stdin);
  _exit(0);  // without destructors, because threads may still be inside a driver
}

}  // namespace
}  // namespace cobnut::store_program

int main(int argc, char** argv) {
  signal(SIGPIPE, SIG_IGN);
  const std::vector<cobnut::Bytes> arguments(argv + 1, argv + argc);
  return cobnut::store_program::run_program(arguments);
}
