"""A master's clients move between its threads while their replies wait for backups."""
from __future__ import annotations

import contextlib
import subprocess

from tests.harness import until
from tests.harness.failover_group import PATIENT_MS, Group
from tests.harness.gathering import make_movable, moves_of, repeat_through_moves, set_gathered
from tests.harness.marks import sanitized
from tests.harness.programs import die_with_parent

CLIENTS = 8
SLOW_SCRIPT = "for _ = 1, 3e7 do end"


@sanitized
def test_moved_reply_waits(group: Group) -> None:
    """a reply that moves to another thread still waits for its backup"""
    group.form(flags=["--threads", 4], timeout_ms=PATIENT_MS)
    master, replicas = group.master(), group.replicas()
    set_gathered(master, False)
    clients = [make_movable(group.connect(master)) for _ in range(CLIENTS)]
    set_gathered(master, True)
    for replica in replicas:
        replica.pause()
    for client in clients:
        client.send_requests([("INCR", "writes")])
    until("the clients have moved", lambda: moves_of(master) >= CLIENTS // 2)
    set_gathered(master, False)  # The first thread has run since they have arrived.
    assert not any(client.has_input() for client in clients)
    for replica in replicas:
        replica.resume()
    assert sorted(client.read() for client in clients) == list(range(1, CLIENTS + 1))


def test_gathers_by_load(group: Group) -> None:
    """by default, many backed writes gather the clients, and slow scripts spread them again"""
    def is_gathered() -> bool:
        return master.info("stats")["cobnut_clients_gathered"] == "1"

    def spreads_after_script() -> bool:
        master.ask("EVAL", SLOW_SCRIPT, 0)
        return not is_gathered()

    group.form(flags=["--threads", 4], timeout_ms=PATIENT_MS)
    master = group.master()
    assert not is_gathered()
    writes = ["redis-benchmark", "-p", str(master.port), "-c", str(CLIENTS), "-l", "-t", "incr"]
    with subprocess.Popen(writes, stdout=subprocess.DEVNULL, preexec_fn=die_with_parent) as load:
        try:
            until("the clients are gathered", lambda: is_gathered() and moves_of(master) > 0)
            moves = moves_of(master)
            until("they are to spread", spreads_after_script)
            until("they have moved again", lambda: moves_of(master) > moves)
            assert load.poll() is None
        finally:
            load.kill()


@sanitized
def test_stop_after_moves(group: Group) -> None:
    """clients of master-port write through moves, and the master's stop dismisses them without a loss"""
    group.form(flags=["--threads", 4], timeout_ms=PATIENT_MS)
    master, counts = group.master(), []
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(member.connect_master_port()) for member in group.members * 2]
        steps = [lambda client=client: counts.append(client.call("INCR", "writes")) for client in clients]
        repeat_through_moves(master, steps, moves=20)
        master.terminate()
        assert all(client.is_closed() for client in clients)
    master.await_clean_exit()
    assert sorted(counts) == list(range(1, int(group.ask("GET", "writes")) + 1))
