"""Users in redis.conf, in TOML, in flags and in the aclfile."""
import hashlib
import pathlib
import subprocess
import tempfile

from tests.harness import Fixture
from tests.harness.marks import smoke

from .rights import NO_KEY

HASH = hashlib.sha256(b"pw").hexdigest()
CONF = "# ours\nuser kept on >pw +get ~k\nuser gone on\nuser app on >pw +@all ~app:*\nsave \"\"\n"
TOML = '# ours\n[user]\nkept = "on >pw +get ~k"\napp = "on >pw +@all ~app:*"\ngone = """on\n  nopass"""\n'


def problems(fixture: Fixture, *words: str) -> str:
    run = subprocess.run([fixture.binary, "--check-config", *words], capture_output=True, text=True, check=False)
    assert run.returncode == 1, run
    return run.stderr


@smoke
def test_config_rewrite(fixture: Fixture) -> None:
    for name, text in (("c.conf", CONF), ("c.toml", TOML)):
        with tempfile.TemporaryDirectory() as folder:
            file = pathlib.Path(folder, name)
            file.write_text(text)
            with fixture.running(["--dir", folder], str(file)) as node:
                admin = node.client()
                node.client("app").expect("GET k", NO_KEY)
                admin.expect("ACL DELUSER gone", "1")
                admin.ok("ACL SETUSER app (+get ~k)", "ACL SETUSER a.\"b' on ~\"x\\y ~é &'", "CONFIG REWRITE")
                before, written = admin.text("ACL LIST"), file.read_text()
                admin.ok("CONFIG REWRITE")
                assert file.read_text() == written
            assert "# ours\n" in written and "on >pw +get ~k" in written and HASH in written, written
            assert "gone" not in written and "default" not in written, written
            with fixture.running(["--dir", folder], str(file)) as node:
                assert node.client().text("ACL LIST") == before
            with fixture.running("--user kept on >pw +get".split(), file=str(file)) as node:
                node.client("kept").expect("GET k", NO_KEY)


def test_flags(fixture: Fixture) -> None:
    flags = "--user default off --user app on >pw -@all +get ~* --rename-command get fetch".split()
    with fixture.running(flags) as node:
        node.client().expect("PING", "NOAUTH*")
        node.client("app").expect("FETCH k", "None")
    told = problems(fixture, *"--user a +nosuch --user b <secret --user c --user c".split())
    assert "--user a: " in told and "--user b: " in told and "Duplicate user 'c'" in told and "secret" not in told, told
    assert "keep them all in one place" in problems(fixture, "--user", "a", "--aclfile", "users.acl")


def test_rules_of_other_servers(fixture: Fixture) -> None:
    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder, "users.acl")
        flags = ["--dir", folder, "--aclfile", "users.acl"]
        kept = "+@all -module|load -@array +vadd -ts.add -get"
        file.write_text(f"user default on nopass sanitize-payload ~* &* alldbs +@all\n"
                        f"user app on >pw ~* alldbs {kept} (alldbs -@all +module|unload)\n")
        with fixture.running(flags) as node:
            assert "have no effect: @array, module|load, module|unload, ts.add, vadd\n" in node.log(), node.log()
            admin, app = node.client(), node.client("app")
            app.ok("SET k 1")
            app.expect("GET k", "NOPERM*")
            app.expect("MODULE LOAD x", "ERR*")
            admin.ok("ACL SETUSER new +vadd", "ACL SAVE")
            assert f"{kept} (resetchannels -@all +module|unload)\n" in file.read_text(), file.read_text()
            file.write_text("user default on nopass +@all -@topk\n")
            admin.ok("ACL LOAD")
            assert "have no effect: vadd\n" in node.log() and "have no effect: @topk\n" in node.log(), node.log()
        for rule, why in (("db=0,1", "single databases"), ("resetdbs", "single databases"),
                          ("(db=0)", "single databases"), ("-flushal", "Unknown command"),
                          ("-@dangerus", "Unknown command")):
            file.write_text(f"user app on +@all {rule}\n")
            assert why in problems(fixture, *flags), rule


def test_slips_of_editors(fixture: Fixture) -> None:
    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder, "users")
        for text, why in (("user a on\n".encode("utf-16-le"), "save it as UTF-8"),
                          ("user a on >\U0001f330\n".encode("utf-16"), "save it as UTF-8"),
                          ("user a on\nuser a on\n".encode("utf-16"), ":2: Duplicate user 'a'"),
                          (b"user a on # ours\n", "a comment needs a line of its own"),
                          (b'user a on ">secret"\n', "without quotes")):
            file.write_bytes(text)
            assert why in problems(fixture, "--aclfile", str(file)), text
        file.write_text("user\u00a0a\u00a0on\u00a0>secret\n", encoding="utf-8")
        told = problems(fixture, str(file))
        assert ":1: the line has a no-break space (U+00A0): type a plain space instead\n" in told, told
        assert "secret" not in told
        file.write_text("user a on +@all ~a\u00a0-flushall\n", encoding="utf-8")
        with fixture.running(["--aclfile", str(file)]) as node:
            assert "it is part of a pattern of these users: a\n" in node.log(), node.log()


@smoke
def test_aclfile(fixture: Fixture) -> None:
    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder, "users.acl")
        flags = ["--dir", folder, "--aclfile", "users.acl", "--requirepass", "pw"]
        assert "cannot read the aclfile" in problems(fixture, *flags)
        file.write_text("# ours\r\nuser app on >pw +get ~a\r\n\r\nuser gone on >pw\r\n")
        file.chmod(0o600)
        with fixture.running(flags) as node:
            node.client().expect("PING", "NOAUTH*")
            admin, app, gone = node.client("default"), node.client("app"), node.client("gone")
            file.write_text("user app on ~b\nusr x\nuser b +nosuch\n")
            admin.expect("ACL LOAD", "ERR users.acl:2: *. users.acl:3: *'+nosuch'*. No user was changed")
            app.expect("GET a", "None")
            file.write_text("user app on >pw +get ~b\n")
            admin.ok("ACL LOAD")
            app.expect("GET a", NO_KEY)
            assert gone.is_closed()
            admin.ok("ACL SETUSER new on (+get %R~r*)", "ACL SAVE")
            before, written = admin.text("ACL LIST"), file.read_text()
            assert file.stat().st_mode & 0o777 == 0o600
            admin.ok("ACL LOAD")
            assert admin.text("ACL LIST") == before
            # A folder has the name of the file that is written first.
            pathlib.Path(f"{file}.{node.pid}.tmp").mkdir()
            admin.ok("ACL SETUSER later")
            admin.expect("ACL SAVE", "ERR cannot write the aclfile*")
            assert file.read_text() == written
