"""What a command has changed outlives a pod, and reaches all members of a group."""
from __future__ import annotations

from tests.harness import Client, resp
from tests.harness.marks import long, needs

from . import clusters, groups, manifests
from .kubernetes import PASSWORD, Kubernetes, until
from .manifests import HELM, Values

SECRETS = {"group": {"secret": b"the secret of this group\n"}, "users": {"users.acl": b"user intern on >pw +@all\n"}}
USERS: Values = {"users": {"secret": "users"}}


def release_group(kube: Kubernetes, more: Values | None = None) -> int:
    """Returns the number of the master's pod."""
    kube.around.secrets.update(SECRETS)
    groups.release(kube, more=more)
    return clusters.pod_with_role(kube, "master")


def order(kube: Kubernetes, number: int, *words: object) -> None:
    """A new master may not have read the settings of the other members yet."""
    def is_done() -> bool:
        reply = kube.ask(number, *words)
        assert reply == b"OK" or resp.is_error(reply, "TRYAGAIN"), f"{words}: {reply!r}"
        return reply == b"OK"

    until(f"pod {number} accepts {words}", is_done)


def admitting(kube: Kubernetes, user: str, password: str = "pw") -> list[int]:
    """The numbers of the pods at which the user can log in."""
    def admits(number: int) -> bool:
        with Client(kube.port, kube.pods[number].address) as client:
            return bool(client.call("AUTH", user, password) == b"OK")

    return sorted(filter(admits, kube.pods))


def change_users(kube: Kubernetes, number: int) -> None:
    order(kube, number, "ACL", "SETUSER", "shop", "on", ">pw", "+@all")
    assert kube.ask(number, "ACL", "DELUSER", "intern") == 1


def check_users(kube: Kubernetes) -> None:
    assert admitting(kube, "shop") == sorted(kube.pods) and not admitting(kube, "intern")


def replace(kube: Kubernetes, numbers: list[int]) -> None:
    """Kills these pods of a group, and waits for their successors."""
    kube.delete_pods(numbers, grace=False)
    kube.create_missing_pods()
    groups.await_whole(kube, 3)


@needs(HELM)
def server_keeps(kube: Kubernetes) -> None:
    """a new pod has the users and the password that commands have left; a reload keeps those users"""
    kube.around.secrets.update(SECRETS)
    kube.release(manifests.render(USERS))
    change_users(kube, 0)
    order(kube, 0, "CONFIG", "SET", "requirepass", "other")
    kube.password = "other"
    kube.delete_pods([0], grace=False)
    kube.create_missing_pods()
    kube.await_ready()
    check_users(kube)
    assert admitting(kube, "default", "other") and not admitting(kube, "default", PASSWORD)
    with open(kube.pods[0].mounts["/run/secrets/cobnut"] / "users.acl", "a", encoding="ascii") as file:
        file.write("user reader on >pw +@read\n")  # The kubelet has updated the Secret.
    assert kube.ask(0, "CONFIG", "RELOAD") == [b"applied", [b"user reader"], b"needs-restart", []]
    assert admitting(kube, "reader")
    check_users(kube)


@long
@needs(HELM)
def group_keeps(kube: Kubernetes) -> None:
    """users that are changed at the master stay so after a kill of its pod, and of all pods"""
    master = release_group(kube, USERS)
    change_users(kube, master)
    for numbers in ([master], list(kube.pods)):
        replace(kube, numbers)
        check_users(kube)


@long
@needs(HELM)
def group_keeps_without_volumes(kube: Kubernetes) -> None:
    """the pod that follows a killed master has no files, and gets the users from the others"""
    master = release_group(kube, USERS | groups.NO_VOLUMES)
    change_users(kube, master)
    replace(kube, [master])
    check_users(kube)


@long
@needs(HELM)
def group_new_password(kube: Kubernetes) -> None:
    """the manual's two ways to change the password work, also for Sentinel's port"""
    def change_secret(password: str) -> None:
        kube.around.secrets["cobnut-password"] = {"password": password.encode()}

    def check_password(password: str, old: str) -> None:
        until("all pods have the new password", lambda: admitting(kube, "default", password) == [0, 1, 2])
        assert not admitting(kube, "default", old)
        for pod in kube.pods.values():
            with Client(pod.ports["sentinel"], pod.address) as sentinel:
                assert sentinel.call("AUTH", password) == b"OK"
        kube.password = password
        groups.await_whole(kube, 3)

    master = release_group(kube)
    change_secret("second")
    order(kube, master, "CONFIG", "SET", "requirepass", "second", "sentinel-requirepass", "second")
    check_password("second", PASSWORD)
    replace(kube, [master])
    check_password("second", PASSWORD)

    change_secret("third")
    for number in (2, 1, 0):  # as `kubectl rollout restart` does
        kube.delete_pods([number])
        kube.create_missing_pods()
        kube.await_ready()
    check_password("third", "second")
    order(kube, clusters.pod_with_role(kube, "master"), "ACL", "SETUSER", "shop", "on", ">pw")
    check_password("third", "second")  # The shared settings still have the second one.


@long
@needs(HELM)
def group_unapplied(kube: Kubernetes) -> None:
    """a pod whose new `config` does not fit a kept map is not ready, until the map is changed at the master"""
    master = release_group(kube)
    order(kube, master, "MAP.SET", "page:*", "max-size", "40%")
    replica = clusters.pod_with_role(kube, "slave")
    unlimited = {"config": groups.GROUP["config"] | {"memory": {"maxmemory": 0}}}
    kube.manifests = kube.on_free_ports(manifests.render(groups.GROUP | unlimited))
    kube.create_config_maps(kube.manifests)
    kube.delete_pods([replica])  # An upgrade begins.
    kube.create_missing_pods()
    wanted = {"settings_unapplied": "1", "master_link_status": "up", "failover_ready": "0"}  # The Job reads the last.
    until("the pod replicates", lambda: wanted.items() <= clusters.info(kube, replica).items())
    pod = kube.pods[replica]
    failures = pod.answers["readiness", False]
    until("its probe fails", lambda: pod.answers["readiness", False] > failures + 1)
    assert not pod.answers["readiness", True]
    order(kube, clusters.pod_with_role(kube, "master"), "MAP.SET", "page:*", "max-size", "10mb")
    groups.await_whole(kube, 3)
    groups.check_no_crash(kube)
