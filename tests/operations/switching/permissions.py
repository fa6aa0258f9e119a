"""Restricted users."""
from .usage import fill_by_libraries


def test_restricted_user(fixture):
    """what a user may not read is not checked, and the printed rule suffices"""
    for kind in fixture.kinds():
        server = fixture.source(kind)
        fill_by_libraries(server)
        for rules in (["-@all"], ["~*", "+@all", "-@dangerous"], ["~*", "+@read", "+info"]):
            server.order("ACL", "SETUSER", "narrow", "reset", "on", ">pw", *rules)
            report = fixture.check(f"redis://narrow:pw@{server.address}")
            for title, what in (("Commands", "Clients"), ("Commands", "Modules"), ("Options", "Most options"),
                                ("Options", "Users")):
                report.expect(title, "not checked", what, "no permission")
            if "+info" not in rules:
                report.expect("Commands", "not checked", "Commands in use")
                assert not report.findings("Commands", "fine"), report.output
        assert "things were not checked" in fixture.run_check(f"redis://narrow:pw@{server.address}").stdout
        rule = report.lines("Permissions")[0]
        assert rule in fixture.run_check(f"redis://narrow:pw@{server.address}", "--print-config").stderr

        server.order(*rule.split())
        report = fixture.check(f"redis://cobnut-check:PASSWORD@{server.address}", "--full-scan")
        assert '"not_checked":0' in report.output and "Permissions" not in report.sections, report.output
        with server.client("cobnut-check", "PASSWORD") as client:
            client.expect("SET key value", "NOPERM*")
