"""A node with certificates, and people with theirs."""

from __future__ import annotations

import shutil
import subprocess
from typing import TYPE_CHECKING, NamedTuple

import grpc
import pytest
from lab import PATIENCE_S, PROGRAM, free_ports, until

from baton import BatonError, Client, InvalidRequestError, NotAuthorisedError, UnavailableError
from baton.app import App, serve

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

CONFIG = """
[node]
id = 1
data_dir = "{dir}/data"
[listen]
openflow = "127.0.0.1:{0}"
peer = "127.0.0.1:{1}"
admin = "127.0.0.1:{2}"
http = "127.0.0.1:{3}"
[tls]
dir = "{dir}/pki/node-1"
[cluster]
members = {{ 1 = "127.0.0.1:{1}" }}
"""


class Secured(NamedTuple):
    """A node that asks for certificates."""

    admin: str
    pki: Path

    def client(self, person: str) -> Client:
        """Returns a client with the certificate of a person."""
        return Client(self.admin, tls=self.pki / f"person-{person}")


def pki(folder: Path, *command: str) -> None:
    subprocess.run([PROGRAM, "pki", *command], cwd=folder, check=True, capture_output=True)


@pytest.fixture(scope="module")
def secured(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Secured]:
    folder = tmp_path_factory.mktemp("secured")
    pki(folder, "init", "pki")
    pki(folder, "issue", "node", "1", "--host", "localhost")
    pki(folder, "issue", "person", "ann", "--role", "operator")
    pki(folder, "issue", "person", "vic", "--role", "viewer")
    base = free_ports(4)
    config = folder / "node.toml"
    config.write_text(CONFIG.format(*range(base, base + 4), dir=folder))
    node = Secured(f"127.0.0.1:{base + 2}", folder / "pki")
    with subprocess.Popen([PROGRAM, "run", "--config", config], stdout=subprocess.DEVNULL) as process:
        until(lambda: is_up(node), "the node is up")
        yield node
        process.kill()
        process.wait(PATIENCE_S)


def is_up(node: Secured) -> bool:
    with node.client("ann") as client:
        try:
            return [node.state for node in client.nodes()] == ["up"]
        except UnavailableError:
            return False


def refusal(client: Client) -> BatonError:
    """Returns the error of a client that cannot even read."""
    with client, pytest.raises(BatonError) as error:
        client.status()
    return error.value


def test_a_certificate_says_who_asks(secured: Secured, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("BATON_ADMIN", secured.admin)
    monkeypatch.setenv("BATON_TLS", str(secured.pki / "person-ann"))
    with Client(actor="somebody else") as client:
        client.cordon(1, reason="a test")
        client.uncordon(1)
        entry = client.audit(linearizable=True).entries[0]
    assert (entry.actor, entry.certified, entry.reason) == ("ann", True, "a test")


def test_a_viewer_changes_nothing(secured: Secured) -> None:
    with secured.client("vic") as client, pytest.raises(NotAuthorisedError, match="vic is a viewer"):
        client.cordon(1)


def test_a_certificate_of_another_cluster_is_refused(secured: Secured, tmp_path: Path) -> None:
    pki(tmp_path, "init", "pki")
    pki(tmp_path, "issue", "person", "eve", "--role", "admin")
    eve = tmp_path / "pki" / "person-eve"
    assert "certificate verify failed" in refusal(Client(secured.admin, tls=eve)).detail
    shutil.copy(secured.pki / "person-ann" / "ca.pem", eve)
    with Client(secured.admin, tls=eve) as client, pytest.raises(NotAuthorisedError, match="refuses your certificate"):
        client.cordon(1)


def test_with_and_without_tls_do_not_mix(secured: Secured) -> None:
    assert "name your certificate folder" in refusal(Client(secured.admin)).detail
    http = f"127.0.0.1:{int(secured.admin.split(':')[1]) + 1}"
    assert "leave out the certificate folder" in refusal(Client(http, tls=secured.pki / "person-ann")).detail


def test_a_folder_that_cannot_be_used_is_named(secured: Secured, tmp_path: Path) -> None:
    folder = tmp_path / "ann"
    with pytest.raises(InvalidRequestError, match=r"ann cannot be used: .* No such file"):
        Client(tls=folder)
    shutil.copytree(secured.pki / "person-ann", folder)
    (folder / "key.pem").chmod(0o644)
    with pytest.raises(InvalidRequestError, match="next: chmod 600"):
        Client(tls=folder)


def test_an_application_needs_an_operator_and_a_place_in_the_chain(secured: Secured) -> None:
    for person, why in (("vic", "needs an operator"), ("ann", "start it with --app")):
        with pytest.raises(grpc.RpcError, match=why):
            serve(App(), "mine", secured.admin, secured.pki / f"person-{person}")


def test_a_revoked_node_is_not_trusted(secured: Secured) -> None:
    pki(secured.pki.parent, "revoke", "node-1")
    assert "certificate revoked" in refusal(secured.client("ann")).detail
