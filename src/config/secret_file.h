// Reads cluster-secret-file, which has one secret on each line. No error shows a part of the file.
// Any thread.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "config/options.h"

namespace cobnut {

constexpr size_t kSecretsMax = 2;  // the old and the new one during a rotation
constexpr size_t kSecretBytesMin = 16;
constexpr size_t kSecretFileBytesMax = 4096;

using Secrets = std::vector<std::string>;

// It ignores a byte order mark, empty lines, and the white space around a line.
Result<Secrets> parse_secrets(Bytes text);

// An empty path gives no secrets. An error names the file.
Result<Secrets> read_secret_file(const std::string& path);

// Checks the file, and whether the options about the secret fit the others.
// REQUIRES: the working directory is `dir`.
Status check_secret_options(const Options& options);
// The same for CONFIG SET. It reads the file only if the change needs that.
Status check_new_secret_options(const Options& before, const Options& after);

}  // namespace cobnut
