"""No other client's command runs inside a pipeline that fits into one batch."""
import os
import signal

from talk import Node

CLIENTS = 32


def test_short_pipelines(binary: str) -> None:
    middles = [[["GET", "n"]] * count for count in (1, 3, 29, 30)] + [[["EXISTS", *map(str, range(50))]]]
    with Node(binary, ["--threads", "1"]) as node:
        clients = [node.client() for _ in range(CLIENTS)]
        for client in clients:
            client.expect("PING", "PONG")
        for middle in middles:
            pipeline = [["INCR", "n"], *middle, ["DEL", "n"]]
            node.process.send_signal(signal.SIGSTOP)  # so that one turn of the loop finds all pipelines
            os.waitid(os.P_PID, node.process.pid, os.WSTOPPED)
            for client in clients:
                client.send_requests(pipeline)
            node.process.send_signal(signal.SIGCONT)
            wanted = [1, *(b"1" if request[0] == "GET" else 0 for request in middle), 1]
            for client in clients:
                assert (replies := [client.read() for _ in pipeline]) == wanted, replies
