#!/usr/bin/env bash
# Prints the path of the `baton` that was released at COMMIT, for tests of mixed clusters. `--all` names every release.
#
# Unpacks it from beside the repository if it is kept there. Otherwise builds it once from the git history.
set -euo pipefail
cd "$(dirname "$0")/.."

if [ "${1-}" = --all ]; then
    grep -oE '"[0-9a-f]{7,}"' testbed/src/harness/released.rs | xargs --max-args=1 testbed/released.sh
    exit
fi
commit=${1:?name the commit}
folder=$PWD/target/releases/$commit
baton=$folder/baton
kept=../shared/releases/$commit/baton.xz

mkdir -p "$folder"
# The releases share the build of their dependencies.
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
        # The quickest profile is `demo` up to release 0.2, and `dev` since.
        profile=dev built=debug
        if grep -q '^\[profile\.demo\]' "$folder/source/Cargo.toml"; then
            profile=demo built=demo
        fi
        # The package's name differs between releases, its folder does not.
        CARGO_INCREMENTAL=0 cargo build --locked --profile "$profile" --bin baton --target-dir target/releases/build \
            --manifest-path "$folder/source/controller/Cargo.toml" >&2
        cp "target/releases/build/$built/baton" "$baton.part"
        rm -rf "$folder/source"
    fi
    chmod +x "$baton.part"
    mv "$baton.part" "$baton"
fi
echo "$baton"
