"""Collects the sources of the book in one folder: stage.py BATON FOLDER.

The pages keep their places in the repository, so the same links work in the book and in plain files.
"""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SUMMARY = ROOT / "docs/SUMMARY.md"
LINK = re.compile(r"(?<=\]\()(?!https?:)[^)#\s]+")
# An option in a help text, with the indented lines that describe it.
OPTION = re.compile(r"^ {2,6}-.*\n(?:\n* {10}.*\n)*\n*", re.MULTILINE)


def main(baton: str, folder: Path) -> None:
    if omitted := {*SUMMARY.parent.glob("*.md")} - {SUMMARY, *pages()}:
        sys.exit(f"error: docs/SUMMARY.md omits {', '.join(sorted(page.name for page in omitted))}")
    shutil.rmtree(folder, ignore_errors=True)
    for page in pages():
        stage(page, folder)
    (folder / "SUMMARY.md").write_text(LINK.sub(lambda link: str(from_root(SUMMARY.parent / link[0])), SUMMARY.read_text()))
    common = {option.strip() for option in OPTION.findall(help_text(baton, []))}
    with (folder / "docs/commands.md").open("a") as reference:
        reference.writelines(sections(baton, [], common))


def pages() -> list[Path]:
    """Returns the pages that the summary lists."""
    return [(SUMMARY.parent / link).resolve() for link in LINK.findall(SUMMARY.read_text())]


def stage(page: Path, folder: Path) -> None:
    """Copies a page with the pictures and source files that it links to. Browsers show a source file only if it ends in `.txt`."""

    def copy(link: re.Match[str]) -> str:
        file = page.parent / link[0]
        if (file.suffix == ".md" and file != SUMMARY) or not file.is_file():
            return link[0]
        name = link[0] if file.suffix in (".svg", ".png") else link[0].removesuffix(".md") + ".txt"
        write(folder / from_root(page.parent / name), file.read_bytes())
        return name

    write(folder / from_root(page), LINK.sub(copy, page.read_text()).encode())


def sections(baton: str, command: list[str], common: set[str]) -> Iterator[str]:
    """Yields the help of a command and of all below it. Only `baton` itself shows the `common` options."""
    text = help_text(baton, command)
    own = OPTION.sub(lambda option: "" if command and option[0].strip() in common else option[0], text)
    own = re.sub(r"(?m)^.*[Oo]ptions.*:\n(?! )", "", own)
    yield f"\n{'###' if command[1:] else '##'} {' '.join(['baton', *command])}\n\n```text\n{own.strip()}\n```\n"
    listing = text.partition("\nCommands:\n")[2].partition("\n\n")[0] if command else text
    names = sorted({*re.findall(r"(?m)^  ([a-z][a-z-]*)  ", listing)} - {"help"})
    if not names and "<COMMAND>" in text:
        sys.exit(f"error: found no commands in this help:\n{text}")
    for name in names:
        yield from sections(baton, [*command, name], common)


def help_text(baton: str, command: list[str]) -> str:
    return subprocess.check_output([baton, *command, "--help"], env={}, text=True)


def from_root(path: Path) -> Path:
    return path.resolve().relative_to(ROOT)


def write(file: Path, content: bytes) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(content)


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
