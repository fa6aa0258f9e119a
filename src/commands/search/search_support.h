// What the files of FT commands share.
#pragma once

#include "base/text.h"
#include "command_api/command.h"
#include "search_service/search_task.h"

namespace cobnut {

// Clients compare these texts, so they are those of RediSearch 2, without a code.
namespace err {
constexpr char kNoIndexToDrop[] = "Unknown Index name";
constexpr char kNoIndex[] = "Unknown index name";
// Redisson calls FT.INFO in a script, and knows only the words of Redis 8. Other libraries call it
// directly, and some of these compare the whole text.
constexpr char kNoIndexInScript[] = "Unknown index name: no such index";
constexpr char kIndexExists[] = "Index already exists";
}  // namespace err

enum class DropDocuments : uint8_t { kNo, kYes };

// Older clients send an empty argument for no option. Redis tells replicas _FORCEKEEPDOCS.
inline Result<DropDocuments> read_drop_option(std::span<const Bytes> argv, DropDocuments usual) {
  DropDocuments fate = usual;
  for (const Bytes arg : argv.subspan(2)) {
    if (usual == DropDocuments::kNo && equal_ignore_case(arg, "dd")) {
      fate = DropDocuments::kYes;
    } else if (equal_ignore_case(arg, "keepdocs") || equal_ignore_case(arg, "_forcekeepdocs")) {
      fate = DropDocuments::kNo;
    } else if (!arg.empty()) {
      return Error{"Unknown argument"};
    }
  }
  return fate;
}

// The function of a row, from the body of its task.
template <search_service::SearchTask::Body kBody>
void as_task(Context& cx, Args args) {
  (new search_service::SearchTask(cx, args, kBody))->start();
}

constexpr uint64_t kReadsIndex = kReadonly | kSolo | kSearches;
constexpr uint64_t kChangesIndex = kWrite | kSolo | kSearches | kNotInRedis;

}  // namespace cobnut
