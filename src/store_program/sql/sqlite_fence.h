// Implements a fence name with a file beside the SQLite database. It has three fields:
//
//   token   48 bytes   each transaction of the holder compares it with its own
//   token   48 bytes   older programs overwrite only the first, so a difference voids the owner
//   owner   the rest
//
// While the holder lives, it locks the byte of that file whose offset is the hash of its token. So
// its successor can take the name without waiting for that lock.
#pragma once

#include <optional>
#include <string>

#include "base/descriptor.h"
#include "store_program/sql/database.h"

namespace cobnut::store_program {

class SqliteFence {
 public:
  // REQUIRES: the caller has the database's write lock. After a failure it calls release().
  MaybeFailure take(const std::string& database, const FenceRequest& request, Claim& claim);
  void release() { file_.reset(); }
  MaybeFailure check() const;  // Q1
  bool has_successor() const { return read_token().value_or(token_) != token_; }

 private:
  MaybeFailure judge_past(const std::string& owner, Claim& claim) const;
  std::optional<std::string> read_token() const;

  std::string path_;
  std::string token_;
  Descriptor file_;  // open while the session holds the name
};

}  // namespace cobnut::store_program
