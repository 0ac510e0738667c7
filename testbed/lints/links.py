"""Checks that each link in the named Markdown files leads to a file, and to a heading if it names one."""

import re
import sys
from pathlib import Path


def prose(page):
    return re.sub(r"```.*?```", "", page.read_text(), flags=re.DOTALL)


def exists(page, link):
    path, _, anchor = link.partition("#")
    target = page.parent / (path or page.name)
    if not anchor or not target.exists():
        return target.exists()
    headings = re.findall(r"^#+ (.*)", prose(target), re.MULTILINE)
    return anchor in (re.sub(r"[^\w -]", "", it).lower().replace(" ", "-") for it in headings)


links = [(page, it) for page in map(Path, sys.argv[1:]) for it in re.findall(r"\]\((?!https?:)(.+?)\)", prose(page))]
assert links, "no link was checked"
sys.exit("\n".join(f"{page}: broken link {link}" for page, link in links if not exists(page, link)) or 0)
