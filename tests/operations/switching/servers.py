"""The ways in which the check finds the servers, and fails to."""


def test_alone(fixture):
    """an empty server has no obstacle"""
    for kind in fixture.kinds():
        server = fixture.source(kind)
        report = fixture.check(server)
        assert report.status == 0, report.output
        report.expect("Servers", "fine", server.address)
