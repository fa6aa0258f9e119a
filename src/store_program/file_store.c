// A store for Cobnut that keeps each key in a file. It is the example of cobnut/store.h.
//
//   cc -pthread -o file-store file_store.c
//   ./file-store DIRECTORY --listen /run/my-store.sock
//
// A file has the expiry in its first 8 bytes, and then the value.
#include <cobnut/store.h>
#include <ctype.h>
#include <fcntl.h>

enum { NAME_BYTES = 256 };
static const char kUnfinished[] = "unfinished.tmp";  // no key's name has a dot

static cobnut_result result(cobnut_status status, const char* cause) {
  const cobnut_result made = {status, cause};
  return made;
}

static cobnut_result failure(void) { return result(COBNUT_AWAY, strerror(errno)); }

// All except letters and digits are percent-encoded, so a key such as ../x is only a name.
// Returns 0 if the key is empty or too long.
static int name_of(cobnut_bytes key, char name[NAME_BYTES]) {
  size_t size = 0;
  for (size_t i = 0; i < key.size; i++) {
    const unsigned char byte = (unsigned char)key.data[i];
    size += (size_t)snprintf(name + size, NAME_BYTES - size, isalnum(byte) ? "%c" : "%%%02X", byte);
    if (size >= NAME_BYTES) return 0;
  }
  return size > 0;
}

static cobnut_result get(void* state, cobnut_bytes key, cobnut_bytes* value, int64_t* expires_ms) {
  char name[NAME_BYTES];
  struct stat status;
  if (!name_of(key, name)) return result(COBNUT_ABSENT, NULL);
  const int file = openat(*(int*)state, name, O_RDONLY);
  if (file < 0) return errno == ENOENT ? result(COBNUT_ABSENT, NULL) : failure();
  int is_read = fstat(file, &status) == 0 && read(file, expires_ms, 8) == 8;
  if (is_read) {
    value->size = (size_t)status.st_size - 8;
    value->data = (char*)malloc(value->size + 1);
    is_read = value->data != NULL && read(file, value->data, value->size) == (ssize_t)value->size;
    if (!is_read) free(value->data);
  }
  close(file);
  return is_read ? result(COBNUT_OK, NULL) : result(COBNUT_AWAY, "cannot read the key's file");
}

// After a crash, the key has its old value or the whole new one.
static cobnut_result put(void* state, cobnut_bytes key, cobnut_bytes value, int64_t expires_ms) {
  const int directory = *(int*)state;
  char name[NAME_BYTES];
  if (!name_of(key, name)) return result(COBNUT_REFUSED, "the key is empty or too long");
  const int file = openat(directory, kUnfinished, O_WRONLY | O_CREAT | O_TRUNC, 0600);
  if (file < 0) return failure();
  const int is_written = write(file, &expires_ms, 8) == 8 &&
                         write(file, value.data, value.size) == (ssize_t)value.size &&
                         fsync(file) == 0;
  close(file);
  if (!is_written) return result(COBNUT_AWAY, "cannot write the key's file");
  if (renameat(directory, kUnfinished, directory, name) != 0) return failure();
  return fsync(directory) == 0 ? result(COBNUT_OK, NULL) : failure();
}

static cobnut_result remove_key(void* state, cobnut_bytes key) {
  const int directory = *(int*)state;
  char name[NAME_BYTES];
  if (!name_of(key, name)) return result(COBNUT_ABSENT, NULL);
  if (unlinkat(directory, name, 0) != 0) {
    return errno == ENOENT ? result(COBNUT_ABSENT, NULL) : failure();
  }
  return fsync(directory) == 0 ? result(COBNUT_OK, NULL) : failure();
}

static void destroy(void* state) { close(*(int*)state); }

int main(int argc, char** argv) {
  int directory = argc > 1 ? open(argv[1], O_RDONLY | O_DIRECTORY) : -1;
  if (directory < 0) {
    fputs("usage: file-store DIRECTORY --listen PATH; the directory must exist\n", stderr);
    return 1;
  }
  const cobnut_store store = {&directory, get, put, remove_key, destroy};
  return cobnut_store_main(&store, argc - 1, argv + 1);
}
