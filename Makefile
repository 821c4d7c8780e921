# `make` without a target lists the targets. Start with `make sim SEED=1` and `make test`.
SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

# A simulation's hash depends on every byte of the guest, so the build must not depend on the
# machine, the checkout or the installed Go. Any other Go version downloads this toolchain as a
# module.
GUEST_BUILD := GOWORK=$(CURDIR)/bin/go.work GOOS=wasip1 GOARCH=wasm GOTOOLCHAIN=go1.27.5 GOEXPERIMENT= GOWASM= GOFLAGS= GOGC=$(or $(GOGC),800) go build -trimpath -buildvcs=false
# Every Go command, also in scripts and tests, uses the same flags, so that all share the build cache.
export GOFLAGS := -trimpath
# Go with the patched copy of wazero (sim/engine), which runs simulations faster. A larger heap saves
# a sixth of the compiler's CPU time.
GO := GOGC=$(or $(GOGC),800) GOWORK=$(CURDIR)/bin/go.work go
# Tests run with the default heap size. Vet is part of lint. Many tests wait for timers, so one more
# package than there are cores runs at a time.
GO_TEST := $(GO) test -vet=off -exec 'env GOGC=100' -p $$(($$(getconf _NPROCESSORS_ONLN) + 1)) -timeout 60m
# A short test that hangs must not use up the time of the other targets.
GO_TEST_SHORT := $(GO_TEST) -short -timeout 15m
# Reports every few seconds which package `go build -v` is compiling, and prints all other lines.
PROGRESS = n=0 next=0; while IFS= read -r line; do \
  if [[ $$line == *[\ :]* ]]; then echo "$$line"; elif ((++n, SECONDS >= next)); then echo "$@: compiling package $$n, $$line"; next=$$((SECONDS + 10)); fi; done
# Counts the packages that pass in the output of `go test`, and prints all other lines.
TEST_PROGRESS = n=0 next=60; while IFS= read -r line; do case $$line in \
  ok[[:blank:]]*) if ((++n, SECONDS >= next)); then echo "$$n packages have passed so far"; next=$$((SECONDS + 60)); fi ;; \
  *'[no test files]') ;; *) echo "$$line" ;; esac; done; echo "$$n packages passed."
# The summary is for people, also when the output goes to a CI log.
SIM := bin/odradek sim --view summary
SEED ?= 1
SEEDS ?= 1..200

# Build both in parallel: each alone leaves a core idle while it waits for a large package.
build: ## build bin/odradek, and bin/odradek.wasm for simulations
	@$(MAKE) --no-print-directory -j2 bin/odradek bin/odradek.wasm

# FORCE: the Go toolchain knows which files a build depends on, and does nothing when it is up to date.
bin/odradek bin/odradek-sim: FORCE bin/go.work
	@$(GO) build -v -o $@ ./cmd/$(@F) 2> >($(PROGRESS) >&2)

bin/odradek.wasm: FORCE bin/go.work
	@$(GUEST_BUILD) -v -o $@ ./cmd/guest 2> >($(PROGRESS) >&2)

