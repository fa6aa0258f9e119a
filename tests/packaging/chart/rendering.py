"""Checks of the rendered text. They start no pod."""
import json
import re
import shutil
import subprocess

from tests.harness.marks import long, needs

from .kubernetes import Kubernetes
from .manifests import (CHART, HELM, ROOT, Manifest, Values, configuration_in, helm, of_kind, parse, parse_toml, render,
                        selects, without_helm)

EVERYTHING: Values = {
    "image": {"repository": "registry.example:5000/shop/cobnut", "tag": "1", "pullSecrets": ["registry"]},
    "cpu": 0.5, "persistence": {"storageClass": "fast"}, "users": {"secret": "users"},
    "tls": {"secret": "certificate", "clientCertificates": True}, "stores": {"secret": "database"},
    "cluster": {"enabled": True, "masters": 4, "backupCount": 2, "asyncBackupCount": 1, "antiAffinity": "preferred"},
    "service": {"annotations": {"a": "b"}}, "serviceMonitor": {"enabled": True, "labels": {"release": "prometheus"}},
    "podAnnotations": {"a": "b"}, "podLabels": {"a": "b"}, "nodeSelector": {"disk": "ssd"},
    "tolerations": [{"key": "cache", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 1000000}],
    "zones": {"label": "example.com/rack", "spread": "required"}, "requests": {"cpu": "100m", "memory": "512Mi"},
    "serviceAccount": {"name": "own", "mountToken": True}, "priorityClassName": "high", "commonLabels": {"c": "d"},
    "podSecurityContext": {"runAsUser": 1000680000}, "securityContext": {"privileged": False},
    "jobResources": {"limits": {"cpu": "1"}}, "initContainers": [{"name": "before"}], "sidecars": [{"name": "beside"}],
    "extraVolumes": [{"name": "more", "emptyDir": {}}], "extraVolumeMounts": [{"name": "more", "mountPath": "/more"}],
    "tier": {"size": "100Gi", "storageClass": "local"}, "archive": {"url": "s3://b/new", "secret": "bucket"}}
FORMS: list[Values] = [{}, {"password": {"enabled": False}, "persistence": {"enabled": False}},
                       {"cluster": {"enabled": True}, "stores": None}, EVERYTHING,
                       {**EVERYTHING, "restore": {"url": "s3://b/old", "history": {"1": "2027"}}},
                       {**EVERYTHING, "cluster": {"enabled": False}, "settings": {"keep": True},
                        "failover": {"enabled": True, "members": 5, "secret": "group"}}]
OWN_SECRET_FILE: Values = {"cluster": {"cluster-secret-file": "/more/secret"}}
# Values, and what the error must say.
REFUSED: list[tuple[Values, str]] = [
    ({"replicas": 2}, "replicas"),
    ({"cluster": {"enabled": True, "masters": 2}}, "most masters must be left"),
    ({"cluster": {"enabled": True}, "persistence": {"enabled": False}}, "keeps its id"),
    ({"cluster": {"enabled": True}, "service": {"type": "LoadBalancer"}}, "redirect clients"),
    ({"cluster": {"enabled": True}, "config": {"rename-command": {"config": ""}}}, "Jobs need the commands"),
    ({"cluster": {"enabled": True}, "standby": {"replicas": 1}}, "backupCount gives it replicas"),
    ({"failover": {"enabled": True, "members": 2}}, "most members must be left"),
    ({"failover": {"enabled": True}, "cluster": {"enabled": True}}, "one of the two modes"),
    ({"failover": {"enabled": True}, "standby": {"replicas": 1}}, "failover.members gives it replicas"),
    ({"config": {"failover": {"failover-vote-only": True}}}, "each must hold the keys"),
    ({"persistence": {"enabled": False}, "settings": {"keep": True}}, "settings.keep needs persistence.enabled"),
    ({"failover": {"secret": "group"}}, "needs failover.enabled"),
    ({"cluster": {"secret": "nodes"}}, "needs cluster.enabled"),
    ({"failover": {"enabled": True, "secret": "group"}, "config": OWN_SECRET_FILE}, "leave that option out"),
    ({"config": {"process": {"keep-settings": True}}}, "settings.keep sets it"),
    ({"archive": {"url": "s3://b"}, "persistence": {"enabled": False}}, "holds the AOF"),
    ({"archive": {"url": "s3://id:key@b"}}, "without credentials"),
    ({"cluster": {"enabled": True}, "restore": {"url": "s3://b", "until": "10m ago"}}, "the same moment"),
    ({"enabled": False}, "condition: cobnut.enabled"),
    ({"zones": {"label": "a']"}}, "label"),
    ({"config": {"security": {"requirepass": "x"}}}, "no password belongs in a ConfigMap"),
    ({"config": {"user": {"alice": "on >x"}}}, "users.secret"),
    ({"config": {"network": {"port": 7000}}}, "the chart sets it"),
    ({"config": {"tls": {"tls-port": 7000}}}, "left out"),
    ({"config": {"network]\n[log": {}}}, "pattern"),
    ({"config": {"memory": {"maxmemory": 2 ** 60}}}, "rounds larger numbers"),
    ({"config": {"memory": {"maxmemory": {"a": 1}}}}, "maxmemory"),
    ({"config": {"map": {"page:*": "ttl 5m"}}}, "page:*"),
    ({"config": {"memory": {"tier-dir": "/ssd"}}}, "tier.size sets it"),
    ({"tier": {"size": "3Gi}"}}, "size"),
    ({"memory": "1Gi}\n"}, "memory"),
    ({"password": {"secret": "a\nb: c"}}, "secret"),
    ({"stores": {"secret": "a}\nb: c"}}, "secret")]
