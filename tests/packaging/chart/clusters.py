"""Scenarios with a cluster. A client writes all the time, and every write that was answered must stay."""
import contextlib
import random
import threading
import time
from collections.abc import Iterator

from tests.harness import Client, Router, resp
from tests.harness.marks import long, needs
from tests.harness.slots import SLOTS, slot_of

from . import manifests
from .kubernetes import DOMAIN, Kubernetes, until
from .manifests import HELM

NODE_TIMEOUT_MS = 5000
PAUSE_SECONDS = 0.005  # after each write


class PodRouter(Router):
    """A node is the address or the name of a pod. After an error it asks a pod that is ready, as the Service would."""

    def __init__(self, kube: Kubernetes) -> None:
        super().__init__([])
        self.kube = kube

    def any_node(self) -> str:
        return random.choice([pod.address for pod in list(self.kube.pods.values()) if pod.is_ready()] or ["nowhere"])

    def node_at(self, host: str, port: int) -> str:
        return host

    def connect(self, node: str) -> Client:
        return self.kube.log_in(node)


class Writer(threading.Thread):
    def __init__(self, kube: Kubernetes, router_type: type[PodRouter] = PodRouter) -> None:
        super().__init__(daemon=True)
        self.router = router_type(kube)
        self.answered: list[int] = []
        self.errors = 0
        self.stopped = False

    def run(self) -> None:
        while not self.stopped:
            number = len(self.answered) + self.errors
            if self.router.call("SET", f"key:{number}", number) == b"OK":
                self.answered.append(number)
            else:
                self.errors += 1
            time.sleep(PAUSE_SECONDS)

    def await_progress(self) -> None:
        """Returns when writes to slots of all parts of the keyspace have been answered."""
        first = len(self.answered)
        until("writes are answered in all slots",
              lambda: len({slot_of(f"key:{number}") * 32 // SLOTS for number in self.answered[first:]}) == 32)

    def check(self) -> str:
        self.stopped = True
        self.join()
        for number in self.answered:
            until(f"key:{number} can be read", lambda: self.has(number))
        return f"{len(self.answered)} writes kept, {self.errors} errors"

    def has(self, number: int) -> bool:
        reply = self.router.call("GET", f"key:{number}")
        assert isinstance(reply, resp.Error) or reply == b"%d" % number, f"key:{number} was answered, and is {reply!r}"
        return not isinstance(reply, resp.Error)


@contextlib.contextmanager
def writing(kube: Kubernetes, router_type: type[PodRouter] = PodRouter) -> Iterator[Writer]:
    writer = Writer(kube, router_type)
    writer.start()
    try:
        writer.await_progress()
        yield writer
    finally:
        writer.stopped = True
        writer.join()
        writer.router.close()


def release(kube: Kubernetes, masters: int, **more: object) -> None:
    values = {"cluster": {"enabled": True, "masters": masters},
              "config": {"cluster": {"cluster-node-timeout": NODE_TIMEOUT_MS}}}
    kube.release(manifests.render(values | more))
    await_backups(kube, masters)


def info(kube: Kubernetes, number: int) -> dict[str, str]:
    fields: dict[str, str] = {}
    for words in (["INFO"], ["CLUSTER", "INFO"]):
        with contextlib.suppress(OSError):
            reply = kube.ask(number, *words)
            lines = reply.decode().splitlines() if isinstance(reply, bytes) else []
            fields.update(line.partition(":")[::2] for line in lines)
    return fields


def await_backups(kube: Kubernetes, masters: int) -> None:
    """All pods form one cluster, in which each master has a backup."""
    def holds() -> bool:
        infos = [info(kube, number) for number in kube.pods]
        wanted = {"cluster_state": "ok", "cluster_size": str(masters), "cluster_known_nodes": str(2 * masters)}
        backed = {"role": "master", "connected_slaves": "1", "cluster_backups_missing": "0"}
        return (all(wanted.items() <= one.items() for one in infos) and
                sum(backed.items() <= one.items() for one in infos) == masters)

    assert len(kube.pods) == 2 * masters
    until(f"{masters} masters have a backup each", holds)
    kube.await_ready()


def pod_with_role(kube: Kubernetes, role: str) -> int:
    return next(number for number in kube.pods if info(kube, number)["role"] == role)


@long
@needs(HELM)
def cluster_killed(kube: Kubernetes) -> str:
    """the cluster comes up with backups, and loses no answered write when containers and pods are killed"""
    release(kube, 3)
    with writing(kube) as writer:
        for role in ("master", "slave"):
            pod = kube.pods[pod_with_role(kube, role)]
            starts = pod.starts
            pod.kill()
            until("the container runs again", lambda: pod.starts > starts)
            await_backups(kube, 3)
            writer.await_progress()
        # The machine of a master is gone. Its backup takes over, and the pod comes back at another address.
        kube.delete_pods([pod_with_role(kube, "master")], grace=False)
        writer.await_progress()
        kube.create_missing_pods()
        await_backups(kube, 3)
        writer.await_progress()
        assert not any(pod.ended_by_probes for pod in kube.pods.values())
        return writer.check()


@long
@needs(HELM)
def cluster_restarted(kube: Kubernetes) -> str:
    """an upgrade replaces pod after pod; then all stop at once, and come back at new addresses"""
    release(kube, 3)
    with writing(kube) as writer:
        before = set(kube.pods.values())
        release(kube, 3, podLabels={"version": "next"})
        assert not before & set(kube.pods.values())
        writer.await_progress()
        kube.delete_pods(list(kube.pods))
        kube.create_missing_pods()
        await_backups(kube, 3)
        writer.await_progress()
        return writer.check()


@long
@needs(HELM)
def cluster_encrypted(kube: Kubernetes) -> str:
    """Jobs, nodes and clients use TLS with certificates on both sides, and redirects name hosts"""
    kube.create_certificate("certificate")
    release(kube, 3, tls={"secret": "certificate", "clientCertificates": True})
    assert any(f".{DOMAIN}:" in str(kube.ask(number, "GET", "key")) for number in kube.pods)
    with writing(kube) as writer:
        return writer.check()


def shrink_succeeds(kube: Kubernetes) -> bool:
    """The Job before an upgrade to three masters."""
    jobs = manifests.of_kind(kube.on_free_ports(manifests.render({"cluster": {"enabled": True}})), "Job")
    return kube.job_succeeds(next(job for job in jobs if job["metadata"]["name"] == "cobnut-shrink"))


@needs(HELM)
def silent_pods(kube: Kubernetes) -> None:
    """while no pod answers, the Job before an upgrade succeeds only if it knows that no pod is removed"""
    assert not shrink_succeeds(kube)
    kube.hosts.write_text("127.0.0.1 kubernetes.default.svc.cluster.local\n")
    assert shrink_succeeds(kube)
    for pods, succeeds in [("8", False), ("6", True)]:
        kube.around.config_maps["cobnut"] = {"pods": pods}
        assert shrink_succeeds(kube) == succeeds, pods


@long
@needs(HELM)
def cluster_scaled(kube: Kubernetes) -> str:
    """the cluster grows, shrinks by two backups, and grows onto the volumes that were left"""
    release(kube, 3)
    with writing(kube) as writer:
        before = set(kube.pods.values())
        release(kube, 4)
        assert before < set(kube.pods.values()), "growing has replaced a pod"
        make_backups_of_two_masters(kube, [6, 7])
        kube.write_hosts([])
        assert not shrink_succeeds(kube), "the Job has succeeded while DNS fails"
        kube.publish_names()
        release(kube, 3)
        writer.await_progress()
        release(kube, 4)
        writer.await_progress()
        return writer.check()


def make_backups_of_two_masters(kube: Kubernetes, numbers: list[int]) -> None:
    """The worst case for shrinking: without these pods there is a master too many, and two masters lack a backup."""
    def replica_of(master: int) -> int:
        address = kube.pods[master].address
        return next(number for number in kube.pods if info(kube, number).get("master_host") == address)

    def node_id(number: int) -> object:
        return kube.ask(number, "CLUSTER", "MYID")

    for first, second in (numbers, numbers[::-1]):
        if info(kube, first)["role"] == "master" and replica_of(first) == second:  # one group: exchange its replica
            other = next(number for number in kube.pods if number != first and info(kube, number)["role"] == "master")
            assert kube.ask(replica_of(other), "CLUSTER", "REPLICATE", node_id(first)) == b"OK"
            assert kube.ask(second, "CLUSTER", "REPLICATE", node_id(other)) == b"OK"
            await_backups(kube, len(kube.pods) // 2)
    for number in numbers:
        if info(kube, number)["role"] == "master":
            assert kube.ask(replica_of(number), "CLUSTER", "FAILOVER") == b"OK"
            until(f"pod {number} is a backup", lambda: info(kube, number)["role"] == "slave")
            await_backups(kube, len(kube.pods) // 2)
