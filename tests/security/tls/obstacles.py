"""A setup that can admit nobody gets a warning."""
import os
import shutil
import time

from tests.harness import certificates
from tests.harness.fixtures.tls import TlsFixture

REFUSED, FAILS = "the certificate of every peer will be refused: ", "every handshake will fail: "


def closed_setups(fixture: TlsFixture) -> None:
    """the start and CONFIG SET warn if, and only if, the authorities or the ciphers let nobody in"""
    def check(warning: str, *changes: str) -> None:
        before = len(server.log())
        server.order("CONFIG", "SET", *changes)
        assert server.serves(server.context) == (not warning), changes
        if warning:
            server.await_log(warning)
        else:
            assert REFUSED not in server.log()[before:] and FAILS not in server.log()[before:], changes

    empty, copied, hashed = (os.path.join(fixture.folder, name) for name in ("empty", "copied", "hashed"))
    for directory in empty, copied, hashed:
        os.mkdir(directory)
    for directory in copied, hashed:
        shutil.copy(fixture.authority.own.cert, directory)
    certificates.openssl("rehash", hashed)
    expired = fixture.authority.sign_until("expired", int(time.time()) - 1).cert

    server = fixture.start("--tls-ca-cert-file", "", "--tls-ca-cert-dir", empty, "--tls-reload-seconds", "0")
    server.await_log(f"{REFUSED}tls-ca-cert-dir {empty} has no valid certificate")
    check(f"{REFUSED}tls-ca-cert-dir {copied}", "tls-ca-cert-dir", copied)
    check("", "tls-ca-cert-dir", hashed)
    check(f"{REFUSED}tls-ca-cert-file {expired}", "tls-ca-cert-dir", "", "tls-ca-cert-file", expired)
    check("", "tls-auth-clients", "no")
    check("", "tls-auth-clients", "yes", "tls-ca-cert-dir", empty, "tls-ca-cert-file", fixture.authority.own.cert)
    check("", "tls-ciphers", "ECDHE-RSA-AES128-GCM-SHA256")  # the key is none of RSA, but TLS 1.3 remains
    check(FAILS, "tls-protocols", "TLSv1.2")
    check("", "tls-ciphers", "ECDHE-ECDSA-AES128-GCM-SHA256")
