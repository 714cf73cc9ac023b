/* A C program around an embedded store, for host_program_test.py: host_program CASE DIRECTORY. */
#include <decree/c.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

// NOLINTBEGIN(modernize-use-nullptr, concurrency-mt-unsafe): C, with one thread of its own.
static decree_t* db;

static int Put(void) { return decree_put(db, "k", 1, "v", 1, NULL, NULL, NULL); }

static void CloseAtExit(void) {
  printf("put at exit: %d\n", Put());
  decree_close(db);
  puts("closed");
}

static void SayGoodbye(void) { puts("goodbye"); }

/* The child leaves through exit(), with output still in its buffer. */
static int Fork(void) {
  int status = 0;
  const pid_t child = fork();
  if (child == 0) {
    atexit(SayGoodbye);
    printf("inherited: %s\n", Put() == DECREE_INVALID_ARGUMENT ? "refused" : "used");
    decree_close(db);
    exit(7);
  }
  waitpid(child, &status, 0);
  printf("child: %d\n", WIFEXITED(status) ? WEXITSTATUS(status) : -1);
  return Put();
}

/* A thread that does not block the signal would end the process. */
static int AwaitSignal(void) {
  sigset_t set;
  int taken = 0;
  sigemptyset(&set);
  sigaddset(&set, SIGTERM);
  sigprocmask(SIG_BLOCK, &set, NULL);
  kill(getpid(), SIGTERM);
  if (Put() != DECREE_OK || sigwait(&set, &taken) != 0) return 1;
  puts("taken");
  return 0;
}

int main(int argc, char** argv) {
  const char* const settings[] = {"shards=2", NULL};
  if (argc != 3) return 2;
  if (strcmp(argv[1], "close_at_exit") == 0) atexit(CloseAtExit);
  if (decree_open(argv[2], settings, &db, NULL) != DECREE_OK || Put() != DECREE_OK) return 1;
  if (strcmp(argv[1], "fork") == 0) return Fork();
  return strcmp(argv[1], "signal") == 0 ? AwaitSignal() : 0;
}
// NOLINTEND(modernize-use-nullptr, concurrency-mt-unsafe)
