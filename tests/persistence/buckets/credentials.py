"""Each source of credentials, and their renewal."""
import json
import pathlib

from tests.harness import Fixture, until
from tests.harness.s3 import KEY_ID, SECRET
from tests.harness.s3_mocks import MockIssuer, MockS3, Reply

from .child import Child, check_no_secret, failing


def test_credentials_file(fixture: Fixture) -> None:
    """profiles, the spellings of editors, and a file that changes"""
    s3, file = MockS3(fixture), pathlib.Path(fixture.folder, "credentials")
    s3.accounts["OTHER"] = "hush:#;", "hush=="
    child = Child(fixture, s3.url, credentials_file="credentials")
    with failing("no credentials from credentials: No such file"):
        child.put("a")
    usual = f"aws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}\n"
    other = 'AWS_ACCESS_KEY_ID=OTHER # new\r\n\taws_secret_access_key: "hush:#;"\r\naws_session_token = hush=='
    for text, key_id in ((usual.encode("utf-16"), KEY_ID), (f"\ufeff{other}".encode(), "OTHER"),
                         (f"[default]\n{usual}\n[ shop ]\n{other}".encode(), KEY_ID)):
        file.write_bytes(text)
        child.put("a")
        assert s3.last_key_id == key_id
    Child(fixture, s3.url, environment={"AWS_PROFILE": "shop", "AWS_SHARED_CREDENTIALS_FILE": str(file)}).put("a")
    assert s3.last_key_id == "OTHER"
    for content, cause in ((f"[shop]\n{usual}".encode(), "profile [default] needs"),
                           (usual.encode("utf-16-le"), "UTF-8")):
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


def process_output(key_id: str, **more: object) -> str:
    return json.dumps({"Version": 1, "AccessKeyId": key_id, "SecretAccessKey": "hush", **more})


def test_credential_process(fixture: Fixture) -> None:
    """a command prints the keys of a profile or of its source_profile, and runs again only for new ones"""
    def signer(child: Child) -> str:
        child.put("a")
        return s3.last_key_id

    def child_of(profile: str) -> Child:
        return Child(fixture, s3.url, credentials_file="credentials",
                     environment={"AWS_ENDPOINT_URL_STS": f"{issuer.url}/sts", "AWS_PROFILE": profile})

    issuer, folder = MockIssuer(fixture, s3 := MockS3(fixture)), pathlib.Path(fixture.folder)
    s3.accounts |= {"FIRST": ("hush", ""), "SECOND": ("hush", "hush-token")}
    command = "credential_process = \"cat\" - 'the keys.json' # a comment\n"
    (folder / "credentials").write_text(
        f"[default]\n{command}[role]\nrole_arn = {issuer.ROLE}\nsource_profile = default\n"
        f"[both]\n{command}aws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}\n", encoding="ascii")
    (keys := folder / "the keys.json").write_text(process_output("FIRST"), encoding="ascii")
    child = child_of("default")
    assert [signer(child), signer(child_of("role")), signer(child_of("both"))] == ["FIRST", "TEMPORARY1", KEY_ID]
    keys.write_text(process_output("SECOND", SessionToken="hush-token", Expiration="2999-01-01T00:00:00Z"),
                    encoding="ascii")
    assert signer(child) == "FIRST"
    del s3.accounts["FIRST"]
    assert signer(child) == "SECOND"


def test_failing_credential_process(fixture: Fixture) -> None:
    """each failure names its cause, and repeats neither the command nor what it has printed"""
    s3, file = MockS3(fixture), pathlib.Path(fixture.folder, "credentials")
    child = Child(fixture, s3.url, credentials_file="credentials")
    outputs = {"hush": "must print a JSON object", process_output("A", Version=2): '"Version": 1',
               process_output(""): "key id is missing", process_output("A", Expiration="hush"): "Expiration must be",
               process_output("A", Expiration="2001-01-01T00:00:00Z"): "have expired"}
    commands = {"echo hush >&2; exit 3": "with status 3", "./hush": "with status 127", "yes hush": "printed more than",
                **{f"echo '{output}'": cause for output, cause in outputs.items()}}
    for command, cause in commands.items():
        file.write_text(f"[default]\ncredential_process = {command}\n", encoding="ascii")
        with failing(cause):
            child.put("a")
    check_no_secret(pathlib.Path(child.log_path).read_text(encoding="utf-8"))
    assert not s3.requests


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
