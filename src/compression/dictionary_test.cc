#include "compression/dictionary.h"

#include <doctest/doctest.h>

#include <thread>
#include <vector>

#include "compression/testing/test_records.h"

namespace cobnut::compression {
namespace {

using testing::noise;
using testing::record_of_shape;

std::string compressed_by(const Dictionary& dictionary, const std::string& text) {
  std::string buffer(text.size(), '\0');
  return std::string(dictionary.compress(text, buffer.data()));
}

std::string plain_of(Bytes compressed) {
  std::string text(plain_size(compressed), '\0');
  decompress(compressed, text.data());
  return text;
}

TEST_CASE("a dictionary comes from a sample of any size, and gives back what it has compressed") {
  for (const uint32_t count : {1, 5, 300}) {
    std::vector<std::string> sample;
    for (uint32_t i = 0; i < count; i++) sample.push_back(record_of_shape(i));
    const DictionaryPointer dictionary = Dictionary::train(sample, 7);
    CHECK(compressed_by(*dictionary, noise(1, 500)).empty());
    for (const std::string& text : {record_of_shape(999), std::string(kValueBytesMax, 'x')}) {
      const std::string compressed = compressed_by(*dictionary, text);
      CHECK(compressed.size() < text.size() / 4);
      CHECK(&dictionary_of(compressed) == dictionary.get());
      CHECK(plain_of(compressed) == text);
      std::string buffer(text.size(), '\0');
      CHECK(plain_of(Recompressor(9).compress(*dictionary, text, buffer.data())) == text);
    }
  }
}

TEST_CASE("a value that begins like a dictionary of zstd is only text") {
  const std::string sample[] = {"\x37\xa4\x30\xec" + record_of_shape(1)};
  const DictionaryPointer dictionary = Dictionary::train(sample, 0);
  REQUIRE(dictionary != nullptr);
  CHECK(plain_of(compressed_by(*dictionary, sample[0])) == sample[0]);
}

TEST_CASE("ids run out and come back, and the last dictionary frees the contexts of all threads") {
  const std::string sample[] = {record_of_shape(1)};
  std::vector<DictionaryPointer> all;
  while (DictionaryPointer next = Dictionary::train(sample, 3)) all.push_back(std::move(next));
  CHECK(all.size() == Dictionary::kIds);
  CHECK(count_dictionaries(3) == Dictionary::kIds);
  CHECK(count_dictionaries(4) == 0);
  all[9] = nullptr;
  all[9] = Dictionary::train(sample, 3);
  CHECK(all[9]->id() == 9);
  const size_t without_contexts = bytes_of_dictionaries();
  CHECK(plain_of(compressed_by(*all.back(), sample[0])) == sample[0]);
  CHECK(bytes_of_dictionaries() > without_contexts);
  std::thread([&] { all.clear(); }).join();
  CHECK(bytes_of_dictionaries() == 0);
}

}  // namespace
}  // namespace cobnut::compression
