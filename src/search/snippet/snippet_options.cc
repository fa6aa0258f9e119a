#include "search/snippet/snippet_options.h"

#include "base/format.h"
#include "search/schema/definition.h"

namespace cobnut::search {
namespace {

constexpr int64_t kSummaryCountMax = 1'000'000;  // for FRAGS and LEN

std::vector<std::string> read_snippet_fields(ArgReader& args) {
  if (!args.accept("FIELDS")) return {};
  const std::span<const Bytes> names = args.list(Definition::kFieldsMax);
  return {names.begin(), names.end()};
}

std::string read_markup(ArgReader& args) {
  const Bytes text = args.arg();
  if (text.size() <= SnippetOptions::kMarkupBytesMax) return std::string(text);
  args.fail_argument(formatted("It has more than {} bytes", SnippetOptions::kMarkupBytesMax));
  return "";
}

Highlight read_highlight(ArgReader& args) {
  Highlight highlight{read_snippet_fields(args)};
  if (args.accept("TAGS")) {
    highlight.open_tag = read_markup(args);
    highlight.close_tag = read_markup(args);
  }
  return highlight;
}

Summary read_summary(ArgReader& args) {
  for (Summary summary{read_snippet_fields(args)};;) {
    if (args.accept("FRAGS")) {
      summary.fragments = args.integer(1, kSummaryCountMax);
    } else if (args.accept("LEN")) {
      summary.context_words = args.integer(0, kSummaryCountMax);
    } else if (args.accept("SEPARATOR")) {
      summary.separator = read_markup(args);
    } else {
      return summary;
    }
  }
}

}  // namespace

bool SnippetOptions::read_clause(ArgReader& args) {
  if (args.accept("HIGHLIGHT")) {
    highlights.push_back(read_highlight(args));
  } else if (args.accept("SUMMARIZE")) {
    summaries.push_back(read_summary(args));
  } else {
    return false;
  }
  if (highlights.size() + summaries.size() > kClausesMax)
    args.fail(formatted("ERR a query has at most {} of HIGHLIGHT and SUMMARIZE", kClausesMax));
  return true;
}

}  // namespace cobnut::search
