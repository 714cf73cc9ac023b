#include "server/net/address.h"

#include <gtest/gtest.h>
#include <ifaddrs.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include <boost/asio/ip/address.hpp>
#include <thread>

namespace decree::net {
namespace {

// Which one it is depends on the machine; that others may dial it does not.
TEST(AddressTest, WhoListensEverywhereNamesAnAddressOfTheSameKind) {
  const auto v4 = boost::asio::ip::make_address(OwnHost("0.0.0.0"));
  EXPECT_TRUE(v4.is_v4()) << v4;
  EXPECT_FALSE(v4.is_unspecified());
  EXPECT_FALSE(boost::asio::ip::make_address(OwnHost("::")).is_unspecified());
}

// What systemd's RestrictAddressFamilies does, for the calling thread.
bool ForbidNetlink() {
  sock_filter filter[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
                          BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_socket, 0, 3),
                          BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, args)),
                          BPF_JUMP(BPF_JMP | BPF_JEQ, AF_NETLINK, 0, 1),
                          BPF_STMT(BPF_RET, SECCOMP_RET_ERRNO | EAFNOSUPPORT),
                          BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW)};
  const sock_fprog program{std::size(filter), filter};
  return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
         prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

TEST(AddressTest, TheSameAddressIsFoundWithoutNetlink) {
  const std::string expected = OwnHost("0.0.0.0");
  std::thread([&expected] {
    ASSERT_TRUE(ForbidNetlink());
    ifaddrs* none = nullptr;
    ASSERT_NE(getifaddrs(&none), 0);
    EXPECT_EQ(OwnHost("0.0.0.0"), expected);
  }).join();
}

}  // namespace
}  // namespace decree::net
