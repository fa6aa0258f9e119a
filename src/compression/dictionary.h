// A zstd dictionary, and the form of a value that it has compressed:
//
//   [id of the dictionary, 1 B] [one zstd frame, whose header has the plain size]
//
// No file or message holds this form (Z1).
//
// One table for the process leads from an id to its dictionary, so a reader needs nothing but the
// bytes. Each thread has its own zstd contexts, of about 100 KB each; compressing 1 MiB takes 600
// KB. The contexts of all threads are freed with the last dictionary.
//
// Any thread. Cost: a dictionary takes 175 KB, and about 0.2 s to train.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "base/bytes.h"

namespace cobnut::compression {

constexpr size_t kValueBytesMin = 64, kValueBytesMax = 1 << 20;  // other strings stay plain
constexpr bool has_fitting_size(size_t bytes) {
  return bytes >= kValueBytesMin && bytes <= kValueBytesMax;
}

class Dictionary;
using DictionaryPointer = std::shared_ptr<const Dictionary>;

class Dictionary : public std::enable_shared_from_this<Dictionary> {
 public:
  static constexpr size_t kIds = 256;

  // nullptr: there is no memory, or all ids are taken. REQUIRES: there is a value.
  static DictionaryPointer train(std::span<const std::string> values, uint8_t map);
  ~Dictionary();

  uint8_t id() const { return id_; }           // a later dictionary may get it again
  uint64_t serial() const { return serial_; }  // no other dictionary ever has it
  uint8_t map() const { return map_; }         // the number of the map that it was trained for

  // Writes at most `room` bytes to `to`, and returns them. Empty: they do not fit, or there is no
  // memory.
  Bytes compress(Bytes text, char* to, size_t room) const;
  Bytes compress(Bytes text, char* to) const { return compress(text, to, text.size()); }
  static size_t room_for_any(size_t text_bytes);  // is enough even if the text grows

 private:
  friend class Recompressor;
  friend void decompress(Bytes compressed, char* to);
  struct Tables;

  Dictionary(std::unique_ptr<const Tables> tables, uint8_t id, uint64_t serial, uint8_t map);

  const std::unique_ptr<const Tables> tables_;
  const uint64_t serial_;
  const uint8_t id_, map_;
};

// -- REQUIRES: somebody keeps the dictionary of `compressed` alive during the call (Z2)
const Dictionary& dictionary_of(Bytes compressed);
size_t plain_size(Bytes compressed);
void decompress(Bytes compressed, char* to);  // writes plain_size() bytes

// Compresses at a higher level than Dictionary::compress(), into the same form. It prepares each
// dictionary once, which takes up to 1 MB. Owner: one thread.
class Recompressor {
 public:
  explicit Recompressor(int level);
  ~Recompressor();

  Bytes compress(const Dictionary& dictionary, Bytes text, char* to);

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

// A quick test before training: whether these values shrink by an eighth as one text.
bool shrink_together(std::span<const std::string> values);

// -- of the whole process
size_t count_dictionaries(std::optional<uint8_t> map);  // nothing: of all maps
size_t bytes_of_dictionaries();                         // with the contexts

}  // namespace cobnut::compression
