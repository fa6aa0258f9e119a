"""`run --tls`: each unit runs without TLS and with it, and has to pass the same names."""

import os
import subprocess
import sys

import suite
import table

# These have no tests without TLS.
UNITS = {"spawn": ["unit/tls"], "cluster": ["unit/cluster/cluster-response-tls"]}


def certificates(sources: str, folder: str) -> str:
    """The folder of those that the suite's own script makes. It keeps the keys from run to run."""
    made = os.path.join(folder, "tests", "tls")
    os.makedirs(made, exist_ok=True)
    # The script would search for new parameters, which takes minutes.
    known_group = ["openssl", "genpkey", "-genparam", "-algorithm", "DH", "-pkeyopt", "group:ffdhe2048",
                   "-out", os.path.join(made, "valkey.dh")]
    for words in (known_group, ["bash", os.path.join(sources, "utils", "gen-test-certs.sh")]):
        run = subprocess.run(words, cwd=folder, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        if run.returncode != 0:
            sys.exit(f"redis-compat/run: no certificates: {run.stderr}")
    return made


def row_of(plain: suite.Outcome, secured: suite.Outcome) -> table.Row:
    """A name is missing if it fails only with TLS, or if a failure has kept the unit from coming to it."""
    lost = [name for name in secured.failed if name not in plain.failed]
    not_run = [name for name in plain.passed - secured.passed if name not in secured.failed]
    if secured.ended_early and not plain.ended_early or len(secured.outside) > len(plain.outside):
        lost += not_run or ["(an exception outside of the tests)"]
    elif not_run:
        print(f"{plain.unit}: the suite leaves out with TLS: {'; '.join(not_run)}")
    passed = sum(secured.passed.values())
    return table.Row(plain.unit, passed, passed + len(lost), lost)
