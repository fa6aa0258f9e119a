"""Plays Helm's hooks, the controllers of StatefulSets and Jobs, and DNS, for one release."""
from __future__ import annotations

import functools
import itertools
import os
import pathlib
import re
import ssl
import subprocess

from tests.harness import Client, Fixture, resp, waiting
from tests.harness.ports import BUS_PORT_ABOVE

from .manifests import NAMESPACE, Manifest, of_kind, parse, selects
from .pod import Pod, Surroundings

DOMAIN = f"cobnut-pods.{NAMESPACE}.svc.cluster.local"
# Every sign in it means something to a shell, to redis.conf, to TOML or to Kubernetes.
PASSWORD = "a \"b\" 'c' \\x41 $(POD_IP) `id` $HOME #\nport 1\nEND\n[é] %s"
# nss_wrapper crashes if two threads read a changed hosts file at once. This library is preloaded before it.
SERIAL_LOOKUPS = """
#include <dlfcn.h>
#include <pthread.h>
int getaddrinfo(void* host, void* port, void* hints, void* found) {
  static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  int (*next)(void*, void*, void*, void*) = dlsym(RTLD_NEXT, "getaddrinfo");
  pthread_mutex_lock(&mutex);
  const int result = next(host, port, hints, found);
  pthread_mutex_unlock(&mutex);
  return result;
}
"""
# Probes and the pauses between restarts make each step slow.
until = functools.partial(waiting.until, seconds=300, pause=0.1)


