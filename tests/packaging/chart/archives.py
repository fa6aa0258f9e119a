"""A release archives, and a new one is restored from that. The archive is a directory, which all pods see."""
import contextlib
import shutil
import time
from collections.abc import Callable

from tests.harness import archive
from tests.harness.marks import long, needs

from . import clusters, groups, manifests
from .kubelet import CORE, RealKubernetes
from .kubernetes import Kubernetes, until
from .manifests import HELM, Values
from .releases import check_refused

KEYS = [f"key:{number}" for number in range(20)]


def archiving(kube: Kubernetes, name: str) -> Values:
    kube.around.secrets["bucket"] = {"credentials": b"[default]\naws_access_key_id = a\naws_secret_access_key = b\n"}
    return {"archive": {"url": f"{kube.folder}/{name} $$(NAME)", "secret": "bucket"},
            "config": {"persistence": {"archive-interval": "100ms"}, "cluster": {"cluster-node-timeout": 10_000}}}


def ask_for_each_key(kube: Kubernetes, reply: object, command: str, *rest: str) -> None:
    is_group = "master" in kube.pods[0].ports
    with contextlib.closing((groups.ServiceRouter if is_group else clusters.PodRouter)(kube)) as router:
        for key in KEYS:
            until(f"{command} {key} gives {reply!r}", lambda: router.call(command, key, *rest) == reply)


def write_and_archive(kube: Kubernetes, value: str) -> None:
    def has_all(info: dict[str, str]) -> bool:
        wanted = {"archive_state": "ok", "archive_age_seconds": "0"}
        return info.get("role") == "slave" or wanted.items() <= info.items()

    ask_for_each_key(kube, b"OK", "SET", value)
    until("the archive has every change", lambda: all(has_all(clusters.info(kube, number)) for number in kube.pods))


def make_mistake(kube: Kubernetes) -> Values:
    """Returns the values that restore the time before it."""
    write_and_archive(kube, "good")
    time_ms = time.time_ns() // 1_000_000 + 1
    until("the clock has advanced", lambda: time.time_ns() // 1_000_000 > time_ms)
    write_and_archive(kube, "bad")
    return {"restore": {"url": archiving(kube, "old")["archive"]["url"], "until": archive.time_text(time_ms)}}


def lose_volumes(kube: Kubernetes, numbers: list[int]) -> None:
    kube.delete_pods(numbers, grace=False)
    for number in numbers:
        shutil.rmtree(kube.around.folder / f"data-cobnut-{number}")


def restore_release(kube: Kubernetes, mode: Values, await_whole: Callable[[], None]) -> None:
    """Afterwards the keys are newer than the old archive."""
    kube.release(manifests.render(mode | archiving(kube, "old")))
    await_whole()
    restore = make_mistake(kube)
    lose_volumes(kube, list(kube.pods))
    kube.manifests = []
    values = mode | archiving(kube, "new")
    kube.release(manifests.render(values | restore))
    assert not kube.pods
    (guard,) = [job for job in kube.manifests if job["metadata"]["name"] == "cobnut-is-new"]
    assert kube.job_succeeds(guard)
    kube.release(manifests.render(values))
    await_whole()
    ask_for_each_key(kube, b"good", "GET")
    write_and_archive(kube, "new")
    assert not kube.job_succeeds(guard)


@needs(HELM)
def server_restored(kube: Kubernetes) -> None:
    """one server is restored once: a restart keeps newer keys, and a lost volume brings no old ones"""
    restore_release(kube, {}, kube.await_ready)
    kube.delete_pods([0], grace=False)
    kube.create_missing_pods()
    ask_for_each_key(kube, b"new", "GET")
    lose_volumes(kube, [0])
    kube.create_missing_pods()
    ask_for_each_key(kube, None, "GET")


@long
@needs(HELM)
def group_restored(kube: Kubernetes) -> None:
    """a group is restored once: its first pod loses its volume, and gets the newer keys of the others"""
    restore_release(kube, {"failover": {"enabled": True}}, lambda: groups.await_whole(kube, 3))
    lose_volumes(kube, [0])
    kube.create_missing_pods()
    groups.await_whole(kube, 3)
    assert kube.ask(0, "MGET", *KEYS) == [b"new"] * len(KEYS)


@long
@needs(HELM)
def cluster_restored(kube: Kubernetes) -> None:
    """a cluster is restored once: its shards meet and get backups, and a scale-up brings no old keys"""
    restore_release(kube, {"cluster": {"enabled": True}}, lambda: clusters.await_backups(kube, 3))
    clusters.release(kube, 4, **archiving(kube, "new"))
    ask_for_each_key(kube, b"new", "GET")


@long
@needs(HELM)
def helm_restore(kube: RealKubernetes) -> None:
    """the servers get the restored claim; Helm refuses a restore over data, a start after a failed one, a rollback"""
    def uninstall() -> None:
        assert kube.helm("uninstall", "--wait").returncode == 0
        kube.api.call("DELETE", f"{CORE}/persistentvolumeclaims/data-cobnut-0")
        until("the claim is gone", lambda: not kube.api.call("GET", f"{CORE}/persistentvolumeclaims")["items"])

    start = ("--reuse-values", "--set", "restore.url=")
    kube.start()
    kube.deploy("install", values=archiving(kube, "old"))
    values = archiving(kube, "new") | make_mistake(kube)
    check_refused(kube, "archive.url=", "--set", "image.tag=next")
    check_refused(kube, "needs a new release", values=values)
    uninstall()
    assert kube.helm("install", "--set", "restore.until=2001-01-01T00:00Z", values=values).returncode == 0
    check_refused(kube, "has not succeeded", *start)
    uninstall()
    assert "No server runs yet" in kube.deploy("install", "--wait-for-jobs", values=values)
    kube.deploy("upgrade", *start)
    check_refused(kube, "cobnut-is-new", "1", action="rollback")
    ask_for_each_key(kube, b"good", "GET")
