// Whether a migration may begin, by what this node knows of its cluster. The errors are replies
// without "ERR ". Where Valkey has the same case, they have its text.
#pragma once

#include "server_state/slot_migrations.h"

namespace cobnut::cluster {

constexpr size_t kMigrationRangesMax = 1024;  // keeps the record of a migration small

Status check_exports(const ClusterView& view, const std::vector<ExportRequest>& requests);
Status check_import(const ClusterView& view, const ImportRequest& request);

}  // namespace cobnut::cluster
