"""What the environment tells a program in Python, and its loop. ../README.md describes both."""
import itertools
import os
import time
from collections.abc import Callable

ADDRESSES = [(host, int(port)) for host, port in (each.split(":") for each in os.environ["ADDRESSES"].split(","))]
MASTER_NAME = os.environ["MASTER_NAME"]
PASSWORD = os.environ["PASSWORD"]
RETRIES = bool(os.environ["RETRIES"])


def keep_writing(write: Callable[[int], object]) -> None:
    for number in itertools.count():
        try:
            write(number)
            print("ok", number, flush=True)
        except Exception as error:
            print("failed", number, type(error).__name__, error, flush=True)
        time.sleep(int(os.environ["PAUSE_MS"]) / 1000)


def report_job(number: int) -> None:
    with open(os.environ["DONE_FILE"], "a", encoding="ascii") as file:
        print(number, file=file)
