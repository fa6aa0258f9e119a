"""A real control plane of Kubernetes on loopback: etcd, the API server, the controllers and the scheduler.

Its machines are only objects, and have no address. So it connects to nothing but itself.
"""
from __future__ import annotations

import contextlib
import http.client
import json
import os
import pathlib
import secrets
import shutil
import ssl
import subprocess
from typing import Any

from tests.harness import HOST, Fixture, programs, waiting

from .manifests import ROOT, Manifest

PREFIX = ROOT / ".cache/kubernetes"
CONTROLLERS = ("statefulset,job,resourcequota,serviceaccount,garbagecollector,persistentvolume-binder,pvc-protection,"
               "disruption")


def install() -> bool:
    """Gets conda-forge's programs if they are missing. False: there is no micromamba for that."""
    if not (PREFIX / "bin/kube-apiserver").exists() and shutil.which("micromamba"):
        subprocess.run(["micromamba", "create", "--yes", "--quiet", "--prefix", PREFIX, "--channel", "conda-forge",
                        "kubernetes-server>=1.34", "etcd"], stdin=subprocess.DEVNULL, check=True)
    return (PREFIX / "bin/kube-apiserver").exists()


class ControlPlane:
    """Its processes end with the fixture."""

    def __init__(self, fixture: Fixture) -> None:
        self.fixture = fixture
        self.folder = pathlib.Path(fixture.folder)
        self.port = fixture.free_port(3)
        self.token = secrets.token_hex(16)
        self.kubeconfig = self.folder / "kubeconfig"
        self.write_credentials()
        self.tls = ssl.create_default_context(cafile=self.folder / "api.crt")
        store, peer = (f"http://{HOST}:{self.port + offset}" for offset in (1, 2))
        self.start("etcd", "--data-dir=etcd", f"--listen-client-urls={store}", f"--advertise-client-urls={store}",
                   f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
                   f"--initial-cluster=default={peer}")
        self.start("kube-apiserver", f"--etcd-servers={store}", f"--bind-address={HOST}", f"--secure-port={self.port}",
                   f"--advertise-address={HOST}", "--endpoint-reconciler-type=none", "--token-auth-file=tokens",
                   "--tls-cert-file=api.crt", "--tls-private-key-file=api.key", "--service-account-key-file=api.crt",
                   "--service-account-signing-key-file=api.key", "--service-account-issuer=cobnut",
                   "--service-cluster-ip-range=192.0.2.0/24", "--authorization-mode=RBAC",
                   "--disable-admission-plugins=TaintNodesByCondition",
                   "--feature-gates=PodTopologyLabelsAdmission=true")  # the default from 1.35 on
        waiting.until("the API server is ready", self.is_ready, seconds=300, pause=0.5)
        client = [f"--kubeconfig={self.kubeconfig}", "--leader-elect=false", "--secure-port=0"]
        self.start("kube-controller-manager", *client, f"--controllers={CONTROLLERS}")
        self.start("kube-scheduler", *client)

    def write_credentials(self) -> None:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=api", "-addext",
                        f"subjectAltName=IP:{HOST}", "-keyout", "api.key", "-out", "api.crt"], cwd=self.folder,
                       check=True, capture_output=True)
        (self.folder / "tokens").write_text(f"{self.token},tester,tester,system:masters\n")
        self.kubeconfig.touch(0o600)
        self.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://{HOST}:{self.port}",
                                                      "certificate-authority": "api.crt"}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))

    def start(self, program: str, *flags: str) -> None:
        process = programs.spawn([str(PREFIX / "bin" / program), *flags], str(self.folder / f"{program}.log"),
                                 str(self.folder), {"PATH": os.defpath})
        self.fixture.endings.callback(process.wait)
        self.fixture.endings.callback(process.kill)

    def is_ready(self) -> bool:
        with contextlib.suppress(OSError):
            return self.exchange("GET", "/readyz")[0] == 200
        return False

    def exchange(self, method: str, path: str, body: Manifest | None = None) -> tuple[int, bytes]:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        with contextlib.closing(http.client.HTTPSConnection(HOST, self.port, context=self.tls,
                                                            timeout=waiting.WAIT_SECONDS)) as connection:
            connection.request(method, path, json.dumps(body) if body else None,
                               {"Authorization": f"Bearer {self.token}", "Content-Type": kind})
            answer = connection.getresponse()
            return answer.status, answer.read()

    def call(self, method: str, path: str, body: Manifest | None = None) -> Any:
        status, text = self.exchange(method, path, body)
        assert status < 300, f"{method} {path}: {status} {text!r}"
        return json.loads(text)
