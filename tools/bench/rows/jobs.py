"""Jobs with the members and the order that Sidekiq 7.3, Celery 5.7 and BullMQ 6.9 write. The arguments are made up."""
import base64
import json
import random
import uuid

NOISE_BYTES = 420


def arguments(dice: random.Random) -> tuple[int, str]:
    return dice.randrange(10 ** 7), f"user{dice.randrange(10 ** 5)}@example.org"


def sidekiq(number: int) -> bytes:
    """A job of `perform_async`, without Rails."""
    dice = random.Random(number)
    created = 1798000000 + (number + dice.random()) / 97
    return json.dumps({"retry": True, "queue": "default", "args": arguments(dice),
                       "class": dice.choice(["OrderMailer", "SearchIndexJob", "WebhookDeliveryJob"]),
                       "jid": dice.randbytes(12).hex(), "created_at": created,
                       "enqueued_at": created + dice.random() / 10 ** 4}, separators=(",", ":")).encode()


def celery(number: int) -> bytes:
    dice = random.Random(number)
    task_id, tag = (str(uuid.UUID(bytes=dice.randbytes(16), version=4)) for _ in range(2))
    args = arguments(dice)
    body = json.dumps([args, {}, dict.fromkeys(["callbacks", "errbacks", "chain", "chord"])])
    headers: dict[str, object] = {
        "lang": "py", "task": "shop.tasks." + dice.choice(["mail_order", "index_product", "deliver_webhook"]),
        "id": task_id, **dict.fromkeys(["shadow", "eta", "expires", "group", "group_index"]), "retries": 0,
        "timelimit": [None, None], "root_id": task_id, "parent_id": None, "argsrepr": repr(args),
        "kwargsrepr": "{}", "origin": "gen31441@web", "ignore_result": None, "replaced_task_nesting": 0,
        "stamped_headers": None, "stamps": {}}
    properties = {"correlation_id": task_id, "reply_to": "6405e05a-16dc-399c-ad33-77aeaae475e0", "delivery_mode": 2,
                  "delivery_info": {"exchange": "", "routing_key": "celery"}, "priority": 0,
                  "body_encoding": "base64", "delivery_tag": tag}
    return json.dumps({"body": base64.b64encode(body.encode()).decode(), "content-encoding": "utf-8",
                       "content-type": "application/json", "headers": headers, "properties": properties}).encode()


def bullmq_id(number: int) -> bytes:
    """BullMQ keeps a job in a hash. Its lists have only the ids."""
    return b"%d" % (number + 1)


def bullmq_event(number: int) -> list[object]:
    """The fields and values of an entry in BullMQ's stream of events. Each new job makes two entries."""
    if number % 2:
        return ["event", "waiting", "jobId", number // 2 + 1]
    name = random.Random(number).choice(["mail-order", "index-product", "deliver-webhook"])
    return ["event", "added", "jobId", number // 2 + 1, "name", name]


def noise(number: int) -> bytes:
    return random.Random(number).randbytes(NOISE_BYTES)
