"""Which node is asked, and how often."""

import pytest
from fake import Reply, fake, problem

from baton import (
    BatonError,
    Client,
    InvalidRequestError,
    NotAuthorisedError,
    NotFoundError,
    OutcomeUnknownError,
    RefusedError,
    UnavailableError,
)

LINKS = Reply(200, '{"links": []}')
FORGOTTEN = Reply(200, '{"dpid": "0000000000000001"}')
LOST = Reply(0)
NO_LEADER = problem(503, "no leader within 5s; nothing was done")
UNKNOWN = problem(503, "the leader has gone; it may have been done, or may yet be")


@pytest.mark.parametrize("failure", [LOST, NO_LEADER, UNKNOWN])
def test_another_node_answers_a_read(failure: Reply) -> None:
    with fake(failure) as first, fake(LINKS) as second, Client(f"{first.admin},{second.admin}") as client:
        assert client.links() == []
        assert client.links() == []
        assert first.asked == ["GET /v1/links"], "the node that has answered is asked first from then on"
        assert len(second.asked) == 2


@pytest.mark.parametrize("name", ["s1", "e1"])
def test_another_node_makes_a_change_that_was_not_begun(name: str) -> None:
    nobody = "127.0.0.1:1"
    with fake(NO_LEADER) as first, fake(FORGOTTEN) as second:
        with Client(f"{nobody},{first.admin},{second.admin}") as client:
            client.forget(name)
        assert first.asked == second.asked == [f"DELETE /v1/switches/{name}"], "the node reads a bridge's name"


@pytest.mark.parametrize("failure", [LOST, UNKNOWN])
def test_a_change_that_may_have_been_made_is_never_sent_again(failure: Reply) -> None:
    with fake(failure) as first, fake(FORGOTTEN) as second, Client(f"{first.admin},{second.admin}") as client:
        with pytest.raises(OutcomeUnknownError):
            client.forget("s1")
        assert (len(first.asked), second.asked) == (1, [])


def test_without_any_node_each_reason_is_told() -> None:
    with fake(NO_LEADER) as node, Client(f"127.0.0.1:1,{node.admin}") as client:
        with pytest.raises(UnavailableError) as error:
            client.links()
        assert error.value.detail == (
            f"127.0.0.1:1: [Errno 111] Connection refused; {node.admin}: no leader within 5s; nothing was done"
        )


@pytest.mark.parametrize(
    ("status", "kind"),
    [
        (400, InvalidRequestError),
        (401, NotAuthorisedError),
        (403, NotAuthorisedError),
        (404, NotFoundError),
        (409, RefusedError),
        (500, BatonError),
    ],
)
def test_a_refusal_has_its_class_and_its_detail(status: int, kind: "type[BatonError]") -> None:
    with fake(problem(status, "why")) as node, Client(node.admin) as client:
        with pytest.raises(BatonError) as error:
            client.links()
        assert (type(error.value), error.value.detail) == (kind, "why")


@pytest.mark.parametrize("reply", [Reply(404), Reply(200, "hello"), Reply(200, "{}"), Reply(200, '{"links": [{}]}')])
def test_what_is_no_answer_is_told(reply: Reply) -> None:
    with fake(reply) as node, Client(node.admin) as client, pytest.raises(BatonError, match="answer"):
        client.links()
