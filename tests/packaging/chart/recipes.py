"""The recipes of the manual, with real Helm and a real control plane. Values and commands are read from its pages."""
import contextlib
import shlex

from tests.harness import manual
from tests.harness.marks import long, needs
from tests.harness.postgres import Postgres

from . import clusters, one_server
from .kubelet import APPS, RealKubernetes
from .kubernetes import until
from .manifests import HELM, NAMESPACE, ROOT, yaml
from .releases import CLUSTER, check_config_maps, check_refused


def example(text: str, pages: str = "operating/kubernetes.md") -> str:
    """The only indented block of the pages that has this text."""
    blocks = [block for page in (ROOT / "docs").glob(pages)
              for block in manual.blocks(manual.read(page)) if text in block]
    assert len(blocks) == 1, f"{len(blocks)} examples have {text}"
    return blocks[0]


def follow(kube: RealKubernetes, commands: str) -> None:
    """Runs the upgrades of an example, and its deletions of StatefulSets."""
    for line in commands.splitlines():
        words = shlex.split(line, comments=True)
        if words[:4] == ["helm", "upgrade", "cobnut", "conf/chart"]:
            kube.deploy("upgrade", *words[4:])
            continue
        assert words[:3] == ["kubectl", "delete", "statefulset"] and "--cascade=orphan" in words, line
        for name in (word for word in words[3:] if not word.startswith("-")):
            kube.api.call("DELETE", f"{APPS}/statefulsets/{name}", {"propagationPolicy": "Orphan"})
            until(f"{name} is gone", lambda: kube.api.exchange("GET", f"{APPS}/statefulsets/{name}")[0] == 404)


@long
@needs(HELM)
def helm_store(kube: RealKubernetes) -> None:
    """the manual's store reads and writes the manual's table"""
    kube.start()
    database = kube.endings.enter_context(Postgres())
    database.sql(example("id bigint PRIMARY KEY", "databases/read.md").splitlines()[0]
                 + "INSERT INTO users VALUES (7, 'Ada')")
    kube.around.secrets["cobnut-stores"] = {"db": database.password.encode()}
    values = yaml().safe_load(example("store: postgres"))
    values["config"]["map"]["user:*"]["store-address"] = database.address()
    kube.deploy("install", values=values)
    assert kube.ask(0, "GET", "user:7") == b"Ada"
    assert kube.ask(0, "SET", "user:8", "Grace") == b"OK"
    assert database.sql("SELECT body FROM users WHERE id = 8") == ["Grace"]


@long
@needs(HELM)
def helm_removed_map(kube: RealKubernetes) -> None:
    """the manual's upgrade removes a map for good, also an option, and keeps the other values"""
    kube.start()
    kube.deploy("install", values={"config": {"map": {"page:*": {"ttl": "5m"}, "cart:*": {"ttl": "1h"}},
                                              "network": {"maxclients": 500}}})
    kube.deploy("upgrade", "--reuse-values", "--set", "config.log.loglevel=verbose")
    recipe = example("config.map.page:*=null")
    follow(kube, recipe)
    follow(kube, recipe.replace("config.map.page:*", "config.network.maxclients"))
    kube.deploy("upgrade", "--reuse-values", "--set", "image.tag=next")
    names = str(kube.ask(0, "MAP.LIST"))
    assert "cart:*" in names and "page:*" not in names, names
    assert kube.ask(0, "CONFIG", "GET", "maxclients") != [b"maxclients", b"500"]
    assert kube.ask(0, "CONFIG", "GET", "loglevel") == [b"loglevel", b"verbose"]


@long
@needs(HELM)
def helm_larger_volumes(kube: RealKubernetes) -> None:
    """volumes grow with standbys as the manual says; half of the recipe changes nothing"""
    kube.start()
    kube.deploy("install", values={"standby": {"replicas": 1}})
    one_server.fill(kube)
    pods = dict(kube.all_pods)
    follow(kube, "kubectl delete statefulset cobnut --cascade=orphan")
    check_refused(kube, "the StatefulSet cobnut-standby runs with persistence.size=8Gi", "--reuse-values", "--set",
                  "persistence.size=16Gi")
    check_refused(kube, "standby.replicas=0", "--set", "persistence.size=8Gi")
    kube.deploy("upgrade", "--reuse-values")
    follow(kube, example("--cascade=orphan"))
    sets = kube.api.call("GET", f"{APPS}/statefulsets")["items"]
    assert [one["spec"]["volumeClaimTemplates"][0]["spec"]["resources"]["requests"] for one in sets] == [
        {"storage": "16Gi"}] * 2
    assert all(kube.all_pods[name] is pods[name] for name in ("cobnut-0", "cobnut-standby-0")), "a pod was replaced"
    check_config_maps(kube)
    one_server.check_keys(kube)


def shrink_has_said(kube: RealKubernetes, text: str) -> bool:
    return any(text in log.read_text() for log in kube.around.folder.glob("cobnut-shrink-*.log"))


@long
@needs(HELM)
def helm_stuck_scale_down(kube: RealKubernetes) -> None:
    """a scale-down that cannot go on logs the cause; it is called off when its Job gives up or is deleted"""
    kube.start()
    kube.deploy("install", "--set", "cluster.masters=4,cluster.backupCount=0", values=CLUSTER)
    with contextlib.closing(clusters.PodRouter(kube)) as router:
        for number in range(200):
            until("the key is written", lambda: router.call("SET", f"key:{number}", "x" * 2 ** 14) == b"OK")
    down = ["--reuse-values", "--set", "cluster.masters=3"]

    def check_called_off() -> None:
        assert "not leaving" in str(kube.ask(3, "CLUSTER", "LEAVE", "CANCEL"))

    for number in range(3):
        assert kube.ask(number, "CONFIG", "SET", "maxmemory", 1) == b"OK"
    check_refused(kube, "cobnut-shrink", *down, "--timeout", "15s")
    until("the Job names the cause", lambda: shrink_has_said(kube, "Do its keys fit"))
    kube.api.call("DELETE", f"/apis/batch/v1/namespaces/{NAMESPACE}/jobs/cobnut-shrink",
                  {"propagationPolicy": "Background"})
    until("the Job has called the scale-down off", lambda: shrink_has_said(kube, "because this Job was stopped"))
    check_called_off()
    for number in range(3):
        assert kube.ask(number, "CONFIG", "SET", "maxmemory", 0) == b"OK"

    gone = kube.pods[1]
    gone.is_held = True
    gone.kill()
    until("the node is failing", lambda: clusters.info(kube, 3)["cluster_slots_ok"] != "16384")
    check_refused(kube, "cobnut-shrink", *down, "--set", "cluster.jobSeconds=20")
    assert shrink_has_said(kube, "cobnut-3 stays in the cluster, because these nodes are failing: cobnut-1")
    check_called_off()
    gone.is_held = False
    kube.await_ready()

    kube.deploy("upgrade", *down)
    until("three pods are left", lambda: len(kube.pods) == 3)
    assert sum(int(str(kube.ask(number, "DBSIZE"))) for number in kube.pods) == 200
