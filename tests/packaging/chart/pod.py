"""What a kubelet does for one pod: it lays out volumes, starts the container, asks its probes, and starts it again.

A container is a process of this machine. It differs from a real one in three ways:
- Each mount is a folder, whose path replaces that of the mount in the command and in the files of ConfigMaps.
- The pod has a loopback address of its own. It replaces "every address" in these files, and connections leave from it.
- Users, rights and limits of memory are not applied, and only the first container of a pod runs.
"""
from __future__ import annotations

import collections
import contextlib
import http.client
import os
import pathlib
import re
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from typing import NamedTuple

from tests.harness import programs

from .manifests import Manifest

EVERY_ADDRESS = '["*","-::*"]'
BACK_OFF_SECONDS = 10  # before a container starts again


class Surroundings(NamedTuple):
    """What all pods get."""

    folder: pathlib.Path
    config_maps: dict[str, dict[str, str]]
    secrets: dict[str, dict[str, bytes]]
    environment: dict[str, str]
    images: dict[str, pathlib.Path]  # the folder with the program of each
    pace: float  # periods of probes and pauses are multiplied by it; timeouts are not

    def has_files_of(self, volume: Manifest) -> bool:
        """Whether its ConfigMap or its Secrets exist."""
        if "configMap" in volume:
            return volume["configMap"]["name"] in self.config_maps
        if "secret" in volume:
            return volume["secret"]["secretName"] in self.secrets
        return all(source["secret"]["name"] in self.secrets
                   for source in volume.get("projected", {}).get("sources", []))


class Probe:
    """One probe during one life of the container."""

    def __init__(self, spec: Manifest, address: str, ports: dict[str, int], pace: float) -> None:
        self.spec = spec
        self.target = (address, ports[spec["httpGet"]["port"]])
        self.period = spec["periodSeconds"] * pace
        self.due = time.monotonic() + spec.get("initialDelaySeconds", 0) * pace
        self.failures = 0

    def ask(self) -> bool | None:
        """Whether the probe passes. None if it is not due."""
        if time.monotonic() < self.due:
            return None
        self.due = time.monotonic() + self.period
        connection = http.client.HTTPConnection(*self.target, timeout=self.spec["timeoutSeconds"])
        try:
            connection.request("GET", self.spec["httpGet"]["path"],
                               headers={"User-Agent": "kube-probe/1.33", "Accept": "*/*", "Connection": "close"})
            passed = 200 <= connection.getresponse().status < 400
        except (OSError, http.client.HTTPException):
            passed = False
        finally:
            connection.close()
        self.failures = 0 if passed else self.failures + 1
        return passed

    def has_failed(self) -> bool:
        return self.failures >= self.spec["failureThreshold"]


