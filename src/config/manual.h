// More texts that the option table generates, for conf/ and the manual (tools/docs). Pure.
#pragma once

#include <string>

namespace cobnut {

std::string manual_page();      // conf/cobnut.1, troff
std::string bash_completion();  // conf/cobnut.bash

// The tables of docs/reference/options.md, in Markdown.
std::string option_tables_markdown();
std::string options_without_effect();

}  // namespace cobnut
