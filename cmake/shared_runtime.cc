// What libashlar.so needs of libstdc++ beyond that of Debian 12. exports.map hides it.
#include <cxxabi.h>

#include <exception>
#include <string>

// The headers declare this instantiation as extern.
template void std::string::_M_replace_cold(char*, size_type, const char*, size_type, size_type);

// GCC calls this when an exception leaves a noexcept function.
// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" [[noreturn]] void __cxa_call_terminate(void* exception) noexcept {
  if (exception != nullptr) abi::__cxa_begin_catch(exception);
  std::terminate();
}
