"""Celery whose workers do not record the tasks that they take. So no second write can fail in a planned change."""
from celery_jobs import app, task
from environment import keep_writing

app.conf.broker_transport_options["ack_emulation"] = False

if __name__ == "__main__":
    keep_writing(task.delay)
