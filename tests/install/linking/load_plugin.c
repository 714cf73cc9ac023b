// Loads, calls and closes the plugin twice: load_plugin PATH
#include <dlfcn.h>
#include <stdio.h>

// NOLINTBEGIN(modernize-use-nullptr, concurrency-mt-unsafe): C, with one thread of its own.
int main(int argc, char** argv) {
  for (int i = 0; argc == 2 && i < 2; ++i) {
    void* plugin = dlopen(argv[1], RTLD_NOW);
    if (plugin == NULL) {
      puts(dlerror());
      return 1;
    }
    int (*count_visit)(void) = NULL;
    *(void**)&count_visit = dlsym(plugin, "CountVisit");
    printf("%d\n", count_visit());
    dlclose(plugin);
  }
  return 0;
}
// NOLINTEND(modernize-use-nullptr, concurrency-mt-unsafe)
