# `make demo` and `make test` need only Rust and a C compiler. The other suites install their tools with testbed/setup.sh.

export CARGO ?= cargo
export CARGO_TERM_COLOR ?= always
MAKEFLAGS += --no-print-directory

# Where cargo builds, relative to this folder if it lies within.
TARGET = $(or $(subst $(CURDIR)/,,$(shell $(CARGO) metadata --no-deps --format-version 1 2>/dev/null | \
	sed 's/.*"target_directory":"\([^"]*\)".*/\1/')),target)
# One choice of packages gives one choice of features, and so one build for all targets. .cargo/inline.toml explains INLINE.
WORKSPACE = --locked --workspace $(if $(INLINE),--config .cargo/inline.toml)
MODELS = --locked -p worlds --test model --test sim
# .config/nextest.toml says which tests each profile has.
NEXTEST = PATH="$$PATH:$(CURDIR)/target/nextest/tools/bin" $(CARGO) nextest run --run-ignored only
# Makes targets in turn, also after one has failed.
EACH = MAKEFLAGS= make --no-print-directory --keep-going

.PHONY: help demo build book image test test-all test-rest side-by-side waiting waits-and-kernel linting computing waits busy alone
.PHONY: long long-tests long-models long-scenarios long-kernel tools releases slow slow-tests doc-tests pure-tests shared-tests timed-tests models instructions
.PHONY: lint lint-rust lint-python deny setup check tests interop dashboards openapi page python mininet kernel guests apps services
.PHONY: long-waits long-busy long-alone build-models nextest protobuf dist package wheel deb docker fuzz bench

help: ## List the targets
	@grep -E '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 14

# With --examples, cargo chooses the same features of dependencies as for the tests, so both share one build.
# With IS_BUILT, a suite does not wait for cargo's lock, which another suite may hold.
build: ## Build baton, testbed and simulator in target/debug
	$(if $(IS_BUILT),,$(CARGO) build $(WORKSPACE) --bins --examples)

demo: ## Three controllers, virtual switches, live migrations under traffic (no root needed)
	$(if $(IS_BUILT),,$(CARGO) build $(WORKSPACE) --bin baton --examples)
	"$(TARGET)/debug/baton" demo

book: build ## The manual with search, in target/book/html (installs mdBook and lychee; needs micromamba)
	testbed/book/build.sh

image: ## Container image `baton`, fully optimised (needs Docker)
	$(CARGO) build --locked --profile dist -p baton
	docker/build.sh

test: ## Unit tests, the simulator, a small model, old data and real clusters (no root needed)
	$(CARGO) test $(WORKSPACE) --tests --no-fail-fast
	@echo 'All tests have passed. `make test-all` and `make long` run the ignored ones, the lints and Open vSwitch, and need root.'

test-all: ## What CI runs: also lints, slow tests and the short forms of the scenarios (installs tools; needs root)
	$(EACH) test test-rest

# Tests that judge timing come after all heavy work.
test-rest: build ## What `test-all` adds to `test`
	$(EACH) IS_BUILT=1 side-by-side timed-tests alone

long: ## What `test-all` leaves out: full-length scenarios, campaigns, packages, the container, fuzzing (hours; needs root)
	$(EACH) long-tests long-models long-scenarios long-kernel package docker fuzz

side-by-side: build tools releases
	$(EACH) IS_BUILT=1 --jobs=2 waiting computing

waiting:
	$(EACH) shared-tests waits busy

# This gets the processor time that the tests in real time leave idle. Clippy comes last, because it holds cargo's lock.
computing:
	nice -n 19 env $(EACH) models instructions linting

linting: pure-tests doc-tests protobuf lint

waits-and-kernel: waits kernel

stage-%:
	$(EACH) $*

