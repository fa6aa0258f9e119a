#include "clients/owned_args.h"

#include <cstring>

namespace cobnut {

OwnedArgs::OwnedArgs(Args args) {
  size_t total = 0;
  for (const Bytes arg : args.argv()) {
    bytes_total_ += arg.size();
    if (args.big_arg(arg) == nullptr) total += arg.size();
  }
  const size_t views = args.size() * sizeof(Bytes);
  block_.reset(new char[views + total]);
  auto* const argv = reinterpret_cast<Bytes*>(block_.get());
  char* at = block_.get() + views;
  for (size_t i = 0; i < args.size(); i++) {
    if (BigArg* const big_arg = args.big_arg(args[i])) {
      argv[i] = args[i];
      big_args_.push_back(std::move(*big_arg));
    } else {
      if (!args[i].empty()) memcpy(at, args[i].data(), args[i].size());
      argv[i] = {at, args[i].size()};
      at += args[i].size();
    }
  }
  args_ = args.moved_to({argv, args.size()}, positions_);
  if (!big_args_.empty()) args_.set_big_args(&big_args_);
}

}  // namespace cobnut