class Pod(threading.Thread):
    def __init__(self, name: str, address: str, template: Manifest, claims: dict[str, pathlib.Path],
                 around: Surroundings) -> None:
        super().__init__(name=name, daemon=True)
        self.address = address
        self.template = template
        self.spec = template["spec"]
        self.container = self.spec["containers"][0]
        self.ports = {port["name"]: port["containerPort"] for port in self.container.get("ports", [])}
        self.around = around
        self.log = around.folder / f"{name}.log"
        self.mounts = {mount["mountPath"]: claims.get(mount["name"], around.folder / address / mount["name"])
                       for mount in self.container.get("volumeMounts", [])}
        self.process: subprocess.Popen[bytes] | None = None
        self.ready_since: float | None = None
        self.starts = 0
        self.is_held = False  # a container that has ended stays down meanwhile
        self.ended_by_probes = 0
        self.answers: collections.Counter[tuple[str, bool]] = collections.Counter()  # by probe and outcome
        self.deleted = threading.Event()
        self.before_sigterm: Callable[[], None] = lambda: None
        self.lay_out_volumes()

    def localized(self, text: str) -> str:
        if self.mounts:
            text = re.sub("|".join(map(re.escape, self.mounts)), lambda found: str(self.mounts[found[0]]), text)
        return text.replace(EVERY_ADDRESS, f'["{self.address}"]')

    def files_of(self, volume: Manifest) -> dict[str, bytes]:
        if "configMap" in volume:
            data = self.around.config_maps[volume["configMap"]["name"]]
            return {name: self.localized(text).encode() for name, text in data.items()}
        if "secret" in volume:
            return self.around.secrets[volume["secret"]["secretName"]]
        if "projected" in volume:
            secrets = [source["secret"] for source in volume["projected"]["sources"]]
            return {item["path"]: self.around.secrets[secret["name"]][item["key"]]
                    for secret in secrets for item in secret["items"]}
        assert "emptyDir" in volume or "persistentVolumeClaim" in volume, f"no such kind of volume: {volume}"
        return {}

    def lay_out_volumes(self) -> None:
        for folder in self.mounts.values():
            folder.mkdir(parents=True, exist_ok=True)
        for volume in self.spec.get("volumes", []):
            for name, content in self.files_of(volume).items():
                (self.around.folder / self.address / volume["name"] / name).write_bytes(content)

    def value_of(self, variable: Manifest) -> str | None:
        """None: an optional key is missing, so the variable is not set."""
        if "valueFrom" not in variable:
            return variable["value"]
        if source := variable["valueFrom"].get("configMapKeyRef"):
            value = self.around.config_maps.get(source["name"], {}).get(source["key"])
            assert value is not None or source.get("optional"), f"the ConfigMap lacks {source}"
            return value
        path = variable["valueFrom"]["fieldRef"]["fieldPath"]
        if label := re.fullmatch(r"metadata\.labels\['(.*)'\]", path):
            return self.template["metadata"]["labels"].get(label[1], "")
        return {"status.podIP": self.address, "metadata.name": self.name}[path]

    def variables(self) -> dict[str, str]:
        return {row["name"]: value for row in self.container.get("env", [])
                if (value := self.value_of(row)) is not None}

    def spawn(self, words: list[str]) -> subprocess.Popen[bytes]:
        image = self.around.images.get(self.container["image"], self.around.images[""])
        return programs.spawn([self.localized(word) for word in words], str(self.log), str(self.around.folder),
                              self.around.environment | self.variables() | {"PATH": f"{image}:/usr/bin:/bin"})

    def start_container(self) -> subprocess.Popen[bytes]:
        variables = self.variables()

        def expanded(word: str) -> str:  # as Kubernetes does: $$ is a dollar, and an unknown $(NAME) stays
            return re.sub(r"\$\$|\$\(([^)]*)\)", lambda found: "$" if found[1] is None else
                          variables.get(found[1], found[0]), word)

        words = [expanded(word) for word in self.container["command"] + self.container["args"]]
        if self.ports:
            words.append(f"--bind-source-addr={self.address}")
        return self.spawn(words)

    def run_pre_stop(self, process: subprocess.Popen[bytes]) -> None:
        """The hook ends with the container."""
        if "lifecycle" not in self.container or process.poll() is not None:
            return
        hook = self.spawn(self.container["lifecycle"]["preStop"]["exec"]["command"])
        while hook.poll() is None and process.poll() is None:
            time.sleep(0.02)
        hook.kill()
        hook.wait()

    def watch(self, process: subprocess.Popen[bytes]) -> None:
        """Returns when the container has ended, or has to."""
        probes = {kind: Probe(self.container[kind + "Probe"], self.address, self.ports, self.around.pace)
                  for kind in ("startup", "liveness", "readiness") if kind + "Probe" in self.container}
        while process.poll() is None and not self.deleted.wait(0.02):
            for kind in ["startup"] if "startup" in probes else list(probes):
                passed = probes[kind].ask()
                if passed is None:
                    continue
                self.answers[kind, passed] += 1
                if kind == "startup" and passed:
                    del probes[kind]
                elif kind == "readiness" and passed:
                    self.ready_since = self.ready_since or time.monotonic()
                elif kind == "readiness" and probes[kind].has_failed():
                    self.ready_since = None
                elif probes[kind].has_failed():
                    self.ended_by_probes += 1
                    return

    def run(self) -> None:
        while not self.deleted.is_set():
            self.process = process = self.start_container()
            self.starts += 1
            self.watch(process)
            self.run_pre_stop(process)
            self.ready_since = None
            self.before_sigterm()
            process.terminate()
            try:
                process.wait(self.spec.get("terminationGracePeriodSeconds", 30))
            except subprocess.TimeoutExpired:
                self.kill()
            if self.spec.get("restartPolicy") in (("OnFailure", "Never") if process.wait() == 0 else ("Never",)):
                return
            while not self.deleted.wait(BACK_OFF_SECONDS * self.around.pace) and self.is_held:
                pass

    def is_ready(self, for_seconds: float = 0) -> bool:
        since = self.ready_since
        return since is not None and time.monotonic() - since >= for_seconds

    def kill(self) -> None:
        """Ends all processes of the container at once, as the kernel does when memory runs out."""
        if self.process and self.process.poll() is None:
            with contextlib.suppress(ProcessLookupError):  # The pod's own thread may have stopped it meanwhile.
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def delete(self, grace: bool = True) -> None:
        self.deleted.set()
        if not grace:
            self.kill()
        self.join()
