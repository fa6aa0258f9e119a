"""Scenarios with a failover group. A client writes through the Service all the time, and no answered write may go."""
from __future__ import annotations

import contextlib
import random

from tests.harness import Client, resp
from tests.harness.marks import long, needs

from . import clusters, manifests
from .kubelet import CORE, RealKubernetes
from .kubernetes import DOMAIN, PASSWORD, Kubernetes, until
from .manifests import HELM, Values
from .pod import Pod
from .releases import check_refused

GROUP: Values = {"failover": {"enabled": True}, "config": {"cluster": {"cluster-node-timeout": 10_000}}}
NO_VOLUMES: Values = {"persistence": {"enabled": False}}


class ServiceRouter(clusters.PodRouter):
    """It reaches master-port as the Service does: at any pod that is ready and not deleted."""

    def any_node(self) -> str:
        pods = [pod for pod in list(self.kube.pods.values()) if pod.is_ready() and not pod.deleted.is_set()]
        return random.choice([pod.address for pod in pods] or ["nowhere"])

    def connect(self, node: str) -> Client:
        return self.kube.log_in(node, "master")

    def call_at(self, slot: int, *words: object) -> object:
        return self.exchange(self.any_node(), [words])


def writing(kube: Kubernetes) -> contextlib.AbstractContextManager[clusters.Writer]:
    return clusters.writing(kube, ServiceRouter)


def await_whole(kube: Kubernetes, members: int) -> None:
    wanted = {"failover_state": "ok", "failover_ready": "1", "failover_can_lose_one": "1",
              "failover_members": str(members), "failover_members_reachable": str(members)}
    until(f"the group has {members} members, and can lose one", lambda: len(kube.pods) == members and all(
        wanted.items() <= clusters.info(kube, number).items() for number in range(members)))
    kube.await_ready()


def release(kube: Kubernetes, members: int = 3, more: Values | None = None) -> None:
    kube.release(manifests.render(GROUP | {"failover": {"enabled": True, "members": members}} | (more or {})))
    await_whole(kube, members)


def check_no_crash(kube: Kubernetes) -> None:
    for pod in kube.pods.values():
        assert pod.starts == 1 and not pod.ended_by_probes, f"{pod.name} has crashed"


def drain_all_machines(kube: RealKubernetes) -> None:
    """Asks for all evictions at once, again and again. So only the disruption budget keeps them apart."""
    left = {pod["metadata"]["name"]: pod["spec"]["nodeName"] for pod in kube.api.call("GET", f"{CORE}/pods")["items"]
            if "subdomain" in pod["spec"]}
    for machine in left.values():
        kube.api.call("PATCH", f"/api/v1/nodes/{machine}", {"spec": {"unschedulable": True}})

    def evict() -> bool:
        for name in list(left):
            eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
            if kube.api.exchange("POST", f"{CORE}/pods/{name}/eviction", eviction)[0] < 300:
                del left[name]
        return not left

    old = set(kube.pods.values())
    until("all pods are evicted", evict, seconds=900, pause=0.5)
    until("all pods are replaced", lambda: not old & set(kube.pods.values()))


def upgrade_and_drain(kube: RealKubernetes, values: Values) -> str:
    stops: list[tuple[str, int]] = []  # each pod that was told to stop, and how many others had been ready

    def note_stop(pod: Pod) -> None:
        if pod in kube.pods.values():
            others = [other for other in kube.pods.values() if other is not pod and not other.deleted.is_set()]
            stops.append((pod.name, sum(other.answers["readiness", True] > 0 for other in others)))

    kube.start()
    notes = kube.deploy("install", values=GROUP | values)
    assert "cobnut-sentinel.shop.svc:26379" in notes, notes
    await_whole(kube, 3)
    check_refused(kube, "failover.enabled=true", "--set", "image.tag=next")
    kube.before_stop = note_stop
    with writing(kube) as writer:
        kube.deploy("upgrade", "--reuse-values", "--set", "config.network.maxclients=1000")
        await_whole(kube, 3)
        writer.await_progress()
        drain_all_machines(kube)
        await_whole(kube, 3)
        writer.await_progress()
        assert sorted(stops) == [(f"cobnut-{number // 2}", 2) for number in range(6)], stops
        check_no_crash(kube)
        return writer.check()


@long
@needs(HELM)
def helm_group_with_volumes(kube: RealKubernetes) -> str:
    """a failover group forms without a Job, and loses no key in an upgrade and in a drain of all its machines"""
    return upgrade_and_drain(kube, {})


@long
@needs(HELM)
def helm_group_without_volumes(kube: RealKubernetes) -> str:
    """the same without volumes, so that each pod comes back empty"""
    return upgrade_and_drain(kube, NO_VOLUMES)


