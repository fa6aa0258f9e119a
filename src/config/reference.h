// Texts that the option table generates. Pure.
#pragma once

#include <string>

#include "config/map_fields.h"
#include "config/option_table.h"

namespace cobnut {

std::string reference_toml();  // conf/reference.toml: every option with its default
std::string help_text();       // --help: the options that most servers need
std::string help_text_all();   // --help all

std::string option_doc(const Option& option);    // sentences: what it does, or why it does nothing
std::string default_text(const Option& option);  // as a person would write it; "empty"

// What --help, the manual page and the reference say about maps.
constexpr Bytes kMapSyntax = "NAME [FIELD VALUE ...]";
constexpr Bytes kMapsDoc =
    "A map gives a group of keys a policy of its own. Its name is a prefix with a * at the end, "
    "such as session:*, or a database, such as db:3. A later line or flag for the same name "
    "changes only the fields that it names. MAP.SET changes a map at run time.";
std::string map_field_doc(const MapField& field);
std::string default_text(const MapField& field);

}  // namespace cobnut
