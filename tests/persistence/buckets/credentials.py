"""Each source of credentials, and their renewal."""
import pathlib

from tests.harness import Fixture, until
from tests.harness.s3 import KEY_ID, SECRET
from tests.harness.s3_mocks import MockIssuer, MockS3, Reply

from .child import Child, failing


def test_credentials_file(fixture: Fixture) -> None:
    """profiles, the spellings of editors, and a file that changes"""
    s3, file = MockS3(fixture), pathlib.Path(fixture.folder, "credentials")
    s3.accounts["OTHER"] = "hush:#;", "hush=="
    child = Child(fixture, s3.url, credentials_file="credentials")
    with failing("no credentials from credentials: No such file"):
        child.put("a")
    usual = f"aws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}\n"
    other = 'AWS_ACCESS_KEY_ID=OTHER # new\r\n\taws_secret_access_key: "hush:#;"\r\naws_session_token = hush=='
    for text, key_id in ((f"\ufeff{other}", "OTHER"), (f"[default]\n{usual}\n[ shop ]\n{other}", KEY_ID)):
        file.write_bytes(text.encode())
        child.put("a")
        assert s3.last_key_id == key_id
    Child(fixture, s3.url, environment={"AWS_PROFILE": "shop", "AWS_SHARED_CREDENTIALS_FILE": str(file)}).put("a")
    assert s3.last_key_id == "OTHER"
    for content, cause in ((f"[shop]\n{usual}".encode(), "profile [default] needs"), (usual.encode("utf-16"), "UTF-8")):
        file.write_bytes(content)
        with failing(cause):
            child.put("a")


def check_renewal(child: Child, issuer: MockIssuer, proof_file: pathlib.Path) -> None:
    s3 = issuer.s3

    def signer() -> str:
        child.put("a")
        return s3.last_key_id

    proof_file.write_text(issuer.proof + "\n", encoding="ascii")
    assert [signer(), signer()] == ["TEMPORARY1"] * 2

    s3.script, issuer.script = [Reply(403)], [Reply(403)]
    with failing("HTTP 403"):
        signer()
    assert not issuer.script and signer() == "TEMPORARY1", "after a failed renewal, the old credentials serve on"

    issuer.proof, issuer.life_seconds = "hush-rotated", 2
    proof_file.write_text(issuer.proof, encoding="ascii")
    s3.accounts.clear()
    assert signer() == "TEMPORARY2", "revoked credentials are replaced within the request"
    until("credentials are renewed although S3 still takes them", lambda: signer() != "TEMPORARY2")


def test_web_identity(fixture: Fixture) -> None:
    """STS trades the token in a file for credentials"""
    issuer, file = MockIssuer(fixture, MockS3(fixture)), pathlib.Path(fixture.folder, "token")
    child = Child(fixture, issuer.s3.url, environment={
        "AWS_ENDPOINT_URL_STS": f"{issuer.url}/sts", "AWS_WEB_IDENTITY_TOKEN_FILE": str(file),
        "AWS_ROLE_ARN": issuer.ROLE})
    file.write_text("hush-wrong", encoding="ascii")
    with failing("no credentials from the web identity: HTTP 403 AccessDenied"):
        child.put("a")
    check_renewal(child, issuer, file)


def test_profile_with_role(fixture: Fixture) -> None:
    """a profile assumes its role with a token, or with the keys of another profile"""
    issuer, file = MockIssuer(fixture, MockS3(fixture)), pathlib.Path(fixture.folder, "credentials")
    (token := file.with_name("token")).write_text(issuer.proof, encoding="ascii")
    file.write_text(f"[default]\naws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}\n"
                    f"[profile token]\nrole_arn = {issuer.ROLE}\nweb_identity_token_file = {token}\n"
                    f"[keys]\nrole_arn = {issuer.ROLE}\nsource_profile = default\n"
                    f"[alone]\nrole_arn = {issuer.ROLE}\n", encoding="ascii")
    variables = {"AWS_ENDPOINT_URL_STS": f"{issuer.url}/sts", "AWS_SHARED_CREDENTIALS_FILE": str(file)}
    for number, profile in enumerate(("token", "keys"), 1):
        Child(fixture, issuer.s3.url, environment={**variables, "AWS_PROFILE": profile}).put("a")
        assert issuer.s3.last_key_id == f"TEMPORARY{number}"
    with failing("needs source_profile"):
        Child(fixture, issuer.s3.url, environment={**variables, "AWS_PROFILE": "alone"}).put("a")
    file.unlink()
    Child(fixture, issuer.s3.url, environment={
        **variables, "AWS_WEB_IDENTITY_TOKEN_FILE": str(token), "AWS_ROLE_ARN": issuer.ROLE}).put("a")
    assert issuer.s3.last_key_id == "TEMPORARY3", "a missing file hides no other source"


def test_container(fixture: Fixture) -> None:
    """the endpoint of ECS and of EKS Pod Identity"""
    issuer, file = MockIssuer(fixture, MockS3(fixture)), pathlib.Path(fixture.folder, "token")
    check_renewal(Child(fixture, issuer.s3.url, environment={
        "AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{issuer.url}/container",
        "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(file)}), issuer, file)


def test_instance_role(fixture: Fixture) -> None:
    """IMDSv2, which gets no request without its option"""
    issuer = MockIssuer(fixture, MockS3(fixture))
    variables = {"AWS_EC2_METADATA_SERVICE_ENDPOINT": issuer.url}
    with failing("no credentials: set archive-credentials-file"):
        Child(fixture, issuer.s3.url, environment=variables).put("a")
    assert not issuer.requests
    check_renewal(Child(fixture, issuer.s3.url, environment=variables, instance_role="yes"), issuer,
                  pathlib.Path(fixture.folder, "unused"))
