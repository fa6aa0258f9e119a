"""`python_client.py PORT ...`: sends each line of stdin, a command in JSON, through redis-py's cluster client, and
prints the reply or the error."""
import json
import logging
import sys

from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException, RedisError

logging.disable()  # it logs each redirect with a traceback
sys.unraisablehook = lambda _: None  # and the destructors of its half-made nodes fail
cluster = None
for line in sys.stdin:
    try:
        cluster = cluster or RedisCluster(startup_nodes=[ClusterNode("127.0.0.1", int(port)) for port in sys.argv[1:]],
                                          decode_responses=True)
        answer = {"reply": cluster.execute_command(*json.loads(line))}
    except (RedisError, RedisClusterException) as error:
        answer = {"error": repr(error)}
        cluster = None  # Debian's 4.3.4 does not get over the death of its first node, also in a cluster of Redis
    print(json.dumps(answer), flush=True)