TEXTS = ["", "yes", "null", "1e3", "a: b", "- a", "# a", "'\"\\", "\n---\nkind: Secret\n", "\n[log]\nlogfile = 'x'",
         "{{ fail 1 }}", "<no value>", "*a &b !c %d", "\0\a\t\r\x1b\x7f", "\x85\x9f\u2028\ufeff\uffff", "é\U0001f330"]
NPM_FOLDER = ROOT / ".cache/chart"


@needs(HELM)
def lint(_: Kubernetes) -> None:
    """helm lint accepts each form, and the parts of each find each other"""
    for values in FORMS:
        run = helm("lint", "--strict", CHART, values=values)
        assert run.returncode == 0, run.stdout + run.stderr
        check_selectors(parse(render(values, release="shop")))
    assert of_kind(parse(render(EVERYTHING)), "StatefulSet")[0]["spec"]["replicas"] == 16
    version = re.findall(r'kCobnutVersion\[\] = (".*")', (ROOT / "src/base/version.h").read_text())[0]
    assert f"appVersion: {version}" in (CHART / "Chart.yaml").read_text(), f"Chart.yaml must name {version}"


def check_selectors(manifests: list[Manifest]) -> None:
    """Each selects the servers, and no pod of a Job."""
    servers = of_kind(manifests, "StatefulSet")[0]["spec"]["template"]["metadata"]["labels"]
    jobs = [job["spec"]["template"]["metadata"]["labels"] for job in of_kind(manifests, "Job")]
    for manifest in manifests:
        spec = manifest.get("spec", {})
        if selector := spec.get("selector") or spec.get("podSelector"):
            labels = selector.get("matchLabels", selector)
            assert selects(labels, servers) and not any(selects(labels, job) for job in jobs), manifest
    for monitor in of_kind(manifests, "ServiceMonitor"):
        (service,) = [one for one in of_kind(manifests, "Service")
                      if selects(monitor["spec"]["selector"]["matchLabels"], one["metadata"]["labels"])]
        assert monitor["spec"]["endpoints"][0]["port"] in [port["name"] for port in service["spec"]["ports"]]


@needs(HELM)
def tables(_: Kubernetes) -> None:
    """an option that the user may override stands in the file once, in the user's table"""
    name = "cluster-preferred-endpoint-type"
    for table in ("cluster", "redis"):
        manifests = parse(render({**EVERYTHING, "config": {table: {name: "ip"}}}))
        read = parse_toml(configuration_in(manifests))
        assert {title: options[name] for title, options in read.items() if name in options} == {table: "ip"}, read


@needs(HELM)
def failover_group(_: Kubernetes) -> None:
    """a group's Services lead to its ports, its size is in no pod, and only one without volumes needs a replica"""
    def group(members: int = 3, **more: object) -> list[Manifest]:
        return parse(render({"failover": {"enabled": True, "members": members}, **more}))

    def replicas_to_write(manifests: list[Manifest]) -> list[int]:
        tables = parse_toml(configuration_in(manifests)).values()
        return [table["min-replicas-to-write"] for table in tables if "min-replicas-to-write" in table]

    three = group()
    targets = {one["metadata"]["name"]: one["spec"]["ports"][0]["targetPort"] for one in of_kind(three, "Service")}
    assert targets == {"cobnut": "master", "cobnut-sentinel": "sentinel", "cobnut-read": "redis",
                       "cobnut-pods": "redis"}, targets
    assert of_kind(three, "PodDisruptionBudget") and of_kind(three, "NetworkPolicy")
    small, large = (of_kind(manifests, "StatefulSet")[0]["spec"] for manifests in (three, group(7)))
    assert small | {"replicas": 7} == large
    no_volumes = {"enabled": False}
    assert replicas_to_write(three) == [] and replicas_to_write(group(persistence=no_volumes)) == [1]
    assert replicas_to_write(group(persistence=no_volumes, config={"redis": {"min-replicas-to-write": 0}})) == [0]


