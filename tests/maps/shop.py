"""A shop of Django with sessions in its cache, whose orders are jobs of RQ. It knows nothing of maps.

    python3 -m tests.maps.shop PORT open              # customers log in and order; prints their cookies as JSON
    python3 -m tests.maps.shop PORT close COOKIES     # prints how many are still logged in, and how many jobs ran
"""
import json
import sys

import django
import redis
import rq
from django.conf import settings
from django.http import HttpRequest, HttpResponse
from django.test import Client
from django.urls import path

CUSTOMERS = 100
URL = f"redis://127.0.0.1:{sys.argv[1]}"
QUEUE = rq.Queue("orders", connection=redis.Redis.from_url(URL))


def order(request: HttpRequest, customer: int) -> HttpResponse:
    request.session["customer"] = customer
    QUEUE.enqueue("operator.neg", customer, job_id=f"order-{customer}")
    return HttpResponse()


def whoami(request: HttpRequest) -> HttpResponse:
    return HttpResponse(str(request.session.get("customer")))


urlpatterns = [path("order/<int:customer>", order), path("whoami", whoami)]


def open_shop() -> list[str]:
    return [Client().post(f"/order/{customer}").cookies["sessionid"].value for customer in range(CUSTOMERS)]


def close_shop(cookies: list[str]) -> dict[str, int]:
    answers = [Client(HTTP_COOKIE=f"sessionid={cookie}").get("/whoami").content for cookie in cookies]
    rq.SimpleWorker([QUEUE], connection=QUEUE.connection).work(burst=True, logging_level="CRITICAL")
    jobs = [QUEUE.fetch_job(f"order-{customer}") for customer in range(CUSTOMERS)]
    return {"sessions": sum(answer == b"%d" % customer for customer, answer in enumerate(answers)),
            "jobs": sum(job is not None and job.result == -customer for customer, job in enumerate(jobs))}


if __name__ == "__main__":
    settings.configure(
        SECRET_KEY="test", ALLOWED_HOSTS=["testserver"], ROOT_URLCONF=__name__,
        MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"],
        SESSION_ENGINE="django.contrib.sessions.backends.cache",
        CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": URL}})
    django.setup()
    print(json.dumps(open_shop() if sys.argv[2] == "open" else close_shop(json.loads(sys.argv[3]))))
