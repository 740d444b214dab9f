// What libashlar.so needs of libstdc++ beyond that of Debian 12. exports.map hides it.
#include <cxxabi.h>

#include <exception>

// GCC calls this when an exception leaves a noexcept function.
// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" [[noreturn]] void __cxa_call_terminate(void* exception) noexcept {
  if (exception != nullptr) abi::__cxa_begin_catch(exception);
  std::terminate();
}