@needs(HELM)
def kept_settings(_: Kubernetes) -> None:
    """settings.keep is left to the server; a group and a cluster have a secret, which may be the user's"""
    def options(values: Values) -> list[tuple[str, object]]:
        return sorted((name, value) for table in parse_toml(configuration_in(parse(render(values)))).values()
                      for name, value in table.items() if name in ("keep-settings", "cluster-secret-file"))

    assert options({}) == [] and render({"settings": None}) == render({})
    assert options({"settings": {"keep": False}}) == [("keep-settings", False)]
    for mode in ("failover", "cluster"):
        values = {mode: {"enabled": True}}
        assert options(values) == [("cluster-secret-file", "/run/secrets/cobnut/group-secret")]
        assert options(values | {"config": OWN_SECRET_FILE}) == [("cluster-secret-file", "/more/secret")]
        assert render(values) == render(values), "a tool that renders again would change the secret"
    group = {"failover": {"enabled": True, "secret": "group"}, "password": {"enabled": False}}
    pod = of_kind(parse(render(group)), "StatefulSet")[0]["spec"]["template"]["spec"]
    (volume,) = [one for one in pod["volumes"] if one["name"] == "secrets"]
    assert [source["secret"]["name"] for source in volume["projected"]["sources"]] == ["group"], volume


@needs(HELM)
def tier_volumes(_: Kubernetes) -> None:
    """with a storage class, each server claims a volume for its tier, and the check does not"""
    manifests = parse(render({"tier": {"size": "10Gi", "storageClass": "local"}, "standby": {"replicas": 1}}))
    assert parse_toml(configuration_in(manifests))["memory"]["tier-size"] == "9216mb"
    check, master, standby = [volume for one in of_kind(manifests, "Job") + of_kind(manifests, "StatefulSet")
                              for volume in one["spec"]["template"]["spec"]["volumes"] if volume["name"] == "tier"]
    claim = master["ephemeral"]["volumeClaimTemplate"]["spec"]
    assert claim["storageClassName"] == "local" and claim["resources"]["requests"] == {"storage": "10Gi"}, claim
    assert standby == master and "emptyDir" in check


@needs(HELM)
def refusals(_: Kubernetes) -> None:
    """wrong values and names are refused, with the reason"""
    for values, reason in REFUSED:
        run = helm("template", "cobnut", CHART, values=values)
        assert run.returncode != 0 and reason in run.stderr, f"{values}: {run.stderr}"
    for name in ("7up", "a.b", "a" * 44):
        assert "cannot name a Service" in helm("template", name, CHART).stderr, name


@needs(HELM)
def literals(_: Kubernetes) -> None:
    """no text of a user is taken for syntax of YAML or TOML"""
    texts = {text: text for text in TEXTS}
    table = texts | {"list": TEXTS, "large": 2 ** 53 - 1, "million": 1000000, "real": 12.5, "off": False}
    manifests = parse(render({"config": {"trial": table}, "podAnnotations": texts, "podLabels": texts,
                              "nodeSelector": texts, "tolerations": [texts], "service": {"annotations": texts},
                              "commonLabels": texts, "sidecars": [texts | {"name": "beside"}], "securityContext": texts,
                              "serviceMonitor": {"enabled": True, "labels": texts}}))
    assert len(manifests) == 7
    read = parse_toml(configuration_in(manifests))["trial"]
    assert json.dumps(read, sort_keys=True) == json.dumps(table, sort_keys=True), read
    pod = of_kind(manifests, "StatefulSet")[0]["spec"]["template"]
    for found in (pod["metadata"]["annotations"], pod["metadata"]["labels"], pod["spec"]["nodeSelector"],
                  pod["spec"]["tolerations"][0], of_kind(manifests, "Service")[0]["metadata"]["annotations"],
                  pod["spec"]["containers"][0]["securityContext"], pod["spec"]["initContainers"][0],
                  of_kind(manifests, "Job")[0]["metadata"]["labels"],
                  of_kind(manifests, "ServiceMonitor")[0]["metadata"]["labels"]):
        assert selects(texts, found), found