class Kubernetes(Fixture):
    def __init__(self, binary: str, directory: str, pace: float) -> None:
        super().__init__(binary, directory)
        folder = pathlib.Path(directory)
        self.port = self.free_port(4)
        self.addresses = (f"127.1.{number // 250}.{number % 250 + 1}" for number in itertools.count())
        self.hosts = folder / "hosts"
        self.hosts.touch()
        subprocess.run(["gcc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", folder / "serial.so", "-xc", "-"],
                       input=SERIAL_LOOKUPS, text=True, check=True)
        # nss_wrapper passes names that the file lacks to the C library. Without attempts, that asks no name server.
        environment = {"LD_PRELOAD": f"{folder}/serial.so libnss_wrapper.so", "NSS_WRAPPER_HOSTS": str(self.hosts),
                       "RES_OPTIONS": "attempts:0"}
        # A line break ends the file, as when an editor has written it.
        secrets = {"cobnut-password": {"password": PASSWORD.encode() + b"\n"},
                   "cobnut-node-secret": {"secret": b"the secret of these nodes\n"}}
        self.around = Surroundings(folder, {}, secrets, environment, {}, pace)
        self.add_image("", binary)
        self.manifests: list[Manifest] = []
        self.pods: dict[int, Pod] = {}  # of the StatefulSet, by their numbers
        self.tls: ssl.SSLContext | None = None  # for clients
        self.password = PASSWORD  # that clients give

    def add_image(self, name: str, binary: str) -> None:
        """The image without a name stands for all others."""
        self.around.images[name] = folder = self.around.folder / f"image-{len(self.around.images)}"
        folder.mkdir()
        (folder / "cobnut").symlink_to(binary)

    def create_certificate(self, secret: str) -> None:
        """A Secret as cert-manager makes it, for the names of all pods. Clients use TLS from now on."""
        key, certificate = self.around.folder / "tls.key", self.around.folder / "tls.crt"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=cobnut", "-addext", f"subjectAltName=DNS:*.{DOMAIN}", "-keyout", str(key),
                        "-out", str(certificate)], check=True, capture_output=True)
        self.around.secrets[secret] = {"tls.key": key.read_bytes(), "tls.crt": certificate.read_bytes(),
                                       "ca.crt": certificate.read_bytes()}
        self.tls = ssl.create_default_context(cafile=certificate)
        self.tls.load_cert_chain(certificate, key)

    def on_free_ports(self, text: str) -> list[Manifest]:
        """Other programs of this machine may listen on the chart's ports, at every address."""
        ports = {"6379": self.port, "9121": self.port + 1, "16379": self.port + BUS_PORT_ABOVE,
                 "6380": self.port + 2, "26379": self.port + 3}
        return parse(re.sub(rf"\b({'|'.join(ports)})\b", lambda found: str(ports[found[0]]), text))

    def apply(self, manifests: list[Manifest]) -> None:
        """As `kubectl apply` and `kubectl rollout status`, except that it does not wait for new pods."""
        self.manifests = manifests
        self.create_config_maps(manifests)
        spec = self.stateful_set()["spec"]
        assert spec["podManagementPolicy"] == "Parallel"
        surplus = [number for number in self.pods if number >= spec["replicas"]]
        self.delete_pods(surplus)
        self.create_missing_pods()
        for number in sorted(self.pods, reverse=True):
            if self.pods[number].template != spec["template"]:
                self.await_ready(spec.get("minReadySeconds", 0))
                self.delete_pods([number])
                self.create_missing_pods()

    def release(self, text: str) -> None:
        """As `helm upgrade --install --wait --wait-for-jobs`."""
        manifests = self.on_free_ports(text)
        action = "upgrade" if self.manifests else "install"
        self.run_hooks(manifests, f"pre-{action}")
        self.apply(manifests)
        for job in of_kind(manifests, "Job"):
            if "helm.sh/hook" not in job["metadata"].get("annotations", {}):
                assert self.job_succeeds(job), f"the Job {job['metadata']['name']} has failed"
        self.await_ready()
        self.run_hooks(manifests, f"post-{action}")
        self.await_ready()

    def run_hooks(self, manifests: list[Manifest], hook: str) -> None:
        hooks = [one for one in manifests
                 if hook in one["metadata"].get("annotations", {}).get("helm.sh/hook", "").split(",")]
        hooks.sort(key=lambda one: int(one["metadata"]["annotations"]["helm.sh/hook-weight"]))
        self.create_config_maps(hooks)
        for job in of_kind(hooks, "Job"):
            assert self.job_succeeds(job), f"the Job {job['metadata']['name']} has failed"

    def job_succeeds(self, job: Manifest) -> bool:
        """It gets one attempt."""
        template = job["spec"]["template"]
        once = template | {"spec": template["spec"] | {"restartPolicy": "Never"}}
        claims = {volume["name"]: self.around.folder / volume["persistentVolumeClaim"]["claimName"]
                  for volume in template["spec"].get("volumes", []) if "persistentVolumeClaim" in volume}
        pod = self.start_pod(job["metadata"]["name"], once, claims)
        until(f"the Job {pod.name} has ended", lambda: not pod.is_alive())
        return pod.process is not None and pod.process.returncode == 0

    def create_config_maps(self, manifests: list[Manifest]) -> None:
        for config_map in of_kind(manifests, "ConfigMap"):
            self.around.config_maps[config_map["metadata"]["name"]] = config_map["data"]

    def stateful_set(self) -> Manifest:
        (found,) = of_kind(self.manifests, "StatefulSet")
        return found

    def start_pod(self, name: str, template: Manifest, claims: dict[str, pathlib.Path]) -> Pod:
        """Each pod gets a new address, as in Kubernetes."""
        pod = Pod(name, next(self.addresses), template, claims, self.around)
        self.endings.callback(pod.delete, grace=False)
        pod.start()
        return pod

    def create_missing_pods(self) -> None:
        spec = self.stateful_set()["spec"]
        for number in set(range(spec["replicas"])) - set(self.pods):
            name = f"{self.stateful_set()['metadata']['name']}-{number}"
            claims = [claim["metadata"]["name"] for claim in spec.get("volumeClaimTemplates", [])]
            self.pods[number] = self.start_pod(name, spec["template"],
                                               {claim: self.around.folder / f"{claim}-{name}" for claim in claims})
        self.publish_names()

    def delete_pods(self, numbers: list[int], grace: bool = True) -> None:
        """All of them at once. Their claims stay."""
        for number in numbers:
            self.pods[number].deleted.set()
            if not grace:
                self.pods[number].kill()
        for number in numbers:
            self.pods[number].delete()
        self.pods = {number: pod for number, pod in self.pods.items() if number not in numbers}
        self.publish_names()

    def publish_names(self) -> None:
        """The records of the StatefulSet's headless Service."""
        name = self.stateful_set()["spec"]["serviceName"]
        (service,) = [one["spec"] for one in of_kind(self.manifests, "Service") if one["metadata"]["name"] == name]
        assert service["clusterIP"] == "None" and service["publishNotReadyAddresses"]
        self.write_hosts([(pod, name) for pod in self.pods.values()
                          if selects(service["selector"], pod.template["metadata"]["labels"])])

    def write_hosts(self, members: list[tuple[Pod, str]]) -> None:
        """DNS has these pods, each under its headless Service, and no other name."""
        fresh = self.hosts.with_suffix(".new")
        fresh.write_text("".join(f"{pod.address} {prefix}{service}.{NAMESPACE}.svc.cluster.local\n"
                                 for pod, service in members for prefix in (f"{pod.name}.", "")))
        # nss_wrapper reads the file again when its time has changed by a whole second.
        changed = self.hosts.stat().st_mtime + 1
        os.utime(fresh, (changed, changed))
        fresh.replace(self.hosts)

    def await_ready(self, for_seconds: float = 0) -> None:
        until("all pods are ready", lambda: all(pod.is_ready(for_seconds) for pod in self.pods.values()))

    def log_in(self, host: str, port: str = "redis") -> Client:
        """A client that has given the password. The host is a pod's address or name, and the port is a name."""
        pods = [pod for pod in list(self.pods.values()) if host in (pod.address, f"{pod.name}.{DOMAIN}")]
        if not pods:
            raise ConnectionError(f"no pod is at {host}")
        client = Client(pods[0].ports[port], pods[0].address, tls=self.tls, server_name=f"{pods[0].name}.{DOMAIN}")
        try:
            reply = client.call("AUTH", self.password)
            if resp.is_error(reply, "MASTERDOWN"):  # master-port has waited in vain, and closes the connection
                raise ConnectionError(reply)
            assert reply == b"OK", f"AUTH at {host}: {reply!r}"
        except BaseException:
            client.close()
            raise
        return client

    def ask(self, number: int, *words: object) -> object:
        with self.log_in(self.pods[number].address) as client:
            return client.call(*words)

    def describe(self) -> str:
        """The end of each log, for the report of a failure."""
        return "\n".join(line for log in sorted(self.around.folder.glob("*.log"))
                         for line in [f"--- {log.stem}", *log.read_text(errors="replace").splitlines()[-8:]])
