// What the files of FT commands share.
#pragma once

#include "base/text.h"
#include "command_api/command.h"
#include "search_service/task.h"

namespace cobnut {

// Clients compare these texts, so they are those of RediSearch 2, without a code.
namespace err {
constexpr char kNoIndexToDrop[] = "Unknown Index name";
constexpr char kNoIndex[] = "Unknown index name";
constexpr char kIndexExists[] = "Index already exists";
}  // namespace err

enum class DocumentFate : uint8_t { kStay, kGo };

// Older clients send an empty word for no option. Redis tells replicas _FORCEKEEPDOCS.
inline Result<DocumentFate> read_drop_option(std::span<const Bytes> words, DocumentFate usual) {
  DocumentFate fate = usual;
  for (const Bytes word : words.subspan(2)) {
    if (usual == DocumentFate::kStay && equal_ignore_case(word, "dd")) {
      fate = DocumentFate::kGo;
    } else if (equal_ignore_case(word, "keepdocs") || equal_ignore_case(word, "_forcekeepdocs")) {
      fate = DocumentFate::kStay;
    } else if (!word.empty()) {
      return Error{"Unknown argument"};
    }
  }
  return fate;
}

// The function of a row, from the body of its task.
template <indexing::Task::Body kBody>
void as_task(Context& cx, Args args) {
  indexing::Task::run(cx, args, kBody);
}

// Fills in what the rows of all FT commands have in common.
constexpr CommandSpec search_row(CommandSpec row) {
  if (row.acl.empty()) row.acl = "@search";
  row.group = "search";
  row.since = "8.0.0";
  if (row.complexity.empty()) row.complexity = "O(N) where N is the number of indexes";
  return row;
}

constexpr uint64_t kReadsIndex = kReadonly | kSolo | kSearches;
constexpr uint64_t kChangesIndex = kWrite | kSolo | kSearches | kNotInRedis;

}  // namespace cobnut
