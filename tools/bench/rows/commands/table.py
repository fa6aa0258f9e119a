"""All examples, and the reason of each command that has none."""
import re

from . import collection_examples, key_examples, server_examples
from .example import Example

EXAMPLES = key_examples.EXAMPLES + collection_examples.EXAMPLES + server_examples.EXAMPLES

# The names are those of COMMAND LIST. A * stands for the rest of a name.
REASONS = {
    "The peers have it only with a module. The rows `json`, `bloom`, `search` and `suggestions` measure these.":
        "json.* bf.* ft.*",
    "Neither peer has it.":
        "map.* bless|* backup stick cl.throttle cluster|leave memory|curve sexpire sexpireat sexpiretime spersist "
        "spexpire spexpireat spexpiretime spttl sttl zexpire zexpireat zexpiretime zpersist zpexpire zpexpireat "
        "zpexpiretime zpttl zttl lmovem blmovem sdiffcard sunioncard config|export config|forget config|origins "
        "config|reload archive|*",
    "Its work is on files. The rows `snapshot` and `log` measure those that hold data.":
        "save bgsave bgrewriteaof config|rewrite acl|load acl|save cluster|saveconfig",
    "It needs a second server. The rows `replica` and `cluster` measure replication, failover and migration.":
        "replicaof slaveof replconf sync psync failover migrate cluster|meet cluster|forget cluster|replicate "
        "cluster|failover cluster|migrateslots cluster|cancelslotmigrations cluster|syncslots",
    "It is a step in setting up or resharding a cluster.":
        "cluster|addslots cluster|addslotsrange cluster|delslots cluster|delslotsrange cluster|flushslots "
        "cluster|flushslot cluster|setslot cluster|bumpepoch cluster|set-config-epoch cluster|reset",
    "It ends or takes over the connection, so it cannot be repeated.": "quit shutdown monitor",
    "Redis refuses it in a pipeline.": "script|debug",
    "It answers with an error unless a script hangs, or a latency spike was recorded.":
        "script|kill function|kill latency|graph",
    "It is for tests or for fun, or its work depends on the allocator.":
        "debug pfdebug pfselftest lolwut memory|malloc-stats memory|purge",
}


def chosen(pattern: str) -> list[Example]:
    """The examples whose name matches the regular expression, in any case."""
    return [example for example in EXAMPLES if re.search(pattern, example.name, re.IGNORECASE)]
