"""The console's first line during outages, in Chromium."""
import time

from tests.harness.fixtures.http import HttpFixture
from tests.harness.marks import long

from .health import HEALTHY, await_line
from .outages import OUTAGES, endless_script
from .page import Page


@long
def browser_health(fixture: HttpFixture) -> None:
    """each outage turns the first line at both widths; prints the seconds until it turns, and until it turns back"""
