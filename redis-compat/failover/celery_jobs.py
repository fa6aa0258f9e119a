"""Celery: this program adds tasks, and `celery -A celery_jobs worker` runs them."""
import os

from celery import Celery
from environment import ADDRESSES, MASTER_NAME, PASSWORD, RETRIES, keep_writing, report_job

scheme = "sentinel" if MASTER_NAME else "redis"
app = Celery("celery_jobs", broker=";".join(f"{scheme}://:{PASSWORD}@{host}:{port}" for host, port in ADDRESSES))
app.conf.task_default_queue = os.environ["KEY"]
app.conf.broker_transport_options = {
    "global_keyprefix": os.environ["KEY"],
    # A task whose delivery was interrupted returns after this time. The test would wait an hour for it by default.
    "visibility_timeout": 30,
    **({"master_name": MASTER_NAME} if MASTER_NAME else {}),
}
if RETRIES:
    app.conf.task_publish_retry_policy = {"max_retries": 50}

task = app.task(report_job, name="report_job")

if __name__ == "__main__":
    keep_writing(task.delay)
