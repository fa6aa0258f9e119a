"""What a user may do, in each way in which a command runs."""
from tests.harness import Client, Fixture, Server, until
from tests.harness.marks import smoke
from tests.harness.resp import as_text

NO_KEY = "NOPERM No permissions to access a key"
NO_CHANNEL = "NOPERM No permissions to access a channel"
# Each names the key `out`, and must be refused for it.
OTHER_KEYS = [
    "GET out", "MGET in out", "MSET in 1 out 1", "MSETEX 2 in 1 out 1", "COPY in out", "RENAME in out", "WATCH out",
    "SORT in STORE in2 STORE out", "GEORADIUS in 0 0 1 m STORE in2 STORE out", "GEORADIUS in 0 0 1 m STOREDIST out",
    "GEORADIUSBYMEMBER in a 1 m STORE in2 STOREDIST out", "ZUNIONSTORE in 2 in out", "ZINTERCARD 2 in out",
    "XREAD COUNT 1 STREAMS in out 0 0", "XREADGROUP GROUP streams streams STREAMS out >", "XINFO STREAM out",
    "BLPOP in out 1", "BLMPOP 1 2 in out LEFT", "LMOVE in out LEFT LEFT", "BITOP OR in out", "PFMERGE in out",
    "OBJECT ENCODING out", "MEMORY USAGE out", "EVAL return 1 out", "LCS in out", "MOVE out 1", "DUMP out",
    "LMOVEM in out LEFT LEFT COUNT 2 BULK", "BLMOVEM out in LEFT LEFT 1", "SUNIONCARD 2 in out", "SDIFFCARD 2 in out",
    "XREAD MAXCOUNT 1 MAXSIZE 1 STREAMS in out 0 0",
]


def new_user(node: Server, name: str, rules: str) -> Client:
    """Makes the user anew, and logs in."""
    node.client().ok(f"ACL SETUSER {name} reset on >pw {rules}")
    return node.client(name)


@smoke
def test_keys(fixture: Fixture) -> None:
    with fixture.running() as node:
        app = new_user(node, "app", "+@all ~in* %R~seen %W~filled")
        for line in OTHER_KEYS:
            app.expect(line, NO_KEY)
        app.ok("SET in 1", "SET filled 1")
        app.expect("GET seen", "None")
        app.expect("EXISTS seen filled", "1")
        for line in ("SET seen 1", "GET filled", "SET filled 2 GET", "INCR filled", "COPY filled in"):
            app.expect(line, NO_KEY)
        app.expect("SORT in2 BY out*", "ERR BY option of SORT denied*")
        app.expect("SORT_RO in2 GET out*", "ERR GET option of SORT denied*")
        new_user(node, "sorter", "+sort %R~*").expect("SORT in2 BY out*", "[]")
        halves = new_user(node, "halves", "(+mget ~a) (+mget ~b)")
        halves.expect("MGET b", "[None]")
        halves.expect("MGET a b", NO_KEY)


@smoke
def test_logins(fixture: Fixture) -> None:
    with fixture.running() as node:
        admin = new_user(node, "admin", "+@all ~*")
        admin.ok("ACL SETUSER app >pw +acl|whoami +get ~*")
        client = node.client()
        client.expect("AUTH app pw", "WRONGPASS*")
        admin.ok("ACL SETUSER app on")
        # A login holds for the next request of its pipeline.
        replies = client.call_all([line.split() for line in ("SET a 1", "AUTH app pw", "SET a 2", "MULTI", "GET a")])
        assert [as_text(reply)[:6] for reply in replies] == ["OK", "OK", "NOPERM", "NOPERM", "1"], replies
        admin.expect("CLIENT LIST USER app", "id=* user=app *")
        admin.ok("ACL SETUSER app off", "CONFIG SET requirepass secret")
        client.expect("ACL WHOAMI", "app")
        client.expect("RESET", "RESET")
        client.expect("GET a", "NOAUTH*")
        client.expect("HELLO 2 AUTH default secret", "[server *")
        admin.ok("ACL SETUSER default nopass off", "ACL SETUSER app on")
        node.client().expect("PING", "NOAUTH*")
        app = node.client("app")
        admin.expect("CLIENT KILL USER app", "1")
        assert app.is_closed()
        admin.expect("CLIENT KILL USER nobody", "ERR No such user 'nobody'")


