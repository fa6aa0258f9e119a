#include "clients/owned_args.h"

#include <cstring>

namespace cobnut {

OwnedWords::OwnedWords(Args args) {
  size_t total = 0;
  for (const Bytes word : args.words()) {
    bytes_total_ += word.size();
    if (args.long_word(word) == nullptr) total += word.size();
  }
  const size_t views = args.size() * sizeof(Bytes);
  block_.reset(new char[views + total]);
  auto* const words = reinterpret_cast<Bytes*>(block_.get());
  char* at = block_.get() + views;
  for (size_t i = 0; i < args.size(); i++) {
    if (LongWord* const long_word = args.long_word(args[i])) {
      words[i] = args[i];
      long_words_.push_back(std::move(*long_word));
    } else {
      if (!args[i].empty()) memcpy(at, args[i].data(), args[i].size());
      words[i] = {at, args[i].size()};
      at += args[i].size();
    }
  }
  args_ = args.moved_to({words, args.size()}, positions_);
  if (!long_words_.empty()) args_.set_long_words(&long_words_);
}

}  // namespace cobnut
