// decree: the command line.
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <cstdlib>
#include <iostream>

#include "client/cli/context.h"
#include "client/cli/interrupt.h"

namespace {

// A file or a connection that is opened later would take the place of a closed standard stream, and
// get what is meant for that.
void KeepPlaces() {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    const int useless = stream == STDIN_FILENO ? O_WRONLY : O_RDONLY;
    if (fcntl(stream, F_GETFD) == -1) [[maybe_unused]]
      const int taken = open("/dev/null", useless);
  }
}

// `decree scan | head` is no error that anybody has to hear of.
bool ReaderHasLeft() {
  pollfd out{STDOUT_FILENO, 0, 0};
  return poll(&out, 1, 0) == 1 && (out.revents & POLLERR) != 0;
}

}  // namespace

int main(int argc, char** argv) {
  KeepPlaces();
  decree::cli::CatchInterrupts();
  std::ios::sync_with_stdio(false);
  decree::cli::Context context(std::cin, std::cout, std::cerr);
  context.out_is_terminal = decree::cli::IsTerminal(STDOUT_FILENO);
  context.out_columns = decree::cli::TerminalColumns(STDOUT_FILENO);
  context.err_is_terminal = decree::cli::IsTerminal(STDERR_FILENO);
  if (const char* token = std::getenv("DECREE_TOKEN")) context.token = token;
  const int exit = decree::cli::RunCli(std::vector<std::string>(argv + 1, argv + argc), context);
  if (std::cout.flush() || exit != decree::cli::kExitOk) return exit;
  if (!ReaderHasLeft()) std::cerr << "error: cannot write to standard output\n";
  return decree::cli::kExitError;
}
