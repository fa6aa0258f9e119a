#include "commands/search/index_permissions.h"

#include "commands/search/search_support.h"
#include "executor/admission/access_check.h"
#include "search/schema/create.h"
#include "search_service/coordinator.h"

namespace cobnut {
namespace {

// "alias" stands for FT.ALIASADD, FT._ALIASDELIFX and so on.
bool has_verb(const CommandSpec& spec, Bytes verb) {
  return spec.name.substr(spec.name.starts_with("ft._") ? 4 : 3).starts_with(verb);
}

bool writes_documents(const CommandSpec& spec, std::span<const Bytes> argv) {
  if (!has_verb(spec, "drop")) return has_verb(spec, "node|write");
  Result<DropDocuments> fate = read_drop_option(
      argv, has_verb(spec, "dropindex") ? DropDocuments::kNo : DropDocuments::kYes);
  return fate.ok() && *fate == DropDocuments::kYes;
}

std::span<const Bytes> index_names_in(const CommandSpec& spec, std::span<const Bytes> argv) {
  if (has_verb(spec, "alias") || has_verb(spec, "list")) return argv.subspan(1);
  return argv.subspan(has_verb(spec, "cursor") ? 2 : 1, 1);
}

}  // namespace

bool may_use_indexes(const Server& server, const acl::User& user, const CommandSpec& spec,
                     std::span<const Bytes> argv) {
  const acl::KeyNeeds needs = writes_documents(spec, argv) ? acl::kReadsAndWrites : acl::kReads;
  const auto may_use = [&](const search::Definition& definition) {
    return may_use_prefixes(user, spec, argv, definition.prefixes, needs);
  };
  if (has_verb(spec, "node")) return may_use({.prefixes = {""}});
  if (has_verb(spec, "create")) {
    Result<search::Definition> definition = search::parse_create(argv.subspan(1));
    return !definition.ok() || may_use(*definition);
  }
  return std::ranges::all_of(index_names_in(spec, argv), [&](Bytes name) {
    const search_service::IndexPointer index =
        search_service::index_for(search_service::Indexes::of(server), name);
    return index == nullptr || may_use(index->definition());
  });
}

}  // namespace cobnut
