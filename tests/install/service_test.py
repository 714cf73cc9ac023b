"""The systemd unit and the package's postinst script, without running systemd."""
import os
import subprocess
import sys
import tempfile
import unittest

from dockerfile import PACKAGING


def unit_settings(name="decreed.service"):
    with open(os.path.join(PACKAGING, name), encoding="utf-8") as file:
        return dict(line.strip().split("=", 1) for line in file
                    if "=" in line and not line.startswith("#"))


def postinst_commands(user_exists):
    """Runs the script with commands that only print their arguments."""
    with tempfile.TemporaryDirectory() as path:
        for name in ("getent", "groupadd", "useradd", "systemctl"):
            status = int(name == "getent" and not user_exists)
            with open(os.path.join(path, name), "w", encoding="utf-8") as file:
                file.write(f'#!/bin/sh\necho {name} "$@"\nexit {status}\n')
            os.chmod(file.name, 0o755)
        output = subprocess.run(["/bin/sh", os.path.join(PACKAGING, "postinst"), "configure"],
                                env={"PATH": path}, check=True, text=True,
                                stdout=subprocess.PIPE).stdout
    return {line.split()[0]: line.split()[1:] for line in output.splitlines()}


class ServiceTest(unittest.TestCase):
    def test_may_list_network_interfaces(self):
        self.assertIn("AF_NETLINK", unit_settings()["RestrictAddressFamilies"].split())

    def test_runs_as_a_fixed_user_and_group_that_can_own_a_key(self):
        commands = postinst_commands(user_exists=False)
        for command in ("groupadd", "useradd"):
            self.assertEqual(commands[command][-1], unit_settings()["User"])

    def test_the_data_directory_can_be_a_mount_point_and_stays_in_the_sandbox(self):
        unit = unit_settings()
        self.assertNotIn("DynamicUser", unit)  # It would make systemd rename the directory.
        self.assertEqual((unit["StateDirectory"], unit["ProtectSystem"], unit["RemoveIPC"]),
                         ("decree", "strict", "yes"))

    def test_init_creates_the_store_of_the_service_and_never_runs_by_itself(self):
        service, init = unit_settings(), unit_settings("decreed-init.service")
        self.assertEqual(init["ExecStart"], service["ExecStart"] + " --init")
        for name in ("Environment", "EnvironmentFile", "User", "StateDirectory", "UMask",
                     "LimitNOFILE"):
            self.assertEqual(init[name], service[name])
        self.assertNotIn("WantedBy", init)
        self.assertNotIn("init", " ".join(service.values()))

    def test_an_existing_user_is_kept(self):
        self.assertNotIn("useradd", postinst_commands(user_exists=True))


if __name__ == "__main__":
    sys.exit(unittest.main())
