#include "client/src/transport/io_loop.h"

#include <boost/asio/post.hpp>
#include <chrono>
#include <random>

#include "client/src/boot_time.h"
#include "kv/base/host_process.h"
#include "kv/base/own_thread.h"
#include "kv/base/process_exit.h"

namespace decree::client {

std::shared_ptr<IoLoop> IoLoop::Start() {
  std::shared_ptr<IoLoop> loop(new IoLoop);
  loop->thread_ = StartThread([loop] {
    on_own_thread = true;
    loop->thread_id_ = std::this_thread::get_id();
    const PausableScope pausable([&loop] { boost::asio::post(loop->io_, PauseIfExiting); });
    loop->io_.run();
  });
  return loop;
}

IoLoop::IoLoop() : work_(io_.get_executor()), timer_(io_) {
  std::random_device device;
  random_ = Random((static_cast<std::uint64_t>(device()) << 32) ^ device());
}

// Runs on the loop's own thread if that outlived the owner.
IoLoop::~IoLoop() {
  if (thread_.joinable()) thread_.detach();
}

void IoLoop::Post(Task task) {
  ResumeForExitHandler();
  boost::asio::post(io_, std::move(task));
}

TimerId IoLoop::RunAt(Instant when, Task task) {
  if (stopping_) return {};
  const TimerId timer = timers_.Add(when, std::move(task));
  if (when < armed_) Arm();
  return timer;
}

void IoLoop::Arm() {
  armed_ = timers_.first();
  if (armed_ == kNever) return;
  // Re-arming aborts the wait before; the timer counts no suspend, so RunDue looks at the clock
  // again.
  timer_.expires_after(std::max(armed_ - Now(), Duration::zero()));
  timer_.async_wait([this](const boost::system::error_code& code) {
    if (!code) RunDue();
  });
}

void IoLoop::RunDue() {
  const Instant now = Now();
  while (timers_.first() <= now) timers_.RunFirst();
  Arm();
}

Instant IoLoop::Now() { return BootTime(); }

WallMs IoLoop::WallNow() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<WallMs>(std::chrono::duration_cast<milliseconds>(now).count());
}

void IoLoop::Stop() {
  auto stop = [self = shared_from_this()] {
    self->stopping_ = true;
    self->timers_.Clear();
    self->timer_.cancel();
    self->work_.reset();
  };
  if (OnThread()) {
    stop();
    thread_.detach();
    return;
  }
  Post(stop);
  if (on_own_thread) {
    thread_.detach();
  } else {
    thread_.join();
  }
}

}  // namespace decree::client
