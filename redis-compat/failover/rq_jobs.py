"""RQ: `rq_jobs.py produce` adds jobs, and `rq_jobs.py work` runs them."""
import os
import sys

import rq
from environment import keep_writing, report_job
from redis_py import connect

queue = rq.Queue(os.environ["KEY"], connection=connect())

if sys.argv[1] == "produce":
    # Without `retry`, a job that its worker has abandoned ends in the registry of failed jobs.
    keep_writing(lambda number: queue.enqueue(report_job, number, retry=rq.Retry(max=3)))
else:
    # The maintenance finds abandoned jobs. The test would wait ten minutes for it by default.
    rq.Worker([queue], connection=queue.connection, maintenance_interval=10, worker_ttl=30).work()
