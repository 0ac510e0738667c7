# `make demo` and `make test` need only Rust and a C compiler. The other suites install their tools with testbed/setup.sh.

CARGO ?= cargo
export CARGO_TERM_COLOR ?= always

.PHONY: help demo build image test test-all test-rest tools computing waiting slow models instructions slow-tests lint lint-rust lint-python deny setup check tests interop dashboards openapi page python mininet guests apps services package deb docker fuzz bench

help: ## List the targets
	@grep -E '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 14

# With --examples, cargo chooses the same features of dependencies as for the tests, so both share one build.
build: ## Build both binaries: target/debug/baton and target/debug/testbed
	$(CARGO) build --locked --workspace --bins --examples

demo: build ## Three controllers, virtual switches, live migrations under traffic (no root needed)
	target/debug/testbed demo

image: ## Container image `baton`, fully optimised (needs Docker)
	$(CARGO) build --locked --profile dist -p baton
	docker/build.sh

test: ## Unit tests, the simulator, a small model, old data and real clusters (no root needed)
	CARGO=$(CARGO) testbed/test.sh

test-all: test ## Everything, real Open vSwitch and Mininet included (installs them; needs root)
	$(MAKE) test-rest

# Suites that compute use the time that those which wait leave idle. Suites that judge timing follow, by themselves.
test-rest: build ## What `test` leaves out
	$(MAKE) --jobs=2 --output-sync computing waiting
	$(MAKE) instructions slow-tests
	MININET_PART=timed testbed/mininet/run.sh
	$(MAKE) --assume-old=build apps

computing:
	chrt --idle 0 $(MAKE) --jobs=1 lint-rust deny models

# None of these calls cargo, which would wait for the lock that `computing` holds.
waiting: tools
	$(MAKE) --jobs=2 --assume-old=build lint-python python page dashboards openapi
	MININET_PART=waiting testbed/mininet/run.sh
	$(MAKE) --jobs=1 --assume-old=build guests

tools:
	testbed/setup.sh --all

slow: models instructions slow-tests ## The Rust tests that are slow, or need root or other programs

models:
	$(CARGO) test --locked --profile model -p worlds --test model --test sim -- --ignored

instructions: setup ## Count the instructions of a packet-in, and compare them with the recorded counts (installs Valgrind)
	$(CARGO) test --locked --profile model -p worlds --test instructions -- --ignored --nocapture

slow-tests: setup
	testbed/released.sh 1bd40ad
	testbed/released.sh 8a06a6d
	$(CARGO) test --locked --workspace --doc
	$(CARGO) test --locked --workspace --exclude worlds --tests --no-fail-fast \
		--config 'target."cfg(unix)".runner = "testbed/runner.sh"' -- --ignored --skip manual::

lint: lint-rust lint-python ## Formatting, clippy, rustdoc and Python files, warnings denied

lint-python:
	testbed/lint.sh

lint-rust:
	$(CARGO) fmt --all --check
	$(CARGO) clippy --locked --workspace --all-targets --features openflow/criterion -- -D warnings
	RUSTDOCFLAGS="-D warnings" $(CARGO) doc --locked --workspace --no-deps --lib --features openflow/criterion

deny: ## Vulnerabilities, licences and sources of dependencies, where cargo-deny is installed
	testbed/deny.sh

setup: ## Install Open vSwitch, Mininet, Wireshark and os-ken where they are missing
	testbed/setup.sh
	openflow/interop/setup.sh

check: test slow ## All Rust tests

interop: ## Wireshark and os-ken judge the codec (installs them); a part of `check`
	openflow/interop/setup.sh
	$(CARGO) test --locked --workspace --test interop -- --include-ignored --nocapture

tests:
	$(CARGO) test --locked --workspace --no-run

mininet: setup build ## Real Open vSwitch and Mininet, three controller processes
	testbed/mininet/run.sh

guests: setup build ## Ryu, os-ken and Faucet behind Baton, on real Open vSwitch (installs them)
	testbed/guests/setup.sh
	testbed/guests/recipes.sh
	testbed/guests/moves.py faucet --moves 6 --timeout-ms 5000
	testbed/guests/choices.py random ryu-firewall --moves 4 --timeout-ms 5000 --lease-ms 2000
	testbed/guests/kills.py os-ken --times 1 --timeout-ms 5000

apps: setup build ## Users' applications: the tutorial outside of the checkout, and moves and kills on real Open vSwitch
	testbed/setup.sh python
	testbed/tutorial.sh python
	PATH=/usr/bin:$$PATH MININET_TLS=1 testbed/sandbox.sh testbed/mininet/apps.py

services: setup build ## The five services on real Open vSwitch, at full length
	PATH=/usr/bin:$$PATH testbed/mininet/services.py

dashboards: setup build ## Alerts, and every query of the dashboards on a real cluster
	testbed/sandbox.sh testbed/dashboards.py

openapi: build ## The REST API, held to its own description on a real cluster
	testbed/openapi/run.sh

page: build ## The web page in Chromium, on a real cluster
	testbed/page/run.sh

python: build ## The Python client and its examples, on real clusters
	BATON=$${BATON:-$(CURDIR)/target/debug/baton} python/test.sh

docker: setup build ## The image and docs/docker.md, in a Docker of its own (downloads it from Debian; needs root)
	testbed/docker.sh

package: build ## Install, upgrade and remove the Debian package in a container (needs root), and install with cargo
	packages/cargo/test.sh
	testbed/tutorial.sh rust
	packages/deb/test.sh

deb: ## Build the Debian package, fully optimised: target/deb/baton_VERSION_ARCH.deb
	$(CARGO) build --locked --profile dist -p baton --bin baton
	packages/deb/build.sh target/dist/baton "$$(target/dist/baton --version | cut -d ' ' -f 2)"

# FUZZ_RUNS is a number of executions of each target, in place of a time.
FUZZ_SECONDS ?= 60

fuzz: ## Bytes that a fuzzer makes up, for FUZZ_SECONDS a target (installs cargo-fuzz)
	FUZZ_SECONDS=$(FUZZ_SECONDS) FUZZ_RUNS=$(FUZZ_RUNS) openflow/fuzz/run.sh

bench: ## Baton and other controllers side by side, and the codec (installs them; needs root, two idle processors)
	testbed/rivals/setup.sh
	$(CARGO) build --locked --profile dist -p baton -p testbed --bins
	target/dist/testbed bench controllers --json target/controllers.json --markdown target/controllers.md
	testbed/setup.sh python
	target/dist/testbed bench controllers --only os-ken --version 1.3 --switches 16 --modes throughput \
		--rival 'learn.py=$(CURDIR)/testbed/rivals/learn.sh target/dist/baton {port}'
	$(CARGO) bench --locked --profile dist -p openflow --features criterion --bench codec
