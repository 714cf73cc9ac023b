"""The container file and the Kubernetes manifest name what there is: flags, routes, packages."""
import glob
import os
import re
import subprocess
import sys
import unittest

import yaml

import dockerfile
from archive_cluster import Cluster, check_compose_cluster, compose_services

SOURCE = os.path.join(dockerfile.PACKAGING, "../..")
BUILD = os.environ.get("DECREE_BUILD", os.path.join(SOURCE, "build"))


def documents(path):
    with open(os.path.join(SOURCE, path), encoding="utf-8") as file:
        return list(yaml.safe_load_all(file))


def routes():
    return set(documents("server/openapi.yaml")[0]["paths"])


def flags():
    said = subprocess.run([os.path.join(BUILD, "decreed"), "--help"], check=True, text=True,
                          stdout=subprocess.PIPE).stdout
    return set(re.findall(r"--([a-z-]+[a-z])", said))


class DockerfileTest(unittest.TestCase):
    def test_copies_packages_that_cpack_makes(self):
        for rest in dockerfile.arguments("COPY"):
            for pattern in rest.split()[:-1]:
                found = glob.glob(os.path.join(BUILD, "packages", pattern))
                self.assertEqual(len(found), 1, f"{pattern}: {found}")

    def test_sets_variables_that_decreed_reads(self):
        names = {name.removeprefix("DECREE_").lower().replace("_", "-")
                 for name in dockerfile.environment()}
        self.assertLessEqual(names, flags())

    def test_opens_no_port_without_a_choice(self):
        command = [os.path.join(BUILD, "decreed"), "--check-config"]
        for choice, status in (([], 2), (["--insecure"], 0)):
            done = subprocess.run(command + choice, env=dockerfile.environment(), check=False,
                                  capture_output=True, text=True)
            self.assertEqual(done.returncode, status, done)

    def test_asks_a_route_for_its_health(self):
        [check] = dockerfile.arguments("HEALTHCHECK")
        self.assertIn(re.search(r"http://localhost:4780(/\S+)", check)[1], routes())

    def test_runs_as_the_user_that_it_makes(self):
        [user] = dockerfile.arguments("USER")
        self.assertIn(f"--uid {user} ", " ".join(dockerfile.arguments("RUN")))
        self.assertNotEqual(user, "0")

    def test_makes_its_user_before_the_package_does(self):
        commands = " ".join(dockerfile.arguments("RUN"))
        self.assertLess(commands.index("useradd"), commands.index("apt-get install"))


class ComposeTest(unittest.TestCase):
    def test_both_images_run_in_the_same_way(self):
        for word in ("USER", "VOLUME", "EXPOSE", "ENV", "HEALTHCHECK", "ENTRYPOINT"):
            of_build_stage = ["root"] if word == "USER" else []
            self.assertEqual(dockerfile.arguments(word, dockerfile.FROM_SOURCE),
                             of_build_stage + dockerfile.arguments(word))

    def test_builds_one_image_and_pulls_none(self):
        services = compose_services().values()
        self.assertEqual(len({service["image"] for service in services}), 1)
        self.assertEqual(sum("build" in service for service in services), 1)
        self.assertEqual({service["pull_policy"] for service in services}, {"never"})

    def test_publishes_its_ports_on_loopback_only(self):
        ports = [port for service in compose_services().values() for port in service["ports"]]
        self.assertEqual(len(set(ports)), 8)
        self.assertEqual({port.split(":")[0] for port in ports}, {"127.0.0.1"})

    def test_three_services_form_a_cluster_that_takes_the_fourth(self):
        with Cluster(BUILD) as cluster:
            check_compose_cluster(cluster)