def hand_over_to(kube: Kubernetes, number: int) -> None:
    def leads() -> bool:
        master = clusters.info(kube, 0).get("failover_master", "")
        if master and not master.startswith(f"cobnut-{number}."):
            with contextlib.suppress(OSError), kube.log_in(master.partition(":")[0]) as client:
                client.call("FAILOVER", "TO", f"cobnut-{number}.{DOMAIN}", kube.port)
        return master.startswith(f"cobnut-{number}.")

    until(f"pod {number} is the master", leads, pause=1)


@long
@needs(HELM)
def group_scaled(kube: Kubernetes) -> str:
    """the group grows to five, shrinks by its master and another pod, and grows onto the volumes that were left"""
    release(kube)
    first = set(kube.pods.values())
    with writing(kube) as writer:
        release(kube, 5)
        hand_over_to(kube, 4)
        for members in (3, 5):
            release(kube, members)
            writer.await_progress()
        assert first < set(kube.pods.values()), "scaling has replaced a pod"
        check_no_crash(kube)
        return writer.check()


@long
@needs(HELM)
def group_killed(kube: Kubernetes) -> str:
    """without volumes the group outlasts the kill of its master's container, and the loss of its master's machine"""
    release(kube, more=NO_VOLUMES)
    assert kube.ask(0, "CONFIG", "GET", "min-replicas-to-write") == [b"min-replicas-to-write", b"1"]
    with writing(kube) as writer:
        pod = kube.pods[clusters.pod_with_role(kube, "master")]
        pod.kill()
        until("the container runs again", lambda: pod.starts > 1)
        await_whole(kube, 3)
        writer.await_progress()
        kube.delete_pods([clusters.pod_with_role(kube, "master")], grace=False)
        writer.await_progress()
        kube.create_missing_pods()
        await_whole(kube, 3)
        writer.await_progress()
        return writer.check()


def members_job_succeeds(kube: Kubernetes, members: int) -> bool:
    """The Job before an upgrade, with one second to wait."""
    text = manifests.render({"failover": {"enabled": True, "members": members}})
    jobs = manifests.of_kind(kube.on_free_ports(text.replace('JOB_SECONDS, value: "240"', 'JOB_SECONDS, value: "1"')),
                             "Job")
    return kube.job_succeeds(next(job for job in jobs if job["metadata"]["name"] == "cobnut-members"))


@long
@needs(HELM)
def group_lost(kube: Kubernetes) -> None:
    """without volumes and most pods, a group is not scaled, and waits for TAKEOVER; without all pods it starts empty"""
    release(kube, more=NO_VOLUMES)
    master = clusters.pod_with_role(kube, "master")
    assert kube.ask(master, "SET", "key", 1) == b"OK"
    peers = kube.ask(master, "CONFIG", "GET", "failover-peers")
    kube.delete_pods([number for number in kube.pods if number != master], grace=False)
    until("the master is not ready", lambda: not kube.pods[master].is_ready())
    assert members_job_succeeds(kube, 3) and not members_job_succeeds(kube, 5)
    assert kube.ask(master, "CONFIG", "GET", "failover-peers") == peers
    kube.create_missing_pods()
    until("the group names the way out", lambda: "TAKEOVER" in clusters.info(kube, master)["failover_waits_for"])
    with contextlib.suppress(ConnectionError):
        assert kube.ask(master, "FAILOVER", "TAKEOVER") == b"OK"
    await_whole(kube, 3)
    assert [kube.ask(number, "GET", "key") for number in kube.pods] == [b"1"] * 3
    kube.delete_pods(list(kube.pods), grace=False)
    kube.create_missing_pods()
    await_whole(kube, 3)
    assert kube.ask(0, "DBSIZE") == 0


@long
@needs(HELM)
def group_encrypted(kube: Kubernetes) -> str:
    """a group begins with the keys of one server; all its ports speak TLS, and Sentinel's wants the password"""
    kube.create_certificate("certificate")
    tls: Values = {"tls": {"secret": "certificate", "clientCertificates": True}}
    kube.release(manifests.render(tls))
    assert kube.ask(0, "SET", "earlier", 1) == b"OK"
    kube.delete_pods([0])
    kube.manifests = []  # The release is uninstalled, and its volume stays.
    release(kube, more=tls)
    pod, question = kube.pods[1], ("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
    with Client(pod.ports["sentinel"], pod.address, tls=kube.tls, server_name=f"{pod.name}.{DOMAIN}") as sentinel:
        assert resp.is_error(sentinel.call(*question), "NOAUTH")
        assert sentinel.call("AUTH", PASSWORD) == b"OK"
        host, port = sentinel.call(*question)
    assert host.decode().endswith(f".{DOMAIN}") and int(port) == kube.port, (host, port)
    with writing(kube) as writer:
        release(kube, 4, tls)
        writer.await_progress()
        note = writer.check()
        assert writer.router.call("GET", "earlier") == b"1"
        return note