@needs(HELM)
def maps(_: Kubernetes) -> None:
    """each map becomes a table, whatever its name is, and may have the fields that the chart sets for the server"""
    fields = {"max-size": 1000000, "ttl": "5m", "persistence": False, "backup-count": 0}
    wanted: Values = {f"{text}*": fields for text in TEXTS} | {"db:3": {}}
    manifests = parse(render({"config": {"map": wanted}}))
    read = parse_toml(configuration_in(manifests))["map"]
    assert json.dumps(read, sort_keys=True) == json.dumps(wanted, sort_keys=True), read


@needs(HELM)
def nulls(_: Kubernetes) -> None:
    """a map, a field, an option or a Secret that is null is left out"""
    values = {"config": {"map": {"a:*": None, "b:*": {"ttl": None}}, "log": {"loglevel": None}},
              "tls": {"secret": None}, "standby": {"replicas": None}}
    read = parse_toml(configuration_in(parse(render(values))))
    assert read["map"] == {"b:*": {}} and not read.get("log") and read["network"]["port"] == 6379, read


@needs(HELM)
def sidecars(_: Kubernetes) -> None:
    """a sidecar is native, so it outlasts the server, unless Kubernetes is too old or its start may need the server"""
    probe = {"startupProbe": {"tcpSocket": {"port": 1}}}
    values = {"initContainers": [{"name": "before"}], "sidecars": [
        {"name": "proxy"}, {"name": "probed"} | probe, {"name": "chosen", "restartPolicy": "Always"} | probe]}
    for version, native, ordinary in [("1.29.0-gke.1", ["proxy", "chosen"], ["probed"]),
                                      ("1.28.9", ["chosen"], ["proxy", "probed"])]:
        run = helm("template", "cobnut", CHART, "--kube-version", version, values=values)
        pod = of_kind(parse(run.stdout), "StatefulSet")[0]["spec"]["template"]["spec"]
        assert [(one["name"], one.get("restartPolicy")) for one in pod["initContainers"]] == [
            ("before", None), *((name, "Always") for name in native)], pod["initContainers"]
        assert [one["name"] for one in pod["containers"]] == ["cobnut", *ordinary]


def typed_program(manifests: list[Manifest]) -> str:
    """TypeScript with each manifest as a typed constant. tsc finds unknown fields, and validate() wrong values."""
    imports, lines = set(), []
    for manifest in manifests:
        kind, version = manifest["kind"], manifest["apiVersion"]
        package = "@kubernetes-models/prometheus-operator" if kind == "ServiceMonitor" else "kubernetes-models"
        imports.add(f'import {{ {kind}, I{kind} }} from "{package}/{version}/{kind}";')
        lines.append(f"{{ const data: I{kind} = {json.dumps(manifest, indent=1)}; new {kind}(data).validate(); }}")
    return "\n".join([*sorted(imports), *lines])


@long
@needs(HELM)
def schemas(_: Kubernetes) -> str:
    """the manifests of each form pass the schemas of npm's kubernetes-models; a wrong one does not"""
    def run(*words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(words, cwd=NPM_FOLDER, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              check=False)

    NPM_FOLDER.mkdir(parents=True, exist_ok=True)
    shutil.copy(ROOT / "tests/packaging/chart/package.json", NPM_FOLDER)
    installed = run("npm", "install", "--no-audit", "--no-fund", "--no-package-lock", "--ignore-scripts")
    assert installed.returncode == 0, installed.stdout
    forms: list[Values] = [*FORMS, {"standby": {"replicas": 1}}]
    good = [manifest for text in (without_helm(), *map(render, forms)) for manifest in parse(text)]
    wrong = parse(without_helm().replace("fsGroup:", "fsGrup:").replace("replicas: 1", "replicas: 1.5"))
    (NPM_FOLDER / "good.ts").write_text(typed_program(good))
    (NPM_FOLDER / "wrong.ts").write_text(typed_program(wrong))
    compiled = run("node_modules/.bin/tsc", "--strict", "--skipLibCheck", "--module", "node16", "good.ts", "wrong.ts")
    assert "good.ts" not in compiled.stdout and "fsGrup" in compiled.stdout, compiled.stdout
    validated = run("node", "good.js")
    assert validated.returncode == 0, validated.stdout
    assert "replicas must be integer" in run("node", "wrong.js").stdout
    return f"{len(good)} manifests"
