"""The JSON documents of the benchmarks. All are made up, and the same in every run."""
import json
import random
from typing import Any, NamedTuple

LARGE_BYTES = 5_000_000


class Document(NamedTuple):
    name: str
    text: str
    number: str  # the path of a number in it


def text_of(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))


def session() -> Document:
    return Document("session", text_of({
        "user_id": 4821937, "name": "Maria Lindqvist", "email": "m.lindqvist@example.com", "visits": 42,
        "roles": ["editor", "viewer"], "last_seen": 1767225600, "verified": True}), "$.visits")


def order() -> Document:
    titles = ["Steel bottle", "Desk lamp", "Wool socks", "Notebook A5", "USB cable", "Coffee beans", "Bike bell", "Pen"]
    items = [{"sku": f"SKU-{10482 + 731 * i}", "title": title, "quantity": 1 + i % 3, "price": (499 + 350 * i) / 100,
              "in_stock": i != 5} for i, title in enumerate(titles)]
    return Document("order", text_of({
        "id": "ord_2026_00048213", "status": "shipped", "created_at": "2026-01-14T09:21:07Z",
        "customer": {"id": 4821937, "name": "Maria Lindqvist", "email": "m.lindqvist@example.com"},
        "address": {"street": "14 Harbour Road, Flat 3", "city": "Gothenburg", "zip": "41101", "country": "SE"},
        "items": items, "currency": "EUR", "total": 262.35, "coupon": None, "revision": 3}), "$.revision")


def author(number: int, name: str) -> dict[str, Any]:
    images = {"profile_image_url": f"img.example.com/profile_images/{number}/avatar_normal.jpeg",
              "profile_background_image_url": "img.example.com/images/themes/theme1/bg.png"}
    colours = ("background", "link", "sidebar_border", "sidebar_fill", "text")
    switches = ("protected", "geo_enabled", "verified", "contributors_enabled", "is_translator", "default_profile",
                "is_translation_enabled", "profile_background_tile", "profile_use_background_image",
                "default_profile_image", "following", "follow_request_sent", "notifications")
    return {
        "id": number, "id_str": str(number), "name": name, "screen_name": name.lower().replace(" ", "_"),
        "location": "Gothenburg, Sweden", "url": None, "entities": {"description": {"urls": []}},
        "description": "Writes about ferries, harbours and the weather on the west coast. Takes too many pictures of "
                       "lighthouses, and swims all year round. Timetables and delays every morning from six.",
        "followers_count": 2620, "friends_count": 252, "listed_count": 14, "favourites_count": 235,
        "statuses_count": 17690, "created_at": "Sat Feb 16 13:40:25 +0000 2013", "utc_offset": None,
        "time_zone": None, "lang": "en", "profile_banner_url": f"https://img.example.com/profile_banners/{number}",
        **{field: f"http://{url}" for field, url in images.items()},
        **{f"{field}_https": f"https://{url}" for field, url in images.items()},
        **{f"profile_{part}_color": "C0DEED" for part in colours}, **dict.fromkeys(switches, False)}


def status(number: int, user: dict[str, Any], **more: object) -> dict[str, Any]:
    replies = ("status_id", "status_id_str", "user_id", "user_id_str", "screen_name")
    return {
        "metadata": {"result_type": "recent", "iso_language_code": "en"},
        "created_at": "Sun Aug 31 00:29:15 +0000 2014", "id": number, "id_str": str(number),
        "text": "The first ferry to the southern islands leaves twenty minutes late today, because of thick fog in the "
                "harbour. All later boats should be on time. So sorry!",
        "source": '<a href="https://example.com/download/phone" rel="nofollow">Example for Phones</a>',
        "truncated": False, **{f"in_reply_to_{field}": None for field in replies}, "user": user, "geo": None,
        "coordinates": None, "place": None, "contributors": None, **more, "retweet_count": 581, "favorite_count": 7,
        "entities": {"hashtags": [], "symbols": [], "urls": [], "user_mentions": []},
        "favorited": False, "retweeted": False, "lang": "en"}


def tweet() -> Document:
    """A retweet, with the members that Twitter's API gave it."""
    original = status(505864943636197376, author(77915997, "Harbour News"))
    retweet = status(505874924095815681, author(1186275104, "Maria Lindqvist"), retweeted_status=original)
    return Document("tweet", text_of(retweet), "$.retweet_count")


def doubles() -> Document:
    dice = random.Random(1)
    embedding = [float(f"{dice.gauss(0, 0.02):.8g}") for _ in range(768)]
    return Document("doubles", text_of({"id": 4821937, "embedding": embedding, "hits": 0}), "$.hits")


def large() -> list[Document]:
    """An array and an object of sessions. The number is in the middle."""
    member = session().text
    count = LARGE_BYTES // len(f"{member},")
    array = Document("array", f"[{','.join([member] * count)}]", f"$[{count // 2}].visits")
    count = LARGE_BYTES // len(f'"user00000":{member},')
    members = ",".join(f'"user{i:05}":{member}' for i in range(count))
    return [array, Document("object", f"{{{members}}}", f"$.user{count // 2:05}.visits")]
