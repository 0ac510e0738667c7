"""Generates the modules of `baton.answers` from `admin.proto` and `answers.toml`.

The OpenAPI document has the same source, but it sorts fields by name, and constructors need their order.
"""

from __future__ import annotations

import argparse
import ast
import keyword
import subprocess
import sys
import tempfile
import textwrap
from pathlib import Path

import tomlkit
from google.protobuf.descriptor_pb2 import FieldDescriptorProto as Field
from google.protobuf.descriptor_pb2 import FileDescriptorProto, FileDescriptorSet

ROOT = Path(__file__).resolve().parents[2]
PACKAGE = ROOT / "python/src/baton/answers"
PROTO = "controller/proto/admin.proto"
TABLES = "python/tools/answers.toml"
COMMAND = "python/generate.sh"
HEADER = f"# Generated from {PROTO} by {COMMAND}. Do not edit."
# The type and the default of each scalar in JSON. All others are integers, as in the OpenAPI document.
SCALARS = {
    Field.TYPE_BOOL: ("bool", "False"),
    Field.TYPE_BYTES: ("list[int]", "list"),
    Field.TYPE_DOUBLE: ("float", "0.0"),
    Field.TYPE_FLOAT: ("float", "0.0"),
    Field.TYPE_STRING: ("str", '""'),
}


def main() -> None:
    """Writes or checks the modules."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if a module is out of date")
    check = parser.parse_args().check
    old = {path.name: path.read_text("utf-8") for path in PACKAGE.glob("*.py") if path.name != "answer.py"}
    new = {name: formatted(name, text) for name, text in Generator(compile_proto()).files().items()}
    stale = sorted(name for name in old | new if old.get(name) != new.get(name))
    if check and stale:
        sys.exit(f"baton.answers is out of date: {', '.join(stale)}. Next: run {COMMAND}")
    for name in stale:
        refuse_moves(name, old.get(name, ""), new.get(name, ""))
    for name in stale:
        if name in new:
            (PACKAGE / name).write_text(new[name], "utf-8")
        else:
            (PACKAGE / name).unlink()


class Generator:
    """Turns messages into the source of classes."""

    def __init__(self, proto: FileDescriptorProto) -> None:
        """Finds the classes of the tables, and all that they refer to."""
        self.tables = tomlkit.parse((ROOT / TABLES).read_text("utf-8")).unwrap()
        self.renamed: dict[str, str] = {message: name for name, message in self.tables["messages"].items()}
        self.messages = {self._class_name(message.name): message for message in proto.message_type}
        self.comments = comments_of(proto)
        self.modules = {name: module for module, table in self.tables["modules"].items() for name in table["classes"]}
        # Each class comes after those that it refers to.
        self.classes: list[str] = []
        for name in list(self.modules):
            self._add(name)

    def files(self) -> dict[str, str]:
        """Returns the unformatted text of each file, by its name."""
        homes = {"Answer": "answer", **self.modules}
        imports = {name: f"from .{module} import {name}" for name, module in homes.items()}
        summary = docstring("Typed objects for every answer of a node.")
        files = {"__init__": [summary, *imports.values(), f"__all__ = {sorted(homes)}"]}
        for module, table in self.tables["modules"].items():
            files[module] = [
                docstring(table["summary"]),
                "from typing import Optional",
                "import msgspec",
                *(line for name, line in imports.items() if homes[name] != module),
                *(self._class(name) for name in self.classes if homes[name] == module),
            ]
        return {f"{module}.py": "\n".join([HEADER, *lines, ""]) for module, lines in files.items()}

    def _add(self, name: str) -> None:
        if name in self.classes:
            return
        if name not in self.messages:
            sys.exit(f"{PROTO} has no message for the class {name}; nothing was written. Next: correct {TABLES}")
        for field in self.messages[name].field:
            value = self._map_value(name, field) or field
            if value.type == Field.TYPE_MESSAGE:
                referred = self._class_name(value.type_name)
                self.modules.setdefault(referred, self.modules[name])
                self._add(referred)
        self.classes.append(name)

    def _class(self, name: str) -> str:
        message = self.messages[name]
        fields = {field.number: field for field in message.field}
        last_required = self.tables["modules"][self.modules[name]]["classes"].get(name, 0)
        required = [number for number in sorted(fields) if number <= last_required]
        order = [*required, *self.tables["order"].get(name, []), *sorted(fields)]
        lines = [docstring(self.comments[message.name] or f"The API's `{message.name}`.")]
        for number in sorted(fields, key=order.index):
            lines.append(self._field(name, fields[number], is_required=number in required))
            if comment := self.comments[f"{message.name}.{fields[number].name}"]:
                lines.append(docstring(comment))
        return f"class {name}(Answer):\n" + textwrap.indent("\n".join(lines), "    ")

    def _field(self, owner: str, field: Field, *, is_required: bool) -> str:
        map_value = self._map_value(owner, field)
        value = map_value or field
        annotation, default = SCALARS.get(value.type, ("int", "0"))
        if value.type == Field.TYPE_MESSAGE:
            annotation = self._class_name(value.type_name)
        if map_value:
            annotation, default = f"dict[str, {annotation}]", "dict"
        elif field.label == Field.LABEL_REPEATED:
            annotation, default = f"list[{annotation}]", "list"
        elif field.proto3_optional or (field.type == Field.TYPE_MESSAGE and not is_required):
            # Python 3.9 cannot evaluate `X | None`.
            annotation, default = f"Optional[{annotation}]", "None"
        default = self.tables["defaults"].get(f"{owner}.{field.name}", default)

        is_factory = default in ("list", "dict")
        option = "" if is_required else f"{'default_factory' if is_factory else 'default'}={default}"
        if keyword.iskeyword(field.name):
            return f'{field.name}_: {annotation} = msgspec.field(name="{field.name}"{option and ", "}{option})'
        if is_required:
            return f"{field.name}: {annotation}"
        return f"{field.name}: {annotation} = " + (f"msgspec.field({option})" if is_factory else default)

    def _map_value(self, owner: str, field: Field) -> Field | None:
        for entry in self.messages[owner].nested_type:
            if entry.options.map_entry and field.type_name.endswith(f".{entry.name}"):
                return entry.field[1]
        return None

    def _class_name(self, type_name: str) -> str:
        message = type_name.rpartition(".")[2]
        return self.renamed.get(message, message)


def compile_proto() -> FileDescriptorProto:
    """Returns the descriptor of the admin API, with its comments."""
    with tempfile.TemporaryDirectory() as folder:
        output = Path(folder, "admin.bin")
        run("grpc_tools.protoc", "-I.", "--include_source_info", f"-o{output}", PROTO)
        return FileDescriptorSet.FromString(output.read_bytes()).file[0]


def comments_of(proto: FileDescriptorProto) -> dict[str, str]:
    """Returns the comment of each `Message` and `Message.field`, which may be empty."""
    by_path = {tuple(location.path): location.leading_comments for location in proto.source_code_info.location}
    comments = {}
    for message_index, message in enumerate(proto.message_type):
        path = (proto.MESSAGE_TYPE_FIELD_NUMBER, message_index)
        comments[message.name] = by_path[path]
        for field_index, field in enumerate(message.field):
            field_path = (*path, message.FIELD_FIELD_NUMBER, field_index)
            comments[f"{message.name}.{field.name}"] = by_path[field_path]
    return comments


def docstring(comment: str) -> str:
    """Returns a comment as a string literal that fits into the lines of a class."""
    text = " ".join(comment.split()).replace("\\", "\\\\").replace('"', '\\"')
    lines = textwrap.wrap(text, 110, break_long_words=False, break_on_hyphens=False)
    return '"""' + "\n".join(lines) + ('\n"""' if len(lines) > 1 else '"""')


