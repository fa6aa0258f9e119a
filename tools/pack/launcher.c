// bin/cobnut and bin/cobnut-store of the tarball. It starts lib/PROGRAM through the bundled loader.
//
// A program can name its loader only by a fixed path, so this one is linked statically. It sets no
// LD_ variable, so no other program inherits the libraries. src/base/own_program.h relies on the
// names of the files.
//
// To link it with another glibc, run this for cobnut, and likewise for cobnut-store:
//   gcc -Os -s -static -DPROGRAM='"cobnut"' launcher.c -o cobnut
#define _GNU_SOURCE
#include <err.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { kCannotStart = 127 };  // the exit status of a shell or a loader in that case

static char* path_below(const char* root, const char* name) {
  char* path;
  if (asprintf(&path, "%s/%s", root, name) < 0) err(kCannotStart, "cannot start");
  return path;
}

static void set_default(const char* variable, const char* value) {
  if (setenv(variable, value, 0) != 0) err(kCannotStart, "cannot set %s", variable);
}

// The host's configuration may name plugins that were built for the host's own libraries.
static void use_bundled_plugins(const char* root) {
  set_default("OPENSSL_CONF", "/dev/null");
  set_default("GSS_MECH_CONFIG", "/dev/null");  // libpq tries Kerberos for each connection
  set_default("OPENSSL_MODULES", path_below(root, "lib/ossl-modules"));
  set_default("MARIADB_PLUGIN_DIR", path_below(root, "lib/libmariadb3/plugin"));
}

static void use_authorities_of_host(void) {
  static const char* const kFiles[] = {
      "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Alpine, Arch
      "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora, RHEL, Amazon Linux
      "/etc/pki/tls/certs/ca-bundle.crt",                   // their older releases
      "/etc/ssl/ca-bundle.pem",                             // SUSE
      "/etc/ssl/cert.pem",
  };
  for (size_t i = 0; i < sizeof kFiles / sizeof *kFiles; i++) {
    if (access(kFiles[i], R_OK) == 0) set_default("SSL_CERT_FILE", kFiles[i]);
  }
}

int main(int argc, char** argv) {
  static char self[PATH_MAX];
  if (readlink("/proc/self/exe", self, sizeof self - 1) < 0)
    err(kCannotStart, "cannot find this program by /proc/self/exe");
  const char* root = dirname(dirname(self));
  use_bundled_plugins(root);
  use_authorities_of_host();

  // The loader expands $ORIGIN to the program's directory. It would split that path at a colon.
  char* first[] = {argv[0],     "--library-path",    "$ORIGIN",
                   "--preload", "cobnut-preload.so", path_below(root, "lib/" PROGRAM)};
  char** words = calloc(sizeof first / sizeof *first + argc + 1, sizeof *words);
  if (words == NULL) err(kCannotStart, "cannot start");
  memcpy(mempcpy(words, first, sizeof first), argv + 1, argc * sizeof *argv);
  const char* loader = path_below(root, "lib/cobnut-loader");
  execv(loader, words);
  err(kCannotStart, "bin/ and lib/ of the tarball must stay together: cannot start %s", loader);
}
