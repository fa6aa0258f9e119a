"""The scripts of the examples, and other words that their notation cannot spell."""
import hashlib
import json
import random

SCRIPTS = {
    "one": "return 1",
    "get": "return redis.call('GET', KEYS[1])",
    "hset_expire": "redis.call('HSET', KEYS[1], 'field', ARGV[1]) return redis.call('EXPIRE', KEYS[1], 3600)",
    "lock": """
        if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], 30000) end
        return redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', 30000)""",
    "unlock": "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0",
    "sliding_window": """
        local now, window, limit = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
        redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now - window)
        if redis.call('ZCARD', KEYS[1]) >= limit then return 0 end
        redis.call('ZADD', KEYS[1], now, ARGV[4])
        redis.call('EXPIRE', KEYS[1], window)
        return 1""",
    "50_calls": "local n for i = 1, 50 do n = redis.call('INCR', KEYS[1]) end return n",
    "strings": """
        local words = {}
        for word in string.gmatch(ARGV[1], '%a+') do words[#words + 1] = string.format('%s:%d', word:upper(), #word) end
        return (table.concat(words, ',') .. '.'):gsub(':', '=')""",
    "cjson": "local job = cjson.decode(ARGV[1]) job.attempts = job.attempts + 1 return cjson.encode(job)",
    "cmsgpack": """
        local job = {id = 12345, name = ARGV[1], tags = {'mail', 'urgent'}, options = {delay = 1.5, attempts = 3}}
        return cmsgpack.unpack(cmsgpack.pack(job)).name""",
}
BITMAP_BYTES = 128 << 10

WORDS: dict[str, str | bytes] = {
    **{f"${name}": text for name, text in SCRIPTS.items()},
    **{f"${name}.sha": hashlib.sha1(text.encode()).hexdigest() for name, text in SCRIPTS.items()},
    "$library": """#!lua name=bench
        local function get(keys) return redis.call('GET', keys[1]) end
        redis.register_function{function_name = 'get', callback = get, flags = {'no-writes'}}""",
    "$job": json.dumps({"id": 12345, "name": "send the invoice", "attempts": 1, "tags": ["mail", "urgent"],
                        "options": {"delay": 1.5, "remove": True}}),
    "$bits": random.Random(1).randbytes(BITMAP_BYTES),
    "$other_bits": random.Random(2).randbytes(BITMAP_BYTES),
    "$text": random.Random(3).randbytes(100).hex(),
    "$other_text": random.Random(4).randbytes(100).hex(),
}
