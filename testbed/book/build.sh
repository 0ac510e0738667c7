#!/usr/bin/env bash
# Builds the manual into target/book/html. Fails on a broken link or anchor there or in any Markdown file, and on a page that the summary omits.
#
# scenario(short, waits, host)
set -euo pipefail
. "$(dirname "$0")/../common.sh"
cd "$root"

tools=$root/target/book/tools
testbed/tools/conda.sh "$tools" mdbook=0.5.2 lychee=0.23.0

python3 -B testbed/book/stage.py target/book/src
# mdBook only warns of text that it takes for an HTML tag, and then hides that text.
warnings=$(MDBOOK_LOG=warn "$tools/bin/mdbook" build 2>&1) && [ -z "$warnings" ] || fail "$warnings"
"$tools/bin/lychee" --offline --include-fragments --no-progress --root-dir "$root/target/book/html" 'target/book/html/**/*.html'
# An archive of the sources has no list of files.
if [ -e .git ]; then git ls-files -z '*.md' | xargs -0 "$tools/bin/lychee" --offline --include-fragments --no-progress; fi
echo "the book is in target/book/html/index.html"
