"""The examples of connections, pub/sub, administration and the cluster. example.py explains the notation."""
from ...report.figures import LEAST, Limits
from .data import CLUSTER, MANY_KEYS, NOTHING, STRING
from .example import Data, on

WITH_HELP = ("ACL CLIENT COMMAND COMMANDLOG CONFIG FUNCTION HOTKEYS LATENCY MEMORY MODULE OBJECT PUBSUB SCRIPT SLOWLOG "
             "XGROUP XINFO").split()
SLOW_ENTRIES = "CONFIG SET slowlog-log-slower-than 0; [GET k@;]*10 CONFIG SET slowlog-log-slower-than 10000"

CONNECTION_EXAMPLES = [
    *on(NOTHING, "PING", "ECHO <100>", "ECHO <20480>", "SELECT 1", "HELLO 2", "RESET", "CLIENT ID", "CLIENT INFO",
        "CLIENT LIST", "CLIENT SETNAME worker", "CLIENT GETNAME", "CLIENT SETINFO LIB-NAME bench", "CLIENT GETREDIR",
        "CLIENT TRACKINGINFO", "CLIENT TRACKING ON; CLIENT TRACKING OFF", "CLIENT NO-EVICT ON", "CLIENT NO-TOUCH ON",
        "CLIENT REPLY ON", "CLIENT CAPA redirect", "CLIENT IMPORT-SOURCE OFF", "CLIENT KILL ID 999999999",
        "CLIENT UNBLOCK 999999999", "CLIENT PAUSE 1000 WRITE; CLIENT UNPAUSE", "WAIT 0 0", "WAITAOF 0 0 0"),
    *on(NOTHING, "CLIENT CACHING YES", before="CLIENT TRACKING ON OPTIN"),
    *on(STRING, "MULTI; SET k# <100>; GET k#; EXEC", "MULTI; [GET k#;]*50 EXEC", "MULTI; GET k#; DISCARD",
        "WATCH k#; UNWATCH", "WATCH k#; MULTI; SET k# <100>; EXEC"),
]

PUBSUB_EXAMPLES = [
    *on(NOTHING, "PUBLISH c# <10>", "SPUBLISH c# <10>", "SUBSCRIBE c#; UNSUBSCRIBE c#",
        "PSUBSCRIBE c#*; PUNSUBSCRIBE c#*", "SSUBSCRIBE c#; SUNSUBSCRIBE c#"),
    # In RESP3, a subscriber may send any command. So it receives its own messages.
    *on(Data("100 channels"), "PUBLISH c% <128>", "SPUBLISH s% <128>", "PUBLISH c% <20480>", "PUBSUB CHANNELS",
        "PUBSUB NUMSUB c%", "PUBSUB NUMPAT", "PUBSUB SHARDCHANNELS", "PUBSUB SHARDNUMSUB s%",
        before="HELLO 3; SUBSCRIBE [c@]*100; SSUBSCRIBE [s@]*100"),
    *on(Data("100 patterns"), "PUBLISH c%:news <128>", before="HELLO 3; PSUBSCRIBE [c@:*]*100"),
]

ADMIN_EXAMPLES = [
    *on([NOTHING, MANY_KEYS], "INFO", "INFO memory", limits=Limits(1.0, LEAST)),
    # Cobnut reuses its sample of the heap while the used memory stands still. Here it does not.
    *on(Data("after 2 MB were freed", pipeline_max=1), "INFO memory",
        undo="SETRANGE big 2000000 x; INFO memory; DEL big"),
    *on(NOTHING, "CONFIG GET maxmemory", "COMMAND INFO get", limits=Limits(1.0, LEAST)),
    *on(NOTHING, "INFO everything", "INFO replication", "CONFIG GET *",
        "CONFIG SET slowlog-max-len 100; CONFIG SET slowlog-max-len 128", "COMMAND",
        "COMMAND COUNT", "COMMAND LIST", "COMMAND DOCS get", "COMMAND GETKEYS SET k v",
        "COMMAND GETKEYSANDFLAGS SET k v", "TIME", "LASTSAVE", "ROLE", "MODULE LIST", "MEMORY STATS", "MEMORY DOCTOR",
        "LATENCY LATEST", "LATENCY HISTORY command", "LATENCY HISTOGRAM ping", "LATENCY DOCTOR", "LATENCY RESET",
        "CONFIG RESETSTAT"),
    *on(NOTHING, "SLOWLOG GET", "SLOWLOG LEN", "COMMANDLOG GET 10 slow", "COMMANDLOG LEN slow", before=SLOW_ENTRIES),
    *on(NOTHING, "SLOWLOG RESET", "COMMANDLOG RESET slow"),
    *on(STRING, "HOTKEYS GET", before="HOTKEYS START METRICS 2 CPU NET; [SET k@ v;]*10 HOTKEYS STOP"),
    *on(NOTHING, "HOTKEYS START METRICS 2 CPU NET; HOTKEYS STOP; HOTKEYS RESET"),
    *on(NOTHING, "AUTH app secret", "ACL WHOAMI", "ACL USERS", "ACL LIST", "ACL GETUSER app", "ACL CAT", "ACL CAT hash",
        "ACL GENPASS", "ACL LOG", "ACL DRYRUN app GET k#", "ACL SETUSER new on >secret ~k* +@read; ACL DELUSER new",
        before="ACL SETUSER app reset on >secret ~k* +@all"),
    *on(NOTHING, *(f"{name} HELP" for name in WITH_HELP)),
]

CLUSTER_EXAMPLES = [
    *on(CLUSTER, "ASKING", "READONLY", "READWRITE", "CLUSTER INFO", "CLUSTER NODES", "CLUSTER SLOTS", "CLUSTER SHARDS",
        "CLUSTER MYID", "CLUSTER MYSHARDID", "CLUSTER LINKS", "CLUSTER KEYSLOT k%", "CLUSTER COUNTKEYSINSLOT 15495",
        "CLUSTER GETKEYSINSLOT 15495 100", "CLUSTER SLOT-STATS SLOTSRANGE 15400 15499", "CLUSTER GETSLOTMIGRATIONS",
        "CLUSTER HELP"),
    *on(CLUSTER, "CLUSTERSCAN $reply SLOT 15495 COUNT 100", before="CLUSTERSCAN 0 SLOT 15495"),
    *on(CLUSTER, "CLUSTER REPLICAS $reply", "CLUSTER SLAVES $reply", "CLUSTER COUNT-FAILURE-REPORTS $reply",
        before="CLUSTER MYID"),
    *on(CLUSTER, "RESTORE-ASKING {a}% 0 $reply REPLACE", before="DUMP {a}0000"),
]

EXAMPLES = CONNECTION_EXAMPLES + PUBSUB_EXAMPLES + ADMIN_EXAMPLES + CLUSTER_EXAMPLES
