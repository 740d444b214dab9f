#include "net/openssl.h"

#include <dlfcn.h>

#include <string>

namespace ashlar::net {
namespace {

constexpr char kOpenSslLibrary[] = "libssl.so." OPENSSL_MSTR(OPENSSL_SHLIB_VERSION);

template <typename Pointer>
bool resolve_function(void* library, const char* name, Pointer* pointer) {
  *pointer = reinterpret_cast<Pointer>(::dlsym(library, name));
  return *pointer != nullptr;
}

bool resolve_functions(void* library) {
  decltype(&::OPENSSL_version_major) major_version = nullptr;
  bool has_all = resolve_function(library, "OPENSSL_version_major", &major_version) &&
                 major_version() == OPENSSL_VERSION_MAJOR;
#define ASHLAR_RESOLVE(name) has_all = has_all && resolve_function(library, #name, &(name));
  ASHLAR_OPENSSL_FUNCTIONS(ASHLAR_RESOLVE)
#undef ASHLAR_RESOLVE
  return has_all;
}

bool find_openssl() {
  // A host such as Node exports its own OpenSSL, into which a second copy would call.
  if (resolve_functions(RTLD_DEFAULT)) return true;
  void* const library = ::dlopen(kOpenSslLibrary, RTLD_NOW | RTLD_LOCAL);
  return library != nullptr && resolve_functions(library);
}

}  // namespace

Status load_openssl() {
  static const bool is_loaded = find_openssl();
  if (is_loaded) return {};
  return Status::unsupported(std::string("TLS needs OpenSSL, but ") + kOpenSslLibrary +
                             " cannot be loaded");
}

}  // namespace ashlar::net
