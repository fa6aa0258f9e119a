// Keeps secrets out of the process list, which other users of the machine can read.
#pragma once

#include <span>

namespace cobnut {

// Overwrites with stars whatever may be a secret in the arguments of main(). The caller works with
// a copy that it has made before.
void hide_secret_arguments(std::span<char* const> arguments);

}  // namespace cobnut