class KubernetesTest(unittest.TestCase):
    def setUp(self):
        objects = documents("server/packaging/kubernetes.yaml")
        self.by_kind = {one["kind"]: one for one in objects}
        self.services = {one["metadata"]["name"]: one["spec"]
                         for one in objects if one["kind"] == "Service"}
        self.set = self.by_kind["StatefulSet"]["spec"]
        self.pod = self.set["template"]["spec"]
        [self.container] = self.pod["containers"]
        self.args = dict((arg.removeprefix("--").split("=", 1) + [""])[:2]
                         for arg in self.container["args"])

    def test_names_flags_that_decreed_has(self):
        self.assertLessEqual(set(self.args), flags())

    def test_probes_routes_at_the_port_that_serves_them(self):
        ports = {port["name"]: str(port["containerPort"]) for port in self.container["ports"]}
        for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
            asks = self.container[probe]["httpGet"]
            self.assertIn(asks["path"].partition("?")[0], routes())
            self.assertEqual(ports[asks["port"]], self.args["http"].rsplit(":", 1)[1])

    def test_all_parts_speak_of_the_same_pods(self):
        labels = self.set["template"]["metadata"]["labels"]
        self.assertEqual(self.set["selector"]["matchLabels"], labels)
        for service in self.services.values():
            self.assertEqual(service["selector"], labels)
        budget = self.by_kind["PodDisruptionBudget"]["spec"]
        self.assertEqual(budget["selector"]["matchLabels"], labels)

    def test_admits_only_its_own_pods_and_labelled_clients(self):
        labels = self.set["template"]["metadata"]["labels"]
        policy = self.by_kind["NetworkPolicy"]["spec"]
        self.assertEqual(policy["podSelector"]["matchLabels"], labels)
        [rule] = policy["ingress"]
        self.assertEqual(rule["from"], [{"podSelector": {"matchLabels": wanted}}
                                        for wanted in (labels, {"decree-client": "true"})])
        self.assertEqual({port["port"] for port in rule["ports"]},
                         {port["containerPort"] for port in self.container["ports"]})

    def test_nodes_find_each_other_before_they_are_ready(self):
        peers = self.services[self.set["serviceName"]]
        self.assertEqual((peers["clusterIP"], peers["publishNotReadyAddresses"]), ("None", True))
        self.assertEqual(self.set["podManagementPolicy"], "Parallel")

    def test_clients_have_a_service_of_ready_pods(self):
        self.assertNotIn("publishNotReadyAddresses", self.services["decree-client"])

    def test_a_pod_that_lags_holds_a_rollout_but_not_the_clients(self):
        startup = self.container["startupProbe"]
        self.assertEqual(startup["httpGet"]["path"], "/readyz?caught_up=true")
        self.assertGreater(startup["failureThreshold"] * startup["periodSeconds"], 7 * 86400)
        self.assertEqual(self.container["readinessProbe"]["httpGet"]["path"],
                         "/readyz?serving=true")

    def test_advertised_names_resolve_in_other_namespaces(self):
        fields = {variable["name"]: variable["valueFrom"]["fieldRef"]["fieldPath"]
                  for variable in self.container["env"]}
        self.assertEqual(fields, {"POD": "metadata.name", "NAMESPACE": "metadata.namespace"})
        for flag in ("advertise", "advertise-http"):
            self.assertEqual(self.args[flag].partition(":")[0],
                             f"$(POD).{self.set['serviceName']}.$(NAMESPACE).svc")

    def test_allows_the_names_that_it_gives_out(self):
        names = {"decree-client", "decree-client.$(NAMESPACE)",
                 self.args["advertise-http"].partition(":")[0]}
        self.assertLessEqual(names, set(self.args["allowed-hosts"].split(",")))

    def test_requests_cpu_and_memory(self):
        self.assertEqual(set(self.container["resources"]["requests"]), {"cpu", "memory"})

    def test_the_first_nodes_form_one_cluster(self):
        pods = [f"{self.by_kind['StatefulSet']['metadata']['name']}-{number}"
                for number in range(self.set["replicas"])]
        advertised = self.args["advertise"]
        self.assertEqual(self.args["join"].split(","),
                         [advertised.replace("$(POD)", pod) for pod in pods])
        self.assertEqual(int(self.args["bootstrap-expect"]), len(pods))

    def test_runs_the_image_as_its_user_on_its_volume(self):
        [user] = dockerfile.arguments("USER")
        context = self.pod["securityContext"]
        self.assertEqual({str(context["runAsUser"]), str(context["fsGroup"])}, {user})
        [mount] = self.container["volumeMounts"]
        self.assertEqual([mount["mountPath"]], dockerfile.arguments("VOLUME"))
        self.assertTrue(self.args["data"].startswith(mount["mountPath"] + "/"))
        [claim] = self.set["volumeClaimTemplates"]
        self.assertEqual(claim["metadata"]["name"], mount["name"])


if __name__ == "__main__":
    sys.exit(unittest.main())