def formatted(name: str, text: str) -> str:
    """Returns a module in the project's format, without the imports that it does not use."""
    options = ["--quiet", "--no-cache", f"--stdin-filename={PACKAGE / name}"]
    text = run("ruff", "check", "--select=F401,I,RUF022", "--fix-only", *options, stdin=text)
    return run("ruff", "format", *options, stdin=text)


def refuse_moves(file: str, old: str, new: str) -> None:
    """Exits if a class leaves its module or a field its position, because either breaks users' programs."""
    classes = fields_by_class(new)
    for name, fields in fields_by_class(old).items():
        if name not in classes or classes[name][: len(fields)] != fields:
            sys.exit(
                f"{name} in {file}, or one of its fields, would move or disappear; nothing was written. "
                f"Next: keep its place in {TABLES}. If no release has it, delete {file} and run {COMMAND} again"
            )


def fields_by_class(module: str) -> dict[str, list[str]]:
    """Returns the names of the fields in the source of a module."""
    return {
        node.name: [ast.unparse(line.target) for line in node.body if isinstance(line, ast.AnnAssign)]
        for node in ast.parse(module).body
        if isinstance(node, ast.ClassDef)
    }


def run(module: str, *arguments: str, stdin: str = "") -> str:
    """Runs a tool of this Python environment, and returns its output."""
    command = [sys.executable, "-m", module, *arguments]
    return subprocess.check_output(command, cwd=ROOT, input=stdin, encoding="utf-8")


if __name__ == "__main__":
    main()