# Runs the scenarios of the tier $1 and the loads $2, which testbed/pytest.ini explains, in the paths $3. Exit code 5 means that a
# load has no scenario there.
scenarios = code=0; $(foreach load,$2,\
	testbed/pytest.sh -m '$1 and $(load)' --numprocesses $(WORKERS_$(load)) $3 || $(if $3,[ $$? = 5 ] ||) code=1;) exit $$code
LOADS = waits busy alone
WORKERS_waits = 3
WORKERS_busy = 2
WORKERS_alone = 0

$(LOADS): build tools releases
	$(call scenarios,short,$@)

long-tests: setup releases nextest
	$(NEXTEST) $(WORKSPACE) --tests --profile long --filterset 'not binary_id(/^worlds::(model|sim)$$/)'

long-models: nextest
	$(NEXTEST) $(MODELS) --cargo-profile model --profile long

long-scenarios:
	$(EACH) long-waits long-busy long-alone

long-waits: build tools releases
	$(call scenarios,long,waits)

# Live studies and judgements of timing need an optimised program.
long-busy long-alone: build tools releases
	$(CARGO) build --locked --release -p baton -p testbed --bins
	export BATON="$${BATON:-$$(realpath "$(TARGET)")/release/baton}"; $(call scenarios,long,$(@:long-%=%))

long-kernel:
	$(MAKE) kernel KERNEL_TESTS=testbed/kernel

tools:
	testbed/setup.sh --all

nextest:
	testbed/setup.sh nextest

releases:
	testbed/released.sh

slow: models instructions slow-tests ## The Rust tests that are slow, or need root or other programs

slow-tests: doc-tests pure-tests shared-tests timed-tests

doc-tests:
	$(CARGO) test $(WORKSPACE) --doc

pure-tests shared-tests timed-tests: setup releases nextest
	$(NEXTEST) $(WORKSPACE) --tests --profile $(@:-tests=)

build-models:
	$(CARGO) test $(MODELS) --profile model --no-run

models: nextest ## The model checker and the campaigns of `testbed sim`, optimised
	$(NEXTEST) $(MODELS) --cargo-profile model

instructions: setup ## Count the instructions of a packet-in, and compare them with the recorded counts (installs Valgrind)
	$(CARGO) test --locked --profile model -p worlds --test instructions -- --ignored --nocapture

protobuf: ## Compare the generated code with the .proto files; with BLESS=1, generate it again
	$(CARGO) test $(WORKSPACE) --features formats/protobuf --test protobuf

lint: lint-rust lint-python ## Formatting, clippy, rustdoc and Python files, warnings denied

lint-python:
	testbed/lints/python.sh

# With --examples, `cargo doc` chooses the same features of dependencies as `cargo check`. After `cargo clippy`, it would check
# every crate again, so both commands get clippy through the environment.
lint-rust: export RUSTC_WORKSPACE_WRAPPER = clippy-driver
lint-rust: export CLIPPY_ARGS = -Dwarnings
lint-rust:
	$(CARGO) fmt --all --check
	$(CARGO) check $(WORKSPACE) --all-targets --features formats/protobuf
	RUSTDOCFLAGS="-D warnings" $(CARGO) doc $(WORKSPACE) --no-deps --lib --examples --features formats/protobuf

deny: ## Vulnerabilities, licences and sources of dependencies (installs cargo-deny; needs the internet)
	testbed/lints/deny.sh

setup: ## Install Open vSwitch, Mininet, Wireshark and os-ken where they are missing
	testbed/setup.sh
	openflow/interop/setup.sh

check: test slow ## All Rust tests

interop: ## Wireshark and os-ken judge the codec (installs them); a part of `check`
	openflow/interop/setup.sh
	$(CARGO) test $(WORKSPACE) --test interop -- --include-ignored --nocapture

tests:
	$(CARGO) test $(WORKSPACE) --no-run

mininet: setup build releases ## Real Open vSwitch and Mininet, three controller processes
	testbed/setup.sh python
	$(call scenarios,short,$(LOADS),mininet)

