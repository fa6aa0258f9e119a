// More texts that the option table generates, for conf/ (tools/docs). Pure.
#pragma once

#include <string>

namespace cobnut {

std::string manual_page();             // conf/cobnut.1, troff
std::string bash_completion();         // conf/cobnut.bash
std::string options_without_effect();  // the table of docs/reference/options.md, Markdown

}  // namespace cobnut
