// Loads and unloads a plug-in.
// Usage: loader PLUGIN
#include <dlfcn.h>

#include <thread>

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  for (int round = 0; round < 3; ++round) {
    void* plugin = nullptr;
    // A plug-in stays loaded while a thread has thread_local objects of it.
    std::thread([&] { plugin = dlopen(argv[1], RTLD_NOW); }).join();
    if (plugin == nullptr || dlclose(plugin) != 0) return 1;
  }
}
