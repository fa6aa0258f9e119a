"""Real Helm and a real control plane. Only the kubelets and DNS are played: a pod is a process, as pod.py says."""
from __future__ import annotations

import base64
import datetime
import json
import pathlib
import subprocess
import threading
from collections.abc import Callable

from . import manifests
from .control_plane import ControlPlane
from .kubernetes import Kubernetes, until
from .manifests import CHART, NAMESPACE, Manifest, Values
from .pod import Pod

CORE = f"/api/v1/namespaces/{NAMESPACE}"
APPS = f"/apis/apps/v1/namespaces/{NAMESPACE}"
ZONE = "topology.kubernetes.io/zone"
MACHINES = 9  # in three zones
VOLUMES = 16
LOOK_SECONDS = 0.3


class RealKubernetes(Kubernetes):
    """`pods` has those of the StatefulSet cobnut, and `all_pods` all by their names."""

    def __init__(self, binary: str, directory: str, old_binary: str) -> None:
        super().__init__(binary, directory, pace=1)
        del self.around.secrets["cobnut-node-secret"]  # Helm creates it.
        for image in ("cobnut:old", "cobnut:0.1.0"):
            self.add_image(image, old_binary or binary)
        self.all_pods: dict[str, Pod] = {}
        self.before_stop: Callable[[Pod], None] = lambda _: None
        self.before_start: Callable[[str], None] = lambda _: None  # gets the name of the pod
        self.api: ControlPlane

    def start(self) -> None:
        """The namespace admits only pods of the Pod Security Standard `restricted`."""
        self.api = api = ControlPlane(self)
        api.call("POST", "/api/v1/namespaces", {"metadata": {
            "name": NAMESPACE, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        room = {"cpu": "8", "memory": "32Gi", "pods": "100"}
        for number in range(MACHINES):
            labels = {"kubernetes.io/hostname": f"machine-{number}", ZONE: f"zone-{number % 3}"}
            api.call("POST", "/api/v1/nodes", {"metadata": {"name": f"machine-{number}", "labels": labels},
                                               "status": {"capacity": room}})
        for number in range(VOLUMES):
            api.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": f"volume-{number}"}, "spec": {
                "capacity": {"storage": "8Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": self.folder}}})
        ends = threading.Event()
        kubelets = threading.Thread(target=self.play_kubelets, args=(ends,), daemon=True)
        kubelets.start()
        self.endings.callback(kubelets.join)
        self.endings.callback(ends.set)

    def helm(self, action: str, *flags: str, chart: pathlib.Path = CHART, values: Values | None = None,
             release: str = "cobnut") -> subprocess.CompletedProcess[str]:
        self.publish_secrets()
        charts = [chart] if action in ("install", "upgrade") else []
        return manifests.helm(action, release, *charts, "--kubeconfig", self.api.kubeconfig, "--namespace", NAMESPACE,
                              "--timeout", "15m", *flags, values=values)

    def publish_secrets(self) -> None:
        """The API server gets the Secrets of the fixture."""
        for name, files in list(self.around.secrets.items()):
            data = {key: base64.b64encode(content).decode() for key, content in files.items()}
            secret = {"metadata": {"name": name}, "data": data}
            if self.api.exchange("POST", f"{CORE}/secrets", secret)[0] >= 300:
                self.api.call("PUT", f"{CORE}/secrets/{name}", secret)

    def deploy(self, action: str, *flags: str, chart: pathlib.Path = CHART, values: Values | None = None,
               release: str = "cobnut") -> str:
        """Returns what Helm has printed, when all pods are new and ready."""
        run = self.helm(action, "--wait", *flags, chart=chart, values=values, release=release)
        assert run.returncode == 0, run.stdout + run.stderr
        until("all pods are ready", lambda: all(pod.is_ready() for pod in self.pods.values()))
        return run.stdout

    def objects(self) -> dict[str, str]:
        """What an upgrade may change, except for hooks."""
        items = [item for path in (f"{APPS}/statefulsets", f"{CORE}/configmaps", f"{CORE}/services")
                 for item in self.api.call("GET", path)["items"]]
        return {item["metadata"]["uid"]: json.dumps(item.get("spec") or item["data"]) for item in items
                if "helm.sh/hook" not in item["metadata"].get("annotations", {})}

    def play_kubelets(self, ends: threading.Event) -> None:
        reported: dict[str, Manifest] = {}  # the status of each pod, by its uid
        while not ends.wait(LOOK_SECONDS):
            for item in self.api.call("GET", f"{CORE}/pods")["items"]:
                name, uid = item["metadata"]["name"], item["metadata"]["uid"]
                if "nodeName" not in item["spec"]:
                    continue
                if "deletionTimestamp" in item["metadata"]:
                    self.end_pod(name, uid)
                    continue
                if uid not in reported and not self.begin_pod(item):
                    continue
                status = status_of(self.all_pods[name])
                if reported.get(uid) != status:
                    reported[uid] = status
                    self.report(name, status)

    def read_files(self) -> None:
        """Pods get the ConfigMaps and Secrets that the API server has now."""
        self.around.config_maps.clear()
        for found in self.api.call("GET", f"{CORE}/configmaps")["items"]:
            self.around.config_maps[found["metadata"]["name"]] = self.on_free_ports(json.dumps(found["data"]))[0]
        for found in self.api.call("GET", f"{CORE}/secrets?fieldSelector=type=Opaque")["items"]:
            self.around.secrets.setdefault(found["metadata"]["name"],
                                           {key: base64.b64decode(text) for key, text in found["data"].items()})

    def folder_of_claim(self, name: str) -> pathlib.Path:
        return self.around.folder / self.api.call("GET", f"{CORE}/persistentvolumeclaims/{name}")["spec"]["volumeName"]

    def begin_pod(self, item: Manifest) -> bool:
        """False: the pod waits for a ConfigMap or a Secret."""
        self.read_files()
        if not all(map(self.around.has_files_of, item["spec"].get("volumes", []))):
            return False
        template = self.on_free_ports(json.dumps({"metadata": {"labels": item["metadata"]["labels"]},
                                                  "spec": item["spec"]}))[0]
        claims = {volume["name"]: self.folder_of_claim(volume["persistentVolumeClaim"]["claimName"])
                  for volume in item["spec"].get("volumes", []) if "persistentVolumeClaim" in volume}
        name = item["metadata"]["name"]
        self.before_start(name)
        self.set_pods(self.all_pods | {name: self.start_pod(name, template, claims)})
        return True

    def end_pod(self, name: str, uid: str) -> None:
        if pod := self.all_pods.get(name):
            if not pod.deleted.is_set():
                self.before_stop(pod)
                pod.deleted.set()
            if pod.is_alive():
                return
            self.set_pods({other: one for other, one in self.all_pods.items() if other != name})
        self.api.exchange("DELETE", f"{CORE}/pods/{name}", {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})

    def set_pods(self, pods: dict[str, Pod]) -> None:
        self.all_pods = pods
        servers = [pod for pod in pods.values() if "subdomain" in pod.spec]
        self.pods = {int(pod.name.rpartition("-")[2]): pod for pod in servers if pod.spec["subdomain"] == "cobnut-pods"}
        self.write_hosts([(pod, pod.spec["subdomain"]) for pod in servers])

    def report(self, name: str, status: Manifest) -> None:
        now = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
        conditions = [condition | {"lastTransitionTime": now} for condition in status["conditions"]]
        self.api.exchange("PATCH", f"{CORE}/pods/{name}/status", {"status": status | {"conditions": conditions}})


def status_of(pod: Pod) -> Manifest:
    phase = "Running" if pod.is_alive() else "Succeeded" if pod.process and pod.process.returncode == 0 else "Failed"
    return {"phase": phase, "conditions": [{"type": "Ready", "status": str(pod.is_ready())}]}
