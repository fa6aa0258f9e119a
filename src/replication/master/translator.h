// Rewrites the stream of commands for one replica that is not Cobnut.
//
// The backlog holds one stream for all replicas, in the form that Cobnut reads (converter.h). These
// things differ for other servers:
//
//   field TTLs        HPEXPIREAT and HPERSIST come out of their ECHO, if the replica knows them
//   extended streams  their commands come out if the replica knows them, and else their fallbacks
//   rename-command    a command gets its new name
//
// It stops before a command that would leave the replica with less than the master, unless the
// operator has accepted that.
//
// A rewritten command ends at the same offset as the original. So offsets mean the same on all
// servers, and a partial resync works between any two of them. A command that gets shorter has
// empty lines before it, which every replica skips. A command that gets longer takes the place of
// empty lines that the converter has left there. Without that room it keeps its original name.
//
// Only the head of each command is read. Owner: the replication thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "rdb/losses.h"
#include "replication/master/backlog.h"
#include "replication/master/renames.h"

namespace cobnut::replication {

class Translator {
 public:
  struct Target {
    std::string name;  // The replica's name in log lines.
    bool knows_field_ttls = false;
    bool knows_extended_streams = false;
    rdb::Losses refused_losses = 0;
    bool counts_offsets = true;  // False after SYNC. Such a replica gets no empty lines.
    Renames renames;
  };
  explicit Translator(Target target) : target_(std::move(target)) {}

  // The loss before which the translation has stopped for good, or 0.
  rdb::Losses refused() const { return refused_; }

  // Appends the translation of the next bytes of the stream, which may end anywhere. The first
  // bytes begin with a command. If they do not, the rest of the stream is only copied.
  void translate(Bytes bytes, std::string& out);
  // Translates from the backlog until `out` has something, or nothing is left.
  // REQUIRES: !reader.is_lost()
  void translate(Backlog::Reader& reader, std::string& out);

 private:
  // The argument count and the name that begin a command, as in "*3\r\n$3\r\nSET\r\n".
  struct Head {
    uint64_t argc;
    Bytes name;
  };
  class Scanner;

  // These three parse the next piece of the stream. They return false if they need more bytes.
  bool take_arg(Bytes& bytes, std::string& out);
  bool take_command(Bytes& bytes, std::string& out);
  bool give_up(const Scanner& scanner, std::string& out);

  void write_head(const Head& head, size_t room, std::string& out);
  bool unwraps(Bytes mark, Bytes command) const;
  rdb::Losses losses_of(Bytes mark, Bytes command) const;

  const Target target_;
  std::string held_;        // An incomplete head or length, kept until more bytes arrive.
  size_t empty_lines_ = 0;  // Bytes of empty lines before the next command.
  uint64_t to_copy_ = 0;    // Bytes that are copied unchanged next.
  size_t to_drop_ = 0;      // Bytes that are skipped once to_copy_ is 0.
  uint64_t args_left_ = 0;  // Arguments of the current command that are not parsed yet.
  rdb::Losses refused_ = 0;
};

}  // namespace cobnut::replication
