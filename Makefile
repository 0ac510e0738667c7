# Everything that a newcomer needs: `make demo` to see it, `make test` to trust it.
# What is missing on the machine is installed by testbed/setup.sh and openflow/interop/setup.sh (Debian's packages, and
# os-ken from PyPI; cargo does the rest).

CARGO ?= cargo
export CARGO_TERM_COLOR ?= always

.PHONY: help demo build image test lint deny setup check tests interop dashboards openapi page python mininet guests package deb docker fuzz bench

help: ## List the targets
	@grep -E '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 14

build: ## Build both binaries: target/debug/baton and target/debug/testbed
	$(CARGO) build --locked -p baton -p testbed --bins

demo: ## Three controllers, virtual switches, live migrations under traffic (no root needed)
	$(CARGO) build --locked -p baton -p testbed --bins
	target/debug/testbed demo

image: ## Container image `baton`, from a release build (needs Docker)
	$(CARGO) build --locked --release -p baton
	docker/build.sh

test: lint deny check dashboards openapi page python mininet guests ## Everything, real Open vSwitch and Mininet included (installs them; needs root)

lint: ## Formatting, clippy, rustdoc and Python files, warnings denied
	$(CARGO) fmt --all --check
	testbed/lint.sh
	$(CARGO) clippy --locked --workspace --all-targets -- -D warnings
	RUSTDOCFLAGS="-D warnings" $(CARGO) doc --locked --workspace --no-deps --lib

deny: ## Vulnerabilities, licences and sources of dependencies, where cargo-deny is installed
	testbed/deny.sh

setup: ## Install Open vSwitch, Mininet, Wireshark and os-ken where they are missing
	testbed/setup.sh
	openflow/interop/setup.sh

check: setup ## Unit tests, those of `interop`, and real controller processes against virtual switches
	$(CARGO) test --locked --workspace

interop: ## Wireshark and os-ken judge the codec (installs them); a part of `check`
	openflow/interop/setup.sh
	$(CARGO) test --locked --workspace --test interop -- --nocapture

# Brings both binaries too, built as `check` builds them: `build` would build most dependencies once more,
# since their features differ without the tests.
tests:
	$(CARGO) test --locked --workspace --no-run

mininet: setup tests ## Real Open vSwitch and Mininet, three controller processes
	testbed/mininet/run.sh

guests: setup tests ## Ryu, os-ken and Faucet behind Baton, on real Open vSwitch (installs them)
	testbed/guests/setup.sh
	testbed/guests/recipes.sh
	testbed/guests/moves.py faucet --moves 6 --timeout-ms 5000
	testbed/guests/kills.py os-ken --times 1 --timeout-ms 5000

dashboards: setup tests ## Alerts, and every query of the dashboards on a real cluster
	testbed/sandbox.sh testbed/dashboards.py

openapi: tests ## The REST API, held to its own description on a real cluster
	BATON=target/debug/baton testbed/openapi/run.sh

page: tests ## The web page in Chromium, on a real cluster
	BATON=target/debug/baton testbed/page/run.sh

python: tests ## The Python client and its examples, on real clusters
	BATON=$(CURDIR)/target/debug/baton python/test.sh

docker: setup tests ## The image and docs/docker.md, in a Docker of its own (downloads it from Debian; needs root)
	testbed/docker.sh

package: tests ## Install, upgrade and remove the Debian package in a container (needs root), and install with cargo
	packages/cargo/test.sh
	packages/deb/test.sh

deb: ## Build the Debian package, with a release build: target/deb/baton_VERSION_ARCH.deb
	$(CARGO) build --locked --release -p baton --bin baton
	packages/deb/build.sh target/release/baton "$$(target/release/baton --version | cut -d ' ' -f 2)"

# FUZZ_RUNS is a number of executions of each target, in place of a time.
FUZZ_SECONDS ?= 60

fuzz: ## Bytes that a fuzzer makes up, for FUZZ_SECONDS a target (installs cargo-fuzz)
	FUZZ_SECONDS=$(FUZZ_SECONDS) FUZZ_RUNS=$(FUZZ_RUNS) openflow/fuzz/run.sh

bench: ## Baton and other controllers side by side, and the codec (installs them; needs root, two idle processors)
	testbed/rivals/setup.sh
	$(CARGO) build --locked --release -p baton -p testbed --bins
	target/release/testbed bench controllers --json target/controllers.json --markdown target/controllers.md
	$(CARGO) bench --locked -p openflow --bench codec