@smoke
def test_transactions_and_scripts(fixture: Fixture) -> None:
    with fixture.running() as node:
        admin, app = node.client(), new_user(node, "app", "+@all ~a ~b")
        app.ok("MULTI")
        app.expect("SET c 1", NO_KEY)
        app.expect("EXEC", "EXECABORT*")
        app.ok("MULTI")
        app.expect("SET a 1", "QUEUED")
        app.expect("SET b 1", "QUEUED")
        admin.ok("ACL SETUSER app resetkeys ~b")
        app.expect("EXEC", "[NOPERM ACLs rules changed * the specified keys OK]")
        admin.expect("ACL LOG 1", "[[count 1 reason key context multi object a username app * cmd=exec *")
        app.expect("EVAL", "ERR ACL failure in script: No permissions to access a key*", "redis.call('del', 'a')", "0")
        admin.expect("ACL LOG 1", "[[count 1 reason key context lua object a *")
        asks = "return {redis.acl_check_cmd('get', 'b'), redis.acl_check_cmd('get', 'a')}"
        app.expect("EVAL", "[1 None]", asks, "0")
        admin.expect("FUNCTION LOAD", "f", "#!lua name=f\nredis.register_function('f', function() "
                     "return redis.call('get', 'a') end)")
        app.expect("FCALL f 0", "ERR ACL failure in script*")
        everything = new_user(node, "all", "+@all ~* &*")
        everything.ok("MULTI")
        everything.call_all([["ACL", "SETUSER", "all", "-get"], ["GET", "a"]])
        everything.expect("EXEC", "[OK NOPERM *]")


def test_waiting_clients(fixture: Fixture) -> None:
    with fixture.running() as node:
        admin, app = node.client(), new_user(node, "app", "+@all ~* &*")
        app.send_requests([["BLPOP", "list", "0"]])
        until("BLPOP waits", lambda: "blocked_clients:1" in admin.text("INFO clients"))
        admin.ok("ACL SETUSER app resetkeys")
        admin.expect("RPUSH list x", "1")
        assert as_text(app.read()) == NO_KEY
        admin.expect("LLEN list", "1")
        admin.expect("INFO commandstats", "*cmdstat_blpop:calls=0,*rejected_calls=1,failed_calls=0*")


@smoke
def test_subscribers(fixture: Fixture) -> None:
    with fixture.running() as node:
        admin, stays = node.client(), new_user(node, "app", "+@pubsub &a &b*")
        stays.expect("PUBLISH c x", NO_CHANNEL)
        stays.expect("PSUBSCRIBE bb*", NO_CHANNEL)
        stays.expect("SUBSCRIBE a", "[subscribe a 1]")
        leaving = []
        for line in ("SUBSCRIBE bb", "SSUBSCRIBE bb", "PSUBSCRIBE b*"):
            leaving.append(node.client("app"))
            leaving[-1].expect(line, "[* 1]")
        admin.ok("ACL SETUSER app resetchannels &a")
        assert admin.text("CLIENT LIST").count("user=app") == 1
        admin.text("PUBLISH bb unseen")
        assert all(client.is_closed() for client in leaving)
        admin.expect("PUBLISH a seen", "1")
        assert as_text(stays.read()) == "[message a seen]"
        admin.expect("ACL DELUSER app app nobody", "1")
        assert "user=app" not in admin.text("CLIENT LIST") and stays.is_closed()


@smoke
def test_log_and_counters(fixture: Fixture) -> None:
    with fixture.running(["--slowlog-log-slower-than", "0"]) as node:
        admin, app = node.client(), new_user(node, "app", "+get +publish")
        admin.expect("ACL DRYRUN app GET k", "User app has no permissions to access the 'k' key")
        admin.expect("ACL LOG", "[]")
        for line in ["AUTH app no"] + ["PING"] * 2 + ["GET k"] * 3 + ["PUBLISH c x"] * 4:
            app.text(line)
        admin.expect("ACL LOG", "[[count 4 reason channel *] [count 3 reason key *] [count 2 reason command *] "
                     "[count 1 reason auth context toplevel object AUTH username app *]]")
        admin.expect("INFO stats", "*denied_auth:1\r*denied_cmd:2\r*denied_key:3\r*denied_channel:4\r*")
        admin.ok("CONFIG RESETSTAT", "ACL LOG RESET")
        admin.expect("INFO stats", "*denied_auth:0\r*denied_channel:0\r*")
        assert ">pw" not in admin.text("SLOWLOG GET 100")
