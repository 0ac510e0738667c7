#!/usr/bin/env bash
# Builds a wheel for Linux with glibc 2.17 or later, into target/wheels. Arguments are maturin's, like --target; PROFILE is cargo's.
set -euo pipefail
cd "$(dirname "$0")/../.."

testbed/setup.sh wheel
PATH=$PWD/target/wheel/bin:$PATH maturin build --profile "${PROFILE:-release}" --zig --compatibility manylinux2014 --out target/wheels "$@"
