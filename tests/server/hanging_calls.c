// Preloaded into a server or client. Host names in .test mean loopback, and pair.test means
// 127.0.0.2 and then 127.0.0.1. While the file that ASHLAR_HANGS names exists, their lookups hang,
// and so does the listing or creation of a folder in "hanging/".
#define _GNU_SOURCE  // NOLINT(bugprone-reserved-identifier)
#include <dirent.h>
#include <dlfcn.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(&(name)))dlsym(RTLD_NEXT, #name))

static int hang_if_it_has(const char* name, const char* part) {
  const char* const file = getenv("ASHLAR_HANGS");
  if (file == NULL || name == NULL || strstr(name, part) == NULL) return 0;
  while (access(file, F_OK) == 0) usleep(10000);
  return 1;
}

int getaddrinfo(const char* name, const char* service, const struct addrinfo* req,
                struct addrinfo** pai) {
  const int needs_no_lookup = req != NULL && (req->ai_flags & AI_NUMERICHOST) != 0;
  if (needs_no_lookup || !hang_if_it_has(name, ".test"))
    return NEXT(getaddrinfo)(name, service, req, pai);
  if (strcmp(name, "pair.test") == 0 && NEXT(getaddrinfo)("127.0.0.2", service, req, pai) == 0) {
    while (*pai != NULL) pai = &(*pai)->ai_next;
  }
  return NEXT(getaddrinfo)("127.0.0.1", service, req, pai);
}

int mkdir(const char* path, mode_t mode) {
  hang_if_it_has(path, "/hanging/");
  return NEXT(mkdir)(path, mode);
}

DIR* opendir(const char* name) {
  hang_if_it_has(name, "/hanging/");
  return NEXT(opendir)(name);
}