bin/go.work: go.mod $(wildcard sim/engine/*.go sim/engine/patches/* sim/edits/*.go)
	@mkdir -p bin
	@GOGC=$(or $(GOGC),800) GOWORK=off go run -v ./sim/engine bin 2> >($(PROGRESS) >&2)

# A fresh clone builds only the simulator's commands. An existing bin/odradek is rebuilt and used, so that it matches the guest.
SIMULATOR = $(or $(wildcard bin/odradek),bin/odradek-sim)
sim: ## run one simulation: SEED=1 FOR=60s PLAN=file TRACE=file HISTORY=file REPORT=file.html
	@$(MAKE) --no-print-directory -j2 $(SIMULATOR) bin/odradek.wasm
	@$(SIMULATOR) sim --view summary $(if $(PLAN),--plan $(PLAN),--seed $(SEED) $(if $(FOR),--for $(FOR))) $(if $(TRACE),--trace $(TRACE)) $(if $(HISTORY),--history $(HISTORY)) $(if $(REPORT),--report $(REPORT))

sims: build ## run a campaign of simulations on all cores: SEEDS=1..200, or NEW=300 for that many seeds from a random start
ifdef NEW
	@[[ "$(NEW)" =~ ^[1-9][0-9]{0,8}$$ ]] || { echo "NEW must be a number of seeds from 1 to 999999999, got $(NEW)" >&2; exit 2; }
	@[ "$(origin SEEDS)" = file ] || { echo "set either NEW or SEEDS" >&2; exit 2; }
	@first=$$((1000000 + $$(od -An -N4 -tu4 /dev/urandom))); seeds=$$first..$$((first + $(NEW) - 1)); \
	  echo "new seeds; repeat them with: make sims SEEDS=$$seeds"; $(SIM) --seeds $$seeds
else
	@$(SIM) --seeds $(SEEDS)
endif

cluster: build ## run three brokers on this machine until Ctrl-C: SECURE=1
	@dir=$$(mktemp -d); trap 'bin/odradek cluster down --dir '$$dir'; rm -rf '$$dir EXIT; trap 'exit 130' INT TERM; \
	  bin/odradek cluster up --nodes 3 $(if $(SECURE),--secure) --dir $$dir --port 19092; echo "Ctrl-C stops them"; sleep infinity

chaos: build ## run a seed's faults against real processes: SEED=1 FOR=60s PLAN=file HISTORY=file HOSTS=1
	@bin/odradek chaos $(if $(HOSTS),--hosts) $(if $(PLAN),--plan $(PLAN),--seed $(SEED) --nodes 3 $(if $(FOR),--for $(FOR))) $(if $(HISTORY),--history $(HISTORY))

CHECK_FORMAT = files=$$(gofmt -l $$(git ls-files --cached --others --exclude-standard '*.go')); \
  [ -z "$$files" ] || { echo "run gofmt -w on these files:" $$files >&2; exit 1; }

check: build ## run what every commit has to pass: format, rules, the short tests of changed packages and their importers, two simulations
	@$(CHECK_FORMAT)
	@$(GO_TEST_SHORT) ./internal/rules $$(.ci/changed-packages)
	$(SIM) --seeds 1..2

# The first simulation compiles the guest to machine code, which the tests then share.
test: build ## run unit and property tests, a real cluster, the data of releases, and simulations of each kind; needs only Go
	@echo "== Simulations with crashes, network faults and disk faults"; $(SIM) --seeds 1..6
	@echo "== Simulations with an object store"; $(SIM) --tiered --seeds 7..8
	@echo "== Simulations of a move between two clusters"; $(SIM) --migration --seeds 1..2
	@echo "== Simulation of a restore from a backup"; $(SIM) --scenario restore-cluster | tail -n 1
	@echo "== Go tests, which take several minutes"; $(GO_TEST_SHORT) ./... | { $(TEST_PROGRESS); }
	@echo "All simulations and tests passed."

lint: bin/go.work ## check the format, and run vet and staticcheck
	@$(CHECK_FORMAT)
	$(GO) vet -tags e2e,prometheus,scale,seaweedfs ./...
	GOOS=wasip1 GOARCH=wasm $(GO) vet ./cmd/guest ./broker/env/guestenv
	$(GO) tool staticcheck -tags e2e,prometheus,scale,seaweedfs ./...

clean: ## remove build results
	rm -rf bin

# The other targets are in the directories that they serve. All recipes run in this directory.
include $(addsuffix /targets.mk,.ci bench compat deploy docs e2e sim)

# Each target with a description is a command, not a file.
.PHONY: FORCE $(shell awk -F: '/^[a-z0-9-]+:.*## /{print $$1}' $(MAKEFILE_LIST))
