"""Made-up records with the field names of a table's row, a web session and a shopping cart."""
from collections.abc import Callable, Iterator, Mapping
from random import Random

WORDS = ("amber birch cedar delta ember fjord grove haven iris juniper kelp larch maple north oak pine quartz reed "
         "sage thorn").split()
COUNTERS = [f"{WORDS[days % len(WORDS)]}_count_last_{days}_days" for days in range(34)]

Request = list[object]
Shape = Callable[[Random, int], list[Request]]  # writes the record with this number


def requests(shape: Shape, count: int) -> Iterator[Request]:
    dice = Random(7)
    return (request for number in range(count) for request in shape(dice, number))


def hset(key: str, fields: Mapping[str, object]) -> list[Request]:
    return [["HSET", key, *(word for pair in fields.items() for word in pair)]]


def moment(dice: Random) -> str:
    bits = dice.getrandbits(32)
    return f"2026-{1 + bits % 11:02}-{1 + bits % 28:02} {bits % 23:02}:{bits % 59:02}:{bits % 57:02}"


def user(dice: Random, number: int) -> dict[str, object]:
    first, last, mailbox = dice.choices(WORDS, k=3)
    return {"id": number, "first_name": first, "last_name": last, "email": f"{mailbox}{number}@example.org",
            "is_active": dice.choice("tf"), "country_code": dice.choice(["DE", "US", "JP"]),
            "sign_in_count": dice.randint(0, 900), "account_balance": f"{dice.random() * 999:.2f}",
            "created_at": moment(dice), "updated_at": moment(dice)}


def row(dice: Random, number: int) -> list[Request]:
    return hset(f"user:{number}", user(dice, number))


def row_in_two_orders(dice: Random, number: int) -> list[Request]:
    fields = user(dice, number)
    return hset(f"user:{number}", dict(sorted(fields.items())) if number % 2 else fields)


def row_in_random_order(dice: Random, number: int) -> list[Request]:
    pairs = list(user(dice, number).items())
    dice.shuffle(pairs)
    return hset(f"user:{number}", dict(pairs))


def row_field_by_field(dice: Random, number: int) -> list[Request]:
    return [["HSET", f"user:{number}", *pair] for pair in user(dice, number).items()]


def wide_row(dice: Random, number: int) -> list[Request]:
    return hset(f"feature:{number}", dict(zip(COUNTERS, dice.choices(range(5001), k=len(COUNTERS)))))


def row_with_text(dice: Random, number: int) -> list[Request]:
    return hset(f"post:{number}", {
        "id": number, "author_id": dice.randint(1, 99999), "title": " ".join(dice.choices(WORDS, k=6)),
        "body": " ".join(dice.choices(WORDS, k=60)), "status": "published", "comment_count": dice.randint(0, 99),
        "created_at": moment(dice), "updated_at": moment(dice)})


def session(dice: Random, number: int) -> list[Request]:
    uuid = "-".join(dice.randbytes(size).hex() for size in (4, 2, 2, 2, 6))
    return hset(f"spring:session:sessions:{uuid}", {
        "creationTime": 1798000000000 + number, "lastAccessedTime": 1798000500000 + number, "maxInactiveInterval": 1800,
        "sessionAttr:csrfToken": dice.randbytes(16).hex(), "sessionAttr:locale": "en_US"})


def cart(dice: Random, number: int) -> list[Request]:
    return hset(f"cart:{number}",
                {f"sku-{dice.randint(0, 999999)}": dice.randint(1, 5) for _ in range(dice.randint(1, 12))})


def with_field_ttl(dice: Random, number: int) -> list[Request]:
    key = f"login:{number}"
    return [*hset(key, {"user": number, "tries": dice.randint(0, 3), "code": dice.randint(100000, 999999)}),
            ["HEXPIRE", key, 3600, "FIELDS", 1, "code"]]
