// What a node of a cluster needs beside the log that `cobnut --restore` has built.
#pragma once

#include <string>

#include "archive/restore.h"
#include "base/result.h"
#include "config/options.h"

namespace cobnut {

// Writes the nodes.conf of a new master that has the restored slots, and knows no other node. It
// keeps the shard's id, by which the archive and the records of slot migrations name the shard.
// A node that knows others keeps its file, as with a restored BACKUP. Outside of a cluster, this
// does nothing.
Status prepare_restored_node(const Options& options, const std::string& dir,
                             const archive::Restored& restored);

}  // namespace cobnut
