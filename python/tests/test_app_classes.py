"""Dataclasses and enums in the state, and errors about what cannot be stored."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

import pytest

from baton.app.main import _Tracebacks
from baton.app.testing import Network
from baton.app.values import decode

if TYPE_CHECKING:
    from pathlib import Path

SCRIPT = """
import enum, typing
from dataclasses import InitVar, dataclass, field
from baton.app import App
from colours import Colour
app = App()
Level, Mode, Bits = enum.IntEnum("Level", "LOW HIGH"), enum.Flag("Mode", "R W"), enum.IntFlag("Bits", "A B")

@dataclass(frozen=True, slots=True)
class Key:
    level: Level
    # more fields

@dataclass
class Lease(typing.Generic[typing.AnyStr]):
    class Phase(str, enum.Enum):
        NEW = "new"
    items: list
    scale: InitVar[int]
    def __post_init__(self, scale):
        self.items, self.extra = self.items * scale, scale

@dataclass
class Route(list): ...

def local():
    @dataclass
    class Local: ...
    return Local()

def sample():
    return {Key(Level.LOW): Lease[str]([{Colour.RED}, Lease.Phase.NEW], 2), Mode.R | Mode.W: (Mode(0), Bits(9))}

@app.worker
def work(_):
    return object()

@app.on_packet
def run(switch, packet):
    state = switch.state
    exec(compile(packet.data, "user.py", "exec"))
"""


@pytest.fixture
def file(tmp_path: Path) -> Path:
    (tmp_path / "colours.py").write_text("import enum\nclass Colour(enum.Enum):\n    RED = object()")
    (tmp_path / "leases.py").write_text(SCRIPT)
    return tmp_path / "leases.py"


def test_values_keep_their_classes_in_a_renamed_file_and_beside_another_copy(file: Path) -> None:
    network = Network(file)
    network.packet(1, b"state['a'] = sample(); switch.compare_and_set('a', sample())")
    network.move_switch(renamed := file.rename(file.with_name("renamed.py")))
    Network(renamed)
    network.packet(1, b"assert state['a'] == switch.cluster['a'] == sample() and repr(state['a']) == repr(sample())")
    network.packet(1, b"state['a'][Key(Level.LOW)].extra += 1")
    network.kill_owner()
    assert next(iter(network.state["a"].values())).extra == 3


def test_new_fields_get_defaults_and_a_missing_class_is_named(file: Path) -> None:
    network = Network(file)
    network.packet(1, b"state['a'] = Key(Level.LOW)")
    file.write_text(SCRIPT.replace("# more fields", "port: int = 7; seen: list = field(default_factory=list)"))
    network.kill_owner()
    assert repr(network.state["a"]) == "Key(level=<Level.LOW: 1>, port=7, seen=[])"
    file.write_text(SCRIPT.replace("Key", "Other"))
    network.kill_owner()
    with pytest.raises(TypeError, match="needs the dataclass Key"):
        network.packet(1, b"state['a']")
    network.packet(1, b"assert 'Key' in repr(state); del state['a']")


@pytest.mark.parametrize("tag", ["class.data", "class.enum"])
@pytest.mark.parametrize("name", ["this:s", "builtins:print", "builtins:dict", "numpy:matlib.matrix", ""])
def test_reading_imports_nothing_and_takes_no_other_class(tag: str, name: str) -> None:
    before = set(sys.modules)
    with pytest.raises(TypeError, match="does not have"):
        decode(f'{{"$py":["{tag}","{name}",{{}}]}}'.encode())
    assert set(sys.modules) == before


def test_stored_dictionaries_that_resemble_tags_stay_dictionaries() -> None:
    assert decode(b'{"level":1,"$py":["enum"]}') == {"level": 1, "$py": ["enum"]}
    assert decode(b'{"$py":["dict",[["$py",["class.enum"]]]]}') == {"$py": ["class.enum"]}


@pytest.mark.parametrize(
    "code",
    [
        "state['b'] = local()",
        "state['b'] = Route()",
        "state.setdefault('b', Key(object()))",
        "state['a'].append(object())",
        "state.setdefault('b', []).append(object())",
        "state['a'].append(state['a'])",
        "switch.compare_and_set('a', object())",
    ],
)
def test_an_error_points_to_the_line_of_the_user(file: Path, code: str) -> None:
    with pytest.raises(TypeError, match="cannot be stored") as raised:
        Network(file).packet(1, f"state['a'] = []\n{code}\nstate['c'] = []".encode())
    assert _Tracebacks().show(raised.value).endswith("(user.py:2)")


def test_an_error_about_a_result_names_its_worker(file: Path) -> None:
    network = Network(file)
    network.packet(1, b"switch.background(work)")
    with pytest.raises(TypeError, match=r"the result of work at leases.py:\d+"):
        network.wait(1)
