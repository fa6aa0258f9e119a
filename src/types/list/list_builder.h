// Builds a new list element by element, for the keyspace that owns the given heap. A builder lives
// for one command. Owner: the thread that holds the shard.
#pragma once

#include <string>

#include "keyspace/keyspace.h"
#include "types/list/list.h"

namespace cobnut {

class ListBuilder {
 public:
  ListBuilder(CollectionHeap& heap, List::Limit limit, size_t plain_depth)
      : heap_(heap), limit_(limit), plain_depth_(plain_depth) {}
  ~ListBuilder();
  ListBuilder(const ListBuilder&) = delete;
  ListBuilder& operator=(const ListBuilder&) = delete;

  // Appends the element. Returns false if it is too large for any list.
  [[nodiscard]] bool add(const listpack::Element& element);
  // Appends all elements of a valid listpack as one node. Returns false if they do not fit a node,
  // and the caller must then add() them one by one.
  [[nodiscard]] bool add_pack(listpack::View pack);
  size_t size() const { return list_ == nullptr ? 0 : list_->elements(); }
  size_t bytes() const { return list_ == nullptr ? 0 : list_->bytes(); }  // memory usage

  // Returns the list for Keyspace::put(), and leaves the builder empty. A single small node is
  // copied into `bytes`. Otherwise the caller owns the returned List.
  // REQUIRES: the builder is not empty.
  Value take(std::string* bytes);
  // Stores the list under `key`, replacing any old value and TTL, and leaves the builder empty.
  // After kNoMemory the keyspace is unchanged. REQUIRES: the builder is not empty.
  [[nodiscard]] WriteResult put(Keyspace& keyspace, int db, const Key& key, Found found,
                                Event event);

 private:
  List& list();  // creates it at the first call

  CollectionHeap& heap_;
  const List::Limit limit_;
  const size_t plain_depth_;
  List* list_ = nullptr;
};

}  // namespace cobnut
