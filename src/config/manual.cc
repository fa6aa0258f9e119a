#include "config/manual.h"

#include <algorithm>
#include <vector>

#include "base/markdown.h"
#include "base/text.h"
#include "config/flags.h"
#include "config/option_table.h"
#include "config/reference.h"

namespace cobnut {
namespace {

// Text for troff: no line begins with a dot, no dash becomes a hyphen.
std::string troff(Bytes text) {
  std::string out;
  for (const char c : text) {
    if (out.empty() && (c == '.' || c == '\'')) out += "\\&";
    if (c == '\\')
      out += "\\e";
    else if (c == '-')
      out += "\\-";
    else
      out += c;
  }
  return out;
}

std::vector<std::string> names_of(const Option& option) {
  std::vector<std::string> names{std::string(option.name)};
  if (!option.alias.empty()) names.emplace_back(option.alias);
  return names;
}

std::string manual_of_maps() {
  std::string out =
      ".SH MAPS\n.B \\-\\-map\n\\(aq" + troff(kMapSyntax) + "\\(aq\n.PP\n" + troff(kMapsDoc) + "\n";
  for (const MapField& field : map_fields()) {
    out += ".TP\n.B " + troff(field.name) + "\n" + troff(map_field_doc(field)) + "\n";
    out += "Value: " + troff(field.allowed) + ".\nDefault: " + troff(default_text(field)) + ".\n";
  }
  return out;
}

// After --map and the name, it offers the fields, except where a value must follow.
std::string completion_of_maps() {
  const std::string fields =
      join(map_fields(), " ", [](const MapField& each) { return each.name; });
  return "  local flag=$COMP_CWORD fields=\"" + fields +
         "\"\n"
         "  while ((flag > 0)) && [[ ${COMP_WORDS[flag]} != --* ]]; do flag=$((flag - 1)); done\n"
         "  [[ ${COMP_WORDS[flag]} == --map && \" --map $fields \" != *\" $previous \"* ]] && "
         "words=$fields\n";
}

bool has_effect(const Option& option) { return option.missing.empty() && option.refused.empty(); }

std::string default_cell(const std::string& text) {
  return text == "empty" ? "" : markdown_code(text);
}

std::string option_table_row(const Option& option) {
  std::string doc(option.doc);
  const bool is_bounded = option.is_number() && option.max < uint64_t{INT32_MAX};
  if (is_bounded || !option.names.empty()) doc += " Value: " + option_allowed(option) + ".";
  if (!option.alias.empty()) doc += " Alias: " + markdown_code(option.alias) + ".";
  constexpr Bytes kSettable[] = {"no", "never kept", "yes", "shared"};  // by Runtime
  const Bytes settable =
      option.guarded ? "protected" : kSettable[static_cast<size_t>(option.runtime)];
  return markdown_row(
      {markdown_code(option.name), default_cell(default_text(option)), settable, doc});
}

}  // namespace

std::string manual_page() {
  std::string out =
      ".\\\" Generated from the option table (make docs): do not edit.\n"
      ".TH COBNUT 1\n"
      ".SH NAME\ncobnut \\- a cache server that speaks the Redis protocol\n"
      ".SH SYNOPSIS\n.B cobnut\n[\\fIFILE\\fR] [\\fB\\-\\-\\fIOPTION VALUE\\fR ...] [\\fB\\-\\fR]\n"
      ".SH DESCRIPTION\n"
      "\\fIFILE\\fR is TOML when its name ends in .toml or it begins with a table, and in the "
      "syntax\n"
      "of redis.conf otherwise. \\fB\\-\\fR reads one from standard input. Flags override "
      "standard\n"
      "input, which overrides the file. A flag that is given twice "
      "counts\n"
      "as last given. The server runs in the foreground unless \\fBdaemonize\\fR is set.\n"
      ".PP\n"
      "\\fBcobnut \\-\\-try\\-cluster 3\\fR starts three masters on 127.0.0.1, on the ports\n"
      "from 7001 or \\fB\\-\\-port\\fR on. With \\fB\\-\\-dir\\fR their data stay in that "
      "directory\n"
      "for the next start. Each node gets the other flags.\n"
      ".PP\n"
      "\\fBcobnut \\-\\-try\\-failover\\fR starts a failover group of three in the same way.\n"
      "It takes nine ports: those of the members, their master ports and their Sentinel ports.\n"
      ".SH SIGNALS\n"
      ".TP\n.B SIGTERM, SIGINT\nShut down gracefully, after sending pending replies.\n"
      ".TP\n.B SIGHUP\nReopen the server log, for log rotation.\n"
      ".SH FLAGS\n";
  for (const ActionFlag& action : action_flags()) {
    if (action.doc.empty()) continue;
    out += ".TP\n.B " + troff(action.flag) + "\n" + troff(action.doc) + "\n";
  }
  out += ".SH OPTIONS\n";
  Bytes table;
  for (const Option& option : option_table()) {
    if (option.hidden) continue;
    if (option.table != table) out += ".SS " + std::string(option.table) + "\n";
    table = option.table;
    out += ".TP\n.B \\-\\-" + troff(option.name) + "\n" + troff(option_doc(option)) + "\n";
    if (!option.doc.empty()) out += "Value: " + troff(option_allowed(option)) + ".\n";
    out += "Default: " + troff(default_text(option)) + ".\n";
  }
  return out + manual_of_maps() +
         ".SH SEE ALSO\n.BR redis\\-cli (1)\n.PP\n"
         "The manual is in \\fIshare/doc/cobnut/manual\\fR, below the installation's prefix.\n";
}

std::string bash_completion() {
  std::string flags, values;
  for (const ActionFlag& action : action_flags()) {
    if (!action.doc.empty()) flags += "  " + std::string(action.flag) + "\n";
  }
  for (const Option& option : option_table()) {
    if (option.hidden) continue;
    for (const std::string& name : names_of(option)) {
      flags += "  --" + name + "\n";
      std::string words = option.is_bool() ? "yes no" : "";
      for (const Bytes word : option.names) (words += words.empty() ? "" : " ") += word;
      if (words.empty() && option.is_number()) words = default_text(option);
      if (!words.empty())
        values.append("    --").append(name).append(") words=\"").append(words).append("\" ;;\n");
    }
  }
  flags += "  --map\n";
  return "# Completion of cobnut's flags for bash. Generated from the option table (make docs): do "
         "not edit.\n"
         "_cobnut_flags=\"\n" +
         flags +
         "\"\n\n"
         "_cobnut() {\n"
         "  local current=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD-1]} words=\n"
         "  # For bash, the = of --port=7000 is a word.\n"
         "  if [[ $current == = ]]; then\n"
         "    current=\n"
         "  elif [[ $previous == = ]]; then\n"
         "    previous=${COMP_WORDS[COMP_CWORD-2]}\n"
         "  fi\n"
         "  case $previous in\n" +
         values + "  esac\n" + completion_of_maps() +
         "  [[ $current == -* ]] && words=$_cobnut_flags\n"
         "  if [[ -n $words ]]; then\n"
         "    mapfile -t COMPREPLY < <(compgen -W \"$words\" -- \"$current\")\n"
         "  else\n"
         "    mapfile -t COMPREPLY < <(compgen -f -- \"$current\")\n"
         "  fi\n"
         "}\n"
         "complete -o filenames -F _cobnut cobnut\n";
}

std::string option_tables_markdown() {
  std::string out;
  Bytes table;
  for (const Option& option : option_table()) {
    if (option.hidden || !has_effect(option)) continue;
    if (option.table != table) {
      out += markdown_table_head("`[" + std::string(option.table) + "]`",
                                 {"option", "default", "`CONFIG SET`", "description"});
    }
    table = option.table;
    out += option_table_row(option);
  }
  out += markdown_table_head("Map fields", {"field", "default", "`MAP.SET`", "description"});
  for (const MapField& field : map_fields()) {
    out += markdown_row({markdown_code(field.name), default_cell(default_text(field)),
                         field.guarded ? "protected" : "yes",
                         map_field_doc(field) + " Value: " + std::string(field.allowed) + "."});
  }
  return out;
}

std::string options_without_effect() {
  struct ReasonGroup {
    std::string why;
    std::string names;
  };
  std::vector<ReasonGroup> rows;  // one for each reason
  for (const Option& option : option_table()) {
    if (has_effect(option)) continue;
    const std::string why = option.refused.empty()
                                ? "no effect: " + std::string(option.missing)
                                : "only the default: " + std::string(option.refused);
    auto row = std::ranges::find(rows, why, &ReasonGroup::why);
    if (row == rows.end()) row = rows.insert(row, {why, ""});
    for (const std::string& name : names_of(option))
      row->names += (row->names.empty() ? "`" : ", `") + name + "`";
  }
  std::string out = "| options | in Cobnut |\n|---|---|\n";
  for (const ReasonGroup& row : rows) out += "| " + row.names + " | " + row.why + " |\n";
  return out;
}

}  // namespace cobnut
