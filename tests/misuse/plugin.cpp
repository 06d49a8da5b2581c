// SPDX-License-Identifier: Apache-2.0
// A plugin with an engine, and with LOADER a program that loads and unloads it.
#ifdef LOADER
#include <dlfcn.h>

int main(int, char** argv) {
    void* const plugin = dlopen(argv[1], RTLD_NOW);
    if (plugin == nullptr) return 1;
    reinterpret_cast<void (*)()>(dlsym(plugin, "work"))();
    dlclose(plugin);
    return dlopen(argv[1], RTLD_NOW | RTLD_NOLOAD) == nullptr ? 0 : 2;
}
#else
#include <crdt/g_counter.hpp>
#include <gossip/engine.hpp>

extern "C" void work() {
    joinery::gossip::engine<joinery::crdt::g_counter> engine({.name = "plugin"}, 1);
    engine.tick({});
}
#endif
