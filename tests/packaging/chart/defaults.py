"""What a release has without any values for safety: a secret, shared settings, and a log without warnings."""
from __future__ import annotations

from tests.harness.failover_group import PATIENT_MS
from tests.harness.marks import long, needs
from tests.harness.quiet import check_quiet

from . import clusters, groups, manifests, one_server, settings
from .kubelet import CORE, RealKubernetes
from .kubernetes import Kubernetes, until
from .manifests import HELM, Values
from .releases import CLUSTER, OLD_IMAGE, check_refused, old_chart

CHART_0_7_0 = "07221112"  # a commit
PATIENT: Values = {"config": {"cluster": {"cluster-node-timeout": PATIENT_MS}}}
NEW_PODS: Values = {"podLabels": {"version": "next"}}


def use_plain_password(kube: Kubernetes) -> None:
    """The fixture's password looks as if a shell should have expanded it, which causes a warning."""
    kube.password = "a plain password"
    kube.around.secrets["cobnut-password"] = {"password": kube.password.encode()}


def check_logs(kube: Kubernetes) -> None:
    """A pod's log also has the lines of its predecessors."""
    check_quiet(*(pod.log.read_text() for pod in kube.pods.values()))


def requiring_secret(kube: Kubernetes) -> set[bool]:
    assert all(clusters.info(kube, number)["cluster_secrets"] == "1" for number in kube.pods)
    name = b"cluster-require-secret"
    return {kube.ask(number, "CONFIG", "GET", name) == [name, b"yes"] for number in kube.pods}


def quiet_server(kube: Kubernetes) -> None:
    """conf/kubernetes.yaml: a new pod has the changed option, and neither pod logs a warning"""
    use_plain_password(kube)
    kube.release(manifests.without_helm())
    one_server.fill(kube)
    settings.order(kube, 0, "CONFIG", "SET", "timeout", 3600)
    kube.delete_pods([0])
    kube.create_missing_pods()
    kube.await_ready()
    assert kube.ask(0, "CONFIG", "GET", "timeout") == [b"timeout", b"3600"]
    check_logs(kube)


@long
@needs(HELM)
def quiet_group(kube: Kubernetes) -> None:
    """a group requires its secret, and logs no warning in its start, in CONFIG SET and in an upgrade under writes"""
    use_plain_password(kube)
    groups.release(kube, more=PATIENT)
    assert requiring_secret(kube) == {True}
    with groups.writing(kube) as writer:
        settings.order(kube, clusters.pod_with_role(kube, "master"), "CONFIG", "SET", "notify-keyspace-events", "Ex")
        groups.release(kube, more=PATIENT | NEW_PODS)
        writer.check()
    check_logs(kube)


@long
@needs(HELM)
def quiet_cluster(kube: Kubernetes) -> None:
    """a cluster requires its secret, and logs no warning in its start and in an upgrade under writes"""
    values: Values = {"config": {"cluster": {"cluster-node-timeout": 30_000}}}
    use_plain_password(kube)
    clusters.release(kube, 3, **values)
    assert requiring_secret(kube) == {True}
    with clusters.writing(kube) as writer:
        clusters.release(kube, 3, **values, **NEW_PODS)
        writer.check()
    check_logs(kube)


def secret_of(kube: RealKubernetes) -> str:
    return str(kube.api.call("GET", f"{CORE}/secrets/cobnut-node-secret")["data"]["secret"])


def introduce_secret(kube: RealKubernetes) -> None:
    """The first upgrade brings the secret, and the second one requires it."""
    assert "once more" in kube.deploy("upgrade", "--reuse-values", "--set", "image.tag=")
    assert requiring_secret(kube) == {False}
    secret = secret_of(kube)
    assert "WARNING" not in kube.deploy("upgrade", "--reuse-values")
    assert requiring_secret(kube) == {True} and secret_of(kube) == secret
    groups.check_no_crash(kube)


@long
@needs(HELM)
def helm_group_0_7_0(kube: RealKubernetes) -> str:
    """a group of chart 0.7.0 gets a secret and shared settings under writes, and is refused another secret"""
    chart = old_chart(kube, CHART_0_7_0)
    kube.around.secrets.update(settings.SECRETS)
    kube.start()
    kube.deploy("install", chart=chart, values=groups.GROUP | settings.USERS | OLD_IMAGE)
    groups.await_whole(kube, 3)
    with groups.writing(kube) as writer:
        introduce_secret(kube)
        groups.await_whole(kube, 3)
        note = writer.check()
    settings.change_users(kube, clusters.pod_with_role(kube, "master"))
    until("all members have the change", lambda: settings.admitting(kube, "shop") == [0, 1, 2])
    check_refused(kube, "could not join", "--reuse-values", "--set", "failover.secret=group")
    run = kube.helm("install", release="late", values={"failover": {"enabled": True, "secret": "late"}})
    assert run.returncode == 0 and "the Secret late of failover.secret does not exist" in run.stdout, run
    return note


@long
@needs(HELM)
def helm_cluster_0_7_0(kube: RealKubernetes) -> str:
    """a cluster of chart 0.7.0 gets a secret under writes"""
    chart = old_chart(kube, CHART_0_7_0)
    kube.start()
    kube.deploy("install", chart=chart, values=CLUSTER | OLD_IMAGE)
    clusters.await_backups(kube, 3)
    with clusters.writing(kube) as writer:
        introduce_secret(kube)
        clusters.await_backups(kube, 3)
        return writer.check()
