#!/usr/bin/env bash
# Prints the path of the last release's `baton`, or of the one at COMMIT: released.sh [COMMIT]
#
# Unpacks it from beside the repository if it is kept there. Otherwise builds it once from the git history.
set -euo pipefail
cd "$(dirname "$0")/.."

# Release 0.6.
commit=${1:-e7d6752a}
folder=$PWD/target/releases/$commit
baton=$folder/baton
kept=../shared/releases/$commit/baton.xz

mkdir -p "$folder"
# All commits share the build of their dependencies.
exec 9>target/releases/lock
flock 9
if [ ! -x "$baton" ]; then
    if [ -f "$kept" ] && command -v xz >/dev/null; then
        xz -dc "$kept" >"$baton.part"
    else
        if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
            echo "the release $commit is not in this checkout's history; in a shallow clone, run: git fetch --unshallow" >&2
            exit 1
        fi
        echo "building the release $commit, once" >&2
        rm -rf "$folder/source"
        mkdir "$folder/source"
        git archive "$commit" | tar -x --touch -C "$folder/source"
        CARGO_INCREMENTAL=0 cargo build --locked --bin baton --target-dir target/releases/build \
            --manifest-path "$folder/source/controller/Cargo.toml" >&2
        cp target/releases/build/debug/baton "$baton.part"
        rm -rf "$folder/source"
    fi
    chmod +x "$baton.part"
    mv "$baton.part" "$baton"
fi
echo "$baton"