guests: setup build ## Ryu, os-ken and Faucet behind Baton, on real Open vSwitch (installs them)
	testbed/guests/setup.sh
	$(call scenarios,short,$(LOADS),guests)

apps: setup build ## Users' applications: the tutorial outside of the checkout, and moves and kills on real Open vSwitch
	testbed/setup.sh python
	$(call scenarios,short,$(LOADS),book/tutorial.sh mininet/apps.py)
	PATH=/usr/bin:$$PATH testbed/mininet/app_histories.py --histories 2
	PATH=/usr/bin:$$PATH testbed/mininet/app_examples.py

services: setup build ## The five services on real Open vSwitch, at full length
	PATH=/usr/bin:$$PATH testbed/mininet/services.py

# KERNEL_TESTS=testbed/kernel runs all of them.
KERNEL_TESTS ?= testbed/kernel/test_short.py

kernel: build ## Moves, a crash and stateful rules on the kernel's datapath, emulated where the module is missing (needs root)
	testbed/kernel.sh env PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 /usr/bin/python3 -B -m pytest $(KERNEL_TESTS)

dashboards: setup build ## Alerts, and every query of the dashboards on a real cluster
	testbed/sandbox.sh testbed/dashboards.py

openapi: build ## The REST API, held to its own description on a real cluster (needs root)
	testbed/clients/openapi.sh

page: build ## The web page in Chromium, on a real cluster (needs root)
	testbed/page/run.sh

python: build ## The Python client and its examples, on real clusters
	BATON=$${BATON:-$(CURDIR)/target/debug/baton} python/test.sh

docker: setup build ## The image and docs/docker.md, in a Docker of its own (downloads it from Debian; needs root)
	testbed/docker.sh

package: build ## Install, upgrade and remove the Debian package in a container (needs root), and install with cargo and pip
	packages/cargo/test.sh
	packages/wheel/test.sh
	testbed/book/tutorial.sh rust
	packages/deb/test.sh

dist: version = $(shell sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml)
dist: wheel deb ## Build the files of a release in target/packages: the wheel, the Debian package and their checksums
	rm -rf target/packages
	install -D -m 644 -t target/packages target/wheels/baton_controller-$(version)-*.whl target/deb/baton_$(version)_*.deb
	cd target/packages && sha256sum *.whl *.deb >SHA256SUMS

wheel: ## Build the wheel with the program, the Python library and the Mininet plugin: target/wheels
	packages/wheel/build.sh

# With DEB_PROGRAM, it packs a program that is built already.
deb: program = $(or $(DEB_PROGRAM),$(TARGET)/dist/baton)
deb: ## Build the Debian package, fully optimised: target/deb/baton_VERSION_ARCH.deb
	$(if $(DEB_PROGRAM),,$(CARGO) build --locked --profile dist -p baton --bin baton)
	packages/deb/build.sh "$(program)" "$$("$(program)" --version | cut -d ' ' -f 2)"

# FUZZ_RUNS is a number of executions of each target, in place of a time.
FUZZ_SECONDS ?= 60

fuzz: ## Bytes that a fuzzer makes up, for FUZZ_SECONDS a target (installs cargo-fuzz)
	FUZZ_SECONDS=$(FUZZ_SECONDS) FUZZ_RUNS=$(FUZZ_RUNS) openflow/fuzz/run.sh

bench: ## Baton and other controllers side by side (installs them; needs root, two idle processors)
	testbed/rivals/setup.sh
	$(CARGO) build --locked --profile dist -p baton -p testbed --bins
	target/dist/testbed bench controllers --json target/controllers.json --markdown target/controllers.md
	testbed/setup.sh python
	target/dist/testbed bench controllers --only os-ken --version 1.3 --switches 16 --modes throughput \
		--rival 'learn.py=$(CURDIR)/testbed/rivals/learn.sh target/dist/baton {port}'
