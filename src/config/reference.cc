#include "config/reference.h"

#include <algorithm>

#include "base/text.h"
#include "config/flags.h"
#include "config/implied.h"
#include "config/map_fields.h"
#include "config/option_table.h"
#include "config/toml.h"

namespace cobnut {
namespace {

constexpr size_t kColumns = 100;

// What --help shows.
constexpr Bytes kCommon[] = {
    "port",       "bind",     "unixsocket", "requirepass", "maxmemory", "maxmemory-policy",
    "appendonly", "save",     "maxclients", "timeout",     "threads",   "dir",
    "logfile",    "loglevel", "daemonize",  "http-port",   "replicaof"};

// Appends words, broken into lines that each begin with `prefix`.
void wrap(std::string& out, Bytes prefix, Bytes text) {
  std::string line(prefix);
  while (!text.empty()) {
    const Bytes word = take_until(text, ' ');
    if (line.size() + 1 + word.size() > kColumns) {
      out += line + "\n";
      line = prefix;
    }
    if (line.size() > prefix.size()) line += ' ';
    line += word;
  }
  out += line + "\n";
}

std::string allowed_and_when(const Option& option) {
  std::string text = option.is_bool() ? "true or false" : option_allowed(option);
  text[0] = static_cast<char>(text[0] >= 'a' && text[0] <= 'z' ? text[0] - 'a' + 'A' : text[0]);
  return text + ". " + (option.is_settable() ? "CONFIG SET may change it." : "Read at start only.");
}

std::string padded(std::string flag) {
  constexpr size_t kFlagColumns = 24;
  flag.resize(std::max(flag.size(), kFlagColumns), ' ');
  return flag + "  ";
}

// The first sentence, or its beginning when it is long.
std::string summary(Bytes doc) {
  constexpr size_t kSummaryMax = 60;
  const Bytes sentence = doc.substr(0, doc.find('.'));
  return std::string(sentence.size() <= kSummaryMax ? sentence
                                                    : doc.substr(0, doc.find_first_of(";:")));
}

// The short help leaves these out, so that it fits a screen. It has its own line for the archive.
bool is_detail(const ActionFlag& row) {
  using enum CommandLine::Action;
  if (row.action == kCheckRedis) return row.flag != "--check-redis";
  return row.action == kListArchive || row.action == kVerifyArchive || row.action == kRestore ||
         row.action == kDumpLog || row.flag == "--replicas";
}

void add_actions(std::string& out, bool is_short) {
  for (const ActionFlag& action : action_flags()) {
    if (!action.doc.empty() && !(is_short && is_detail(action)))
      out += "  " + padded(std::string(action.flag)) + std::string(action.doc) + "\n";
  }
}

// The table is a comment, since a server has no map by default.
void add_reference_map(std::string& out) {
  out += "\n";
  wrap(out, "# ", kMapsDoc);
  out += "# [map.\"session:*\"]\n";
  for (const MapField& field : map_fields()) {
    out += "\n";
    wrap(out, "# ", map_field_doc(field));
    wrap(out, "# ",
         "Value: " + std::string(field.is_bool() ? "true or false" : field.allowed) + ".");
    out += "# " + std::string(field.name) + " = " + toml_value({}, field) + "\n";
  }
}

void add_map_help(std::string& out) {
  out += "\nmap\n  --map '" + std::string(kMapSyntax) + "'\n";
  wrap(out, "      ", kMapsDoc);
  for (const MapField& field : map_fields()) {
    wrap(out, "    ", std::string(field.name) + "  (default: " + default_text(field) + ")");
    wrap(out, "      ", map_field_doc(field));
    wrap(out, "      ", "Value: " + std::string(field.allowed) + ".");
  }
}

}  // namespace

std::string map_field_doc(const MapField& field) {
  const std::string doc(field.doc);
  return field.alias.empty() ? doc : doc + " Alias: " + std::string(field.alias) + ".";
}

std::string default_text(const MapField& field) {
  const std::string text = field.text({});
  return text.empty() ? "empty" : text;
}

std::string option_doc(const Option& option) {
  std::string text(option.doc);
  if (!option.missing.empty())
    text += (text.empty() ? "" : " ") + ("No effect: " + std::string(option.missing) + ".");
  if (!option.refused.empty())
    text += (text.empty() ? "" : " ") + ("Only the default: " + std::string(option.refused) + ".");
  return text;
}

std::string reference_toml() {
  std::string out =
      "# Every option of Cobnut with its default. Generated from the option table (make docs): do "
      "not edit.\n"
      "# redis.conf files, command-line flags and CONFIG GET use the same names without the table: "
      "--port 7000.\n"
      "# A flag overrides the file. An option that others can imply is a comment here, since its "
      "line would win.\n";
  Bytes table;
  std::string doc;
  for (const Option& option : option_table()) {
    if (option.hidden) continue;
    if (option.table != table) out += "\n[" + std::string(option.table) + "]\n";
    const bool repeated = option.table == table && option.doc.empty() && option_doc(option) == doc;
    table = option.table;
    doc = option_doc(option);
    if (!repeated) {
      out += "\n";
      wrap(out, "# ", doc);
    }
    if (!option.doc.empty()) wrap(out, "# ", allowed_and_when(option));
    if (may_be_implied(option)) out += "# ";
    out += std::string(option.name) + " = " + toml_value(Options{}, option) + "\n";
  }
  add_reference_map(out);
  return out;
}

std::string default_text(const Option& option) {
  const std::string text = toml_value(Options{}, option);
  const bool bare = option.unit == OptionUnit::kMemory && text.starts_with('"');
  const std::string shown = bare ? text.substr(1, text.size() - 2) : option_text(Options{}, option);
  return shown.empty() ? "empty" : shown;
}

std::string help_text() {
  std::string out =
      "Usage: cobnut [FILE] [--OPTION VALUE ...] [-]\n"
      "A cache server that speaks Redis's protocol.\n\n"
      "  cobnut --port 7000 --maxmemory 1gb    on port 7000, with at most 1 GB\n"
      "  cobnut /etc/redis/redis.conf          with a redis.conf or a TOML file\n"
      "  redis-cli -p 7000 SET hello world     to try it\n\n"
      "Common options:\n";
  for (const Bytes name : kCommon) {
    const Option& option = *find_option(name);
    out += "  " + padded("--" + std::string(name)) + summary(option.doc) + " (" +
           default_text(option) + ")\n";
  }
  out += "  " + padded("--map") + "A policy for a group of keys: 'page:* max-size 1gb ttl 5m'\n";
  out += "\nOther flags:\n";
  add_actions(out, true);
  out +=
      "  " + padded("--restore") + "With a URL: restore an archive, which --list-archive shows.\n";
  return out + "Flags override stdin (-), which overrides the file.\n";
}

std::string help_text_all() {
  std::string out =
      "Usage: cobnut [FILE] [--OPTION VALUE ...] [-]\n"
      "A cache server that speaks Redis's protocol. FILE is TOML (conf/reference.toml) or in the "
      "syntax of redis.conf;\n"
      "- reads one from stdin. Flags override the file.\n\n";
  add_actions(out, false);
  Bytes table;
  std::string doc;
  for (const Option& option : option_table()) {
    if (option.hidden) continue;
    if (option.table != table) out += "\n" + std::string(option.table) + "\n";
    const bool repeated = option.table == table && option.doc.empty() && option_doc(option) == doc;
    table = option.table;
    doc = option_doc(option);
    wrap(out, "  ", "--" + std::string(option.name) + "  (default: " + default_text(option) + ")");
    if (!repeated) wrap(out, "      ", doc);
    if (!option.doc.empty()) wrap(out, "      ", "Value: " + option_allowed(option) + ".");
  }
  add_map_help(out);
  return out;
}

}  // namespace cobnut
