# `make` without a target lists the targets. Start with `make sim SEED=1` and `make test`.
SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

# A simulation's hash depends on every byte of the guest, so the build must not depend on the
# machine, the checkout or the installed Go. Any other Go version downloads this toolchain as a
# module.
GUEST_BUILD := GOWORK=$(CURDIR)/bin/go.work GOOS=wasip1 GOARCH=wasm GOTOOLCHAIN=go1.26.8 GOEXPERIMENT= GOWASM= GOFLAGS= GOGC=$(or $(GOGC),800) go build -trimpath -buildvcs=false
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
# $(call TESTS_WITH,PATTERN) lists the packages whose tests contain PATTERN.
TESTS_WITH = $$(grep -rl --include='*_test.go' --exclude-dir=bin --exclude-dir=testdata '$(1)' . | sed 's|/[^/]*$$||' | sort -u)
SEED ?= 1
SEEDS ?= 1..200
FUZZTIME ?= 10s
SHOTS ?= /tmp/odradek-pages
# The scripts that install and start Apache Kafka.
PEER ?= compat/kafka
WORKLOAD ?= default
PREFIX ?= /usr/local
PLATFORMS ?= linux-amd64 linux-arm64 darwin-amd64 darwin-arm64 windows-amd64

# The version that a release reports. Go's own version stamp depends on the kind of checkout.
# Without a tag, it is a development version of the next release, with the commit's time and hash.
NEXT_VERSION = $(shell sed -n 's/^const nextVersion = "\(.*\)"/\1/p' cmd/odradek/version.go)
VERSION ?= $(shell git describe --tags --exact-match --match 'v[0-9]*' 2>/dev/null | sed s/^v// | grep . || \
  TZ=UTC git log -1 --abbrev=12 --date=format-local:%Y%m%d%H%M%S --format=$(NEXT_VERSION)-dev.%cd-%h 2>/dev/null || echo $(NEXT_VERSION)-dev)
COMMIT ?= $(shell git describe --always --dirty=-changed --abbrev=40 --exclude '*' 2>/dev/null || echo unknown)
COMMIT_TIME ?= $(shell git log -1 --format=%ct 2>/dev/null || echo 0)
HOST = $(shell go env GOHOSTOS)-$(shell go env GOHOSTARCH)

# Each target with a description is a command, not a file.
.PHONY: FORCE $(shell awk -F: '/^[a-z0-9-]+:.*## /{print $$1}' $(firstword $(MAKEFILE_LIST)))

# The groups of make help, as TITLE=PATTERN. A target is listed in the first group whose pattern matches its name.
HELP_GROUPS := Build and install=help|build|install|uninstall|release|docs|clean;$\
  Simulate and run=sim|sims|regression.*|found|mutants.*|chaos|cluster;$\
  Test=test|test-.*|check|lint|race|stress|properties|drawn|fuzz.*|vulncheck|counts;$\
  Test end to end=e2e|day-two|scale|.*-test|console-images;$\
  Check compatibility with Kafka=compat.*|differential.*|franz-go|kafka-tests.*;$\
  Measure=bench.*|lasting-faults|growth|speed;$\
  Other=.*

help: ## list the targets
	@awk -F':.*## ' -v groups='$(HELP_GROUPS)' 'BEGIN { n = split(groups, group, ";") } \
	  /^[a-z0-9-]+:.*## / { for (i = 1; i <= n; i++) { split(group[i], part, "="); title[i] = part[1]; \
	    if ($$1 ~ "^(" part[2] ")$$") { text[i] = text[i] sprintf("  make %-17s %s\n", $$1, $$2); break } } } \
	  END { for (i = 1; i <= n; i++) if (text[i]) printf "%s%s:\n%s", (i > 1 ? "\n" : ""), title[i], text[i] }' $(MAKEFILE_LIST)

# Build both in parallel: each alone leaves a core idle while it waits for a large package.
build: ## build bin/odradek, and bin/odradek.wasm for simulations
	@$(MAKE) --no-print-directory -j2 bin/odradek bin/odradek.wasm

# FORCE: the Go toolchain knows which files a build depends on, and does nothing when it is up to date.
bin/odradek: FORCE bin/go.work
	@$(GO) build -v -o $@ ./cmd/odradek 2> >($(PROGRESS) >&2)

bin/odradek-sim: FORCE bin/go.work
	@$(GO) build -v -o $@ ./cmd/odradek-sim 2> >($(PROGRESS) >&2)

bin/odradek.wasm: FORCE bin/go.work
	@$(GUEST_BUILD) -v -o $@ ./cmd/guest 2> >($(PROGRESS) >&2)

# The guest with coverage counters in the broker's code, for odradek sim --coverage.
bin/odradek-coverage.wasm: FORCE bin/go.work
	@$(GUEST_BUILD) -tags coverage -cover -covermode=set -coverpkg=odradek/cmd/guest,odradek/broker/...,github.com/hashicorp/raft -v -o $@ ./cmd/guest 2> >($(PROGRESS) >&2)

bin/go.work: go.mod $(wildcard sim/engine/*.go sim/engine/patches/* sim/edits/*.go)
	@mkdir -p bin
	@GOGC=$(or $(GOGC),800) GOWORK=off go run -v ./sim/engine bin 2> >($(PROGRESS) >&2)

# Embeds the guest in the binary through an overlay, so that the build does not modify the source.
bin/embed.json: bin/odradek.wasm
	@$(GO) run ./sim/guestfile/pack $< bin

# bin/release/OS-ARCH is the release binary. It is reproducible on any machine.
bin/release/%: FORCE bin/go.work bin/embed.json
	@GOTOOLCHAIN=go1.26.8 CGO_ENABLED=0 GOOS=$(word 1,$(subst -, ,$*)) GOARCH=$(word 2,$(subst -, ,$*)) $(GO) build -buildvcs=false -overlay bin/embed.json \
	  -ldflags "-s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT)" -v -o $@/ ./cmd/odradek 2> >($(PROGRESS) >&2)

# Manual pages and shell completions, laid out as in /usr/share.
bin/share: bin/release/$(HOST)
	@rm -rf $@; mkdir -p $@/bash-completion/completions $@/zsh/site-functions $@/fish/vendor_completions.d; \
	  $</odradek man $@/man/man1; \
	  $</odradek completion bash >$@/bash-completion/completions/odradek; \
	  $</odradek completion zsh >$@/zsh/site-functions/_odradek; \
	  $</odradek completion fish >$@/fish/vendor_completions.d/odradek.fish

install: bin/release/$(HOST) bin/share ## install odradek with the simulator inside, manual pages and completions: PREFIX=/usr/local DESTDIR=
	@mkdir -p "$(DESTDIR)$(PREFIX)/bin" "$(DESTDIR)$(PREFIX)/share"; \
	  install $</odradek "$(DESTDIR)$(PREFIX)/bin/odradek"; cp -R bin/share/. "$(DESTDIR)$(PREFIX)/share"; \
	  echo "installed $(DESTDIR)$(PREFIX)/bin/odradek"

uninstall: ## remove what make install has installed: PREFIX=/usr/local DESTDIR=
	@cd "$(DESTDIR)$(PREFIX)" && rm -f bin/odradek share/man/man1/odradek.1 share/man/man1/odradek-*.1 share/bash-completion/completions/odradek \
	  share/zsh/site-functions/_odradek share/fish/vendor_completions.d/odradek.fish

release: $(PLATFORMS:%=bin/release/%) bin/share ## make bin/dist: archives, packages and container images, with checksums: PLATFORMS="linux-amd64 …" VERSION=
	@cd deploy/package && GOWORK=off go run . -version "$(VERSION)" -commit "$(COMMIT)" -time "$(COMMIT_TIME)" -from "$(CURDIR)/bin" -to "$(CURDIR)/bin/dist" $(PLATFORMS)
	@cat bin/dist/SHA256SUMS

package-test: build ## install the Debian package in a clean root, and run a simulation and a broker from there; needs root
	@command -v mmdebstrap >/dev/null || { apt-get update -q && apt-get install -y -q --no-install-recommends mmdebstrap; }
	@$(MAKE) --no-print-directory release PLATFORMS=linux-$(shell go env GOHOSTARCH)
	@deploy/package/try-deb bin/dist/odradek_*.deb

container-test: build ## test the images in Docker and the chart in Kubernetes: DOCKER_ENGINE=unix://socket KUBE_CONTEXT=name; as root, it starts those that are not named
	@$(MAKE) --no-print-directory release PLATFORMS=linux-$(shell go env GOHOSTARCH)
	@deploy/containertest/run bin/dist/*-image.tar

chart-test: build ## check the Helm chart, and run its nodes as they are rendered; needs root
	@deploy/kubernetes/check

# A fresh clone builds only the simulator's commands. An existing bin/odradek is rebuilt and used, so that it matches the guest.
SIMULATOR = $(or $(wildcard bin/odradek),bin/odradek-sim)
sim: ## run one simulation: SEED=1 FOR=60s PLAN=file TRACE=file HISTORY=file REPORT=file.html
	@$(MAKE) --no-print-directory -j2 $(SIMULATOR) bin/odradek.wasm
	@$(SIMULATOR) sim $(if $(PLAN),--plan $(PLAN),--seed $(SEED) $(if $(FOR),--for $(FOR))) $(if $(TRACE),--trace $(TRACE)) $(if $(HISTORY),--history $(HISTORY)) $(if $(REPORT),--report $(REPORT))

report-test: build ## test HTML reports in a browser; installs chromium (Debian) if missing, and playwright-core
	@command -v chromium >/dev/null || apt-get install -y --no-install-recommends chromium
	@dir=$$(mktemp -d); trap 'rm -rf '$$dir EXIT; mkdir -p $(SHOTS); \
	  npm install --silent --no-audit --no-fund --prefix $$dir playwright-core@1.65.1; \
	  $(GO_TEST) ./reports -count=1 -run TestSamplePages -args -pages $$dir; \
	  bin/odradek sim --seed $(SEED) --report $$dir/seed-$(SEED).html | tail -1; \
	  NODE_PATH=$$dir/node_modules node reports/browser/check.cjs $(SHOTS) $$dir/*.html reports/published/*.html; \
	  echo "screenshots: $(SHOTS)"

console-test: build ## use the console in a browser, with screenshots in SHOTS=directory; installs chromium (Debian) if missing, and playwright-core
	@command -v chromium >/dev/null || apt-get install -y --no-install-recommends chromium
	@dir=$$(mktemp -d); trap 'rm -rf '$$dir EXIT; mkdir -p $(SHOTS); \
	  npm install --silent --no-audit --no-fund --prefix $$dir playwright-core@1.65.1 oauth2-mock-server@9.3.0; \
	  NODE_PATH=$$dir/node_modules internal/console/browser/run bin/odradek $(SHOTS); \
	  echo "screenshots: $(SHOTS)"

console-images: console-test ## update the console's screenshots in docs/images
	@cp $(SHOTS)/console-records.png docs/images/console.png; cp $(SHOTS)/console-preview.png docs/images/

sims: build ## run a campaign of simulations on all cores: SEEDS=1..200, or NEW=300 for that many seeds from a random start
ifdef NEW
	@[[ "$(NEW)" =~ ^[1-9][0-9]{0,8}$$ ]] || { echo "NEW must be a number of seeds from 1 to 999999999, got $(NEW)" >&2; exit 2; }
	@[ "$(origin SEEDS)" = file ] || { echo "set either NEW or SEEDS" >&2; exit 2; }
	@first=$$((1000000 + $$(od -An -N4 -tu4 /dev/urandom))); seeds=$$first..$$((first + $(NEW) - 1)); \
	  echo "new seeds; repeat them with: make sims SEEDS=$$seeds"; bin/odradek sim --seeds $$seeds
else
	@bin/odradek sim --seeds $(SEEDS)
endif

speed: build ## measure the simulator: simulated seconds per second, and seeds per hour: SEEDS=1..20
	@for plans in --standard ""; do bin/odradek sim $$plans --seeds $(if $(filter command line environment,$(origin SEEDS)),$(SEEDS),1..20) --rerun 0 | tail -n 1 | sed "s/^/$${plans:-drawn} /"; done

check: build ## run what every commit has to pass: format, rules, the short tests of changed packages and their importers, two simulations
	@$(CHECK_FORMAT)
	@$(GO_TEST_SHORT) ./internal/rules ./compat/released/goapi $$(.ci/changed-packages)
	bin/odradek sim --seeds 1..2

# The first simulation compiles the guest to machine code, which the tests then share.
test: build ## run unit and property tests, a real cluster, the data of releases, and simulations of each kind; needs only Go
	bin/odradek sim --seeds 1..6
	bin/odradek sim --tiered --seeds 7..8
	bin/odradek sim --migration --seeds 1..2
	bin/odradek sim --scenario restore-cluster | tail -n 1
	$(GO_TEST_SHORT) ./...

# The targets after --waiting mostly wait for timers and other programs, so they run alongside the rest.
CI_TARGETS := lint race test-long
CI_WAITING := --waiting kafka-tests-ci compat-nojava e2e
RELEASE_TARGETS := counts regression-pairs upgrade-test tiering-test examples-test metrics-test package-test container-test arm64-test vulncheck

test-ci: build ## run what CI runs after make test, and list the results; installs the Debian packages that it needs
	@.ci/targets $(CI_TARGETS) $(CI_WAITING)

test-release: build ## run the tests of what rarely changes, and list the results; installs the packages that they need
	@.ci/targets $(RELEASE_TARGETS)

test-all: build ## run the targets of make test-ci and make test-release
	@.ci/targets $(CI_TARGETS) $(RELEASE_TARGETS) $(CI_WAITING)

test-long: build ## run the tests that make test skips or shortens, such as the regression plans
	packages=$(call TESTS_WITH,testing.Short); $(GO_TEST) -run "$$(.ci/long-tests $$packages)" $$packages

CHECK_FORMAT = files=$$(gofmt -l $$(git ls-files --cached --others --exclude-standard '*.go')); \
  [ -z "$$files" ] || { echo "run gofmt -w on these files:" $$files >&2; exit 1; }

lint: bin/go.work ## check the format, and run vet and staticcheck
	@$(CHECK_FORMAT)
	$(GO) vet -tags e2e,prometheus,scale,seaweedfs ./...
	GOOS=wasip1 GOARCH=wasm $(GO) vet ./cmd/guest ./broker/env/guestenv
	$(GO) tool staticcheck -tags e2e,prometheus,scale,seaweedfs ./...

# Runs without the workspace, because the patched copy of wazero has no version to look up.
vulncheck: ## look up known vulnerabilities of Go and the dependencies; DB=URL of a copy of the database
	@found=$$(GOWORK=off go tool govulncheck $(if $(DB),-db $(DB)) ./... 2>&1) && status=0 || status=$$?; echo "$$found"; \
	  grep -q '^govulncheck: fetching vulnerabilities: ' <<<"$$found" || exit $$status; \
	  echo "vulncheck: nothing was checked, because the database can't be reached"

# The tests of cmd and chaos mostly wait, so they must not be the last to start. Package chaos itself
# starts no goroutine, and takes minutes under the race detector.
race: bin/go.work ## run native tests under the race detector
	$(GO_TEST_SHORT) -timeout 30m -race ./broker/... ./cmd/... $$(go list ./chaos/... | grep /chaos/) ./internal/mirror/... ./internal/tier/... ./internal/registry/... ./linearizability/...

stress: build ## repeat the short tests of changed packages under CPU load, with GOMAXPROCS 1, 2 and 8: PACKAGES=./... RUN=pattern RUNS=100 LOAD=busy loops
	@packages="$(or $(PACKAGES),$$(.ci/changed-packages))"; [ -n "$$packages" ] || { echo "no package has changed; name some with PACKAGES=" >&2; exit 2; }; \
	  .ci/stress $(GO_TEST_SHORT) $(if $(RUN),-run '$(value RUN)') $$packages

# The property test runs with bounds checks, because the emulator needs memory for all address space
# that was ever reserved.
arm64-test: build ## check simulations on arm64, emulated by qemu-aarch64: the machine code, and that SEED=1 has the same hash as here
	GOARCH=arm64 $(GO) test -c -o bin/arm64/host.test ./sim/host
	ulimit -v 8000000; qemu-aarch64 bin/arm64/host.test -test.run '^TestMachineCodeAsInterpreter$$'
	GOARCH=arm64 $(GO) build -o bin/arm64/odradek ./cmd/odradek
	@hash() { "$$@" sim --seed $(SEED) --guest bin/odradek.wasm | grep -o 'verdict=pass hash=[0-9a-f]*'; }; \
	  here=$$(hash bin/odradek); there=$$(hash qemu-aarch64 bin/arm64/odradek); echo "here: $$here; on arm64: $$there"; [ "$$here" = "$$there" ]

properties: bin/go.work ## run property tests with new random seeds (make test always uses the same): CHECKS=1000
	RAPID_SEED=0 $(GO_TEST) -count=1 $$(go list -f '{{$$p := .ImportPath}}{{range .TestImports}}{{if eq . "odradek/internal/base/steady"}}{{$$p}}{{end}}{{end}}{{range .XTestImports}}{{if eq . "odradek/internal/base/steady"}}{{$$p}}{{end}}{{end}}' ./...) -rapid.checks=$(or $(CHECKS),1000)

drawn: properties ## deprecated name of make properties

fuzz-corpora: bin/go.work ## run every fuzz target on its seed corpus
	$(GO_TEST) -run '^Fuzz' $(call TESTS_WITH,^func Fuzz)

fuzz: ## run every fuzz target: FUZZTIME=10s each
	@for pkg in $(call TESTS_WITH,^func Fuzz); do \
	  for target in $$(go test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
	    echo "fuzz $$pkg $$target"; go test -run '^$$' -fuzz "^$$target$$" -fuzztime $(FUZZTIME) $$pkg; \
	  done; \
	done

cluster: build ## run three brokers on this machine until Ctrl-C: SECURE=1
	@dir=$$(mktemp -d); trap 'bin/odradek cluster down --dir '$$dir'; rm -rf '$$dir EXIT; trap 'exit 130' INT TERM; \
	  bin/odradek cluster up --nodes 3 $(if $(SECURE),--secure) --dir $$dir --port 19092; echo "Ctrl-C stops them"; sleep infinity

chaos: build ## run a seed's faults against real processes: SEED=1 FOR=60s PLAN=file HISTORY=file HOSTS=1
	@bin/odradek chaos $(if $(HOSTS),--hosts) $(if $(PLAN),--plan $(PLAN),--seed $(SEED) --nodes 3 $(if $(FOR),--for $(FOR))) $(if $(HISTORY),--history $(HISTORY))

regressions: bin/go.work ## replay the plans of bugs that simulations have found (sim/regressions)
	$(GO_TEST) -count=1 -v -run '^TestRegressions$$' ./sim

regression-pairs: bin/go.work ## verify that each stored plan fails with the mutant that restores its bug: ONLY=name,…
	$(GO_TEST) -count=1 -v -run '^TestPlansExposeTheirMutants$$' ./sim/mutants -pairs $(or $(ONLY),all)

found: regressions ## deprecated name of make regressions

mutants: build ## inject known bugs into the broker and report which seeds find them: ONLY=name,… SEEDS=1..300 PUBLISH=file.md RESULTS=file; or random bugs: SAMPLE=60 SEED=1 CLASSES=file
	@bin/odradek mutants $(if $(SAMPLE),--random $(SAMPLE) --seed $(SEED)) $(if $(CLASSES),--classes $(CLASSES)) $(if $(ONLY),--only $(ONLY)) $(if $(filter command line environment,$(origin SEEDS)),--seeds $(SEEDS)) $(if $(PUBLISH),--publish $(PUBLISH)) $(if $(RESULTS),--results $(RESULTS))

mutants-why: bin/go.work ## measure whether sim --why names the cause of ten known bugs: PUBLISH=file.md RESULTS=file
	@$(GO) run ./internal/harness/why/proof $(if $(PUBLISH),-publish $(PUBLISH)) $(if $(RESULTS),-results $(RESULTS))

e2e: build ## test real clusters, plain and secured, with kcat (installed if missing) and franz-go: RUN=pattern of tests
	@command -v kcat >/dev/null || { apt-get update -q && apt-get install -y -q kcat; }
	$(GO_TEST) -tags e2e -count 1 -v $(if $(RUN),-run '$(RUN)') ./e2e

day-two: build ## run an operator's tasks under load: add, remove and replace nodes, change the quorum, restart, upgrade and downgrade
	$(GO_TEST) -tags e2e -count 1 -v -run '^(TestDayTwo|TestRollingUpgrade)$$' ./e2e -all-releases

upgrade-test: build ## open, extend and reopen the data of every release, and upgrade a cluster from each release and back under load
	$(GO_TEST) -count 1 -run '^TestDataOfReleases' ./compat/released
	$(GO_TEST) -tags e2e -count 1 -v -run '^TestRollingUpgrade$$' ./e2e -all-releases

bench: build ## measure one broker: WORKLOAD=name or file, REPORT=file.html JSON=file HGRM=name
	@dir=$$(mktemp -d); trap 'bin/odradek cluster down --dir '$$dir'; rm -rf '$$dir EXIT; \
	  bin/odradek cluster up --nodes 1 --dir $$dir --port 24092 >$$dir/up; \
	  bin/odradek bench --bootstrap-server 127.0.0.1:24092 --workload $(WORKLOAD) --pid $$(sed -n 's/.* pid=//p' $$dir/up) $(if $(REPORT),--report $(REPORT)) $(if $(JSON),--json $(JSON)) $(if $(HGRM),--hgrm $(HGRM))

bench-compare: bin/odradek ## compare with another commit, in alternating runs: REF=commit ROWS="produce_1KB_rf1 …" ROUNDS=5 PUBLISH=file.md
	@[ -n "$(REF)" ] || { echo "REF= is required: the commit to compare with" >&2; exit 2; }
	@dir=$$(mktemp -d); trap 'git worktree remove --force '$$dir/tree'; rm -rf '$$dir EXIT; \
	  git worktree add -q --detach $$dir/tree $(REF); (cd $$dir/tree && go build -o $$dir/odradek ./cmd/odradek); \
	  TABLE=1 COMMAND="make bench-compare REF=$(REF)" $(if $(PUBLISH),PUBLISH=$(PUBLISH)) ROUNDS=$(or $(ROUNDS),5) ROWS="$(or $(ROWS),produce_100B_rf1 produce_1KB_rf1 latency_1KB_rf1)" bench/turns this=bin/odradek $(REF)=$$dir/odradek

counts: bin/go.work ## check that operations cost the same at two cluster sizes, counting executed code too: RUN=pattern of tests
	$(GO_TEST) -count=1 -v -covermode=atomic -coverpkg=odradek/broker/... -run '$(or $(RUN),^TestGrowth)' ./bench/counts -exhaustive | sed 's/coverage: .*//'

# Each of these variables sets the bench/growth flag of the same name in lower case.
GROWTH_SETTINGS = $(foreach v,ROWS SIDES SIZES SHRINK TIMEOUT PARTITIONS CLIENTS GIB RECORDS ROUNDS,$(if $($(v)),$(v)))
growth: bin/odradek ## measure how costs grow with the cluster's size, compared with Kafka: ROWS="cluster acls …" SIDES=odradek SIZES="1000 10000" WARMUP=5 TIMEOUT=10m SHRINK=10 KEEP=directory PUBLISH=file.md; for the records row PARTITIONS="1 10 …" CLIENTS= GIB= RECORDS= ROUNDS=3
	@$(GO) build -o bin/growth ./bench/growth
	@bin/growth -peer "$(PEER)" -results "$(KEEP)" -publish "$(PUBLISH)" $(if $(PROGRAM),-program "$(PROGRAM)") $(if $(PORT),-port $(PORT)) $(if $(WARMUP),-warmup $(WARMUP)s) \
	  $(foreach v,$(GROWTH_SETTINGS),-$(shell tr A-Z a-z <<<$(v)) "$($(v))") -command '$(strip make growth $(foreach v,$(GROWTH_SETTINGS) $(if $(WARMUP),WARMUP),$(v)="$($(v))"))'

compat: build ## run other projects' clients and tools on odradek and on Kafka: PEER=directory of Kafka's scripts, ONLY=row,… OUT=directory PUBLISH=file.md SECURE=1 for TLS and SASL MECHANISM=SCRAM-SHA-512
	@$(foreach v,PEER ONLY SIDES OUT WITHIN PUBLISH SECURE MECHANISM,$(if $($(v)),$(v)="$($(v))")) compat/run java

compat-nojava: build ## run kcat, Python, JavaScript and Go clients on odradek: ONLY=client,… SECURE=1 for TLS and SCRAM
	@$(foreach v,ONLY OUT SECURE,$(if $($(v)),$(v)="$($(v))")) compat/run nojava

compat-mirror: build ## move topics, settings, ACLs and schemas from Kafka to odradek and back, and compare them: PEER=directory of Kafka's scripts RECORDS=200000
	@$(foreach v,PEER RECORDS,$(if $($(v)),$(v)="$($(v))")) compat/mirror

compat-tiering: bin/odradek ## compare what clients see of tiered storage on odradek and on Kafka: PEER=directory of Kafka's scripts RUN=pattern RECORD=1
	@$(foreach v,PEER RUN RECORD SIDES,$(if $($(v)),$(v)="$($(v))")) compat/tiering/run

differential: build ## send random requests to odradek and Kafka and compare the responses: PEER= CHECKS=100 SEED= MOVES=12 KEEP=name RECORD=number
	@PEER=$(PEER) $(if $(RECORD),RECORD=$(RECORD)) $(if $(CHECKS),CHECKS=$(CHECKS)) $(if $(filter command line environment,$(origin SEED)),SEED=$(SEED)) $(if $(MOVES),MOVES=$(MOVES)) $(if $(KEEP),KEEP=$(KEEP)) compat/differential

differential-acls: build ## the same for a user whose ACLs change at random: PEER= CHECKS=100 SEED= MOVES=12
	@ACLS=1 PEER=$(PEER) $(if $(CHECKS),CHECKS=$(CHECKS)) $(if $(filter command line environment,$(origin SEED)),SEED=$(SEED)) $(if $(MOVES),MOVES=$(MOVES)) compat/differential

franz-go: build ## run franz-go's own integration tests on three nodes: RECORDS=500000
	@RECORDS=$(RECORDS) compat/franz-go

kafka-tests: bin/odradek ## run Apache Kafka's own integration tests on odradek: ONLY="Class Class#method,method …"
	@compat/kafka-tests/run . $(ONLY)

kafka-bugs: bin/odradek ## find published bugs on Apache Kafka, and run the same plans on odradek: RUNS=3 ONLY="late-end …"
	@RUNS=$(RUNS) compat/kafka/known-bugs bin/odradek bin/kafka-bugs $(ONLY)

lasting-faults: bin/odradek ## measure the gaps under faults that last, on odradek and Apache Kafka: BROKERS="odradek 4.4.0" ONLY="hung-disk …"
	@BROKERS="$(BROKERS)" compat/kafka/lasting-faults bin/odradek bin/lasting-faults $(ONLY)

kafka-tests-ci: bin/odradek ## run the selection of these tests in compat/kafka-tests/ci.txt
	@compat/kafka-tests/run . $$(grep '^[A-Za-z]' compat/kafka-tests/ci.txt)

bench-peer: bin/odradek ## compare with Kafka, in alternating runs: PEER=directory of its scripts, ROWS="produce_1KB_rf1 …" ROUNDS=3 WARMUP=30 KEEP=directory PUBLISH=file.md
	@$(if $(ROWS),ROWS="$(ROWS)") $(if $(ROUNDS),ROUNDS=$(ROUNDS)) $(if $(KEEP),KEEP=$(KEEP)) $(if $(PUBLISH),PUBLISH=$(PUBLISH)) bench/turns ours=bin/odradek peer=$(PEER)/kafka-cluster

bin/traffic: FORCE bin/go.work
	@$(GO) build -o $@ ./bench/traffic

# $(call TRAFFIC,VARIABLES) runs bench/traffic. Each variable sets the flag of the same name in lower case.
TRAFFIC = bin/traffic $(foreach v,PROGRAM PEER PORT KEEP PUBLISH AGAIN $(1),$(if $($(v)),-$(shell tr A-Z a-z <<<$(v)) "$($(v))")) \
  -command '$(strip make $@ $(foreach v,$(1),$(if $($(v)),$(v)="$($(v))")))'

bench-traffic: bin/traffic $(if $(PROGRAM),,bin/odradek) ## compare everyday traffic and failover with Kafka: ROWS="keyed tls …" SIDES=odradek AGAIN=odradek BASELINE=binary SCALE=0.2 WARMUP=180 TRIES=3 KEEP=directory PUBLISH=file.md
	@$(call TRAFFIC,ROWS SIDES SCALE WARMUP TRIES) -baseline "$(BASELINE)" compare

bench-soak: bin/traffic $(if $(PROGRAM),,bin/odradek) ## check that memory, goroutines, descriptors and latency stay level under mixed load: FOR=1h PUBLISH=file.md
	@$(call TRAFFIC,FOR) soak

bench-chaos: bin/odradek ## compare latency and interruptions under faults with Kafka (40 minutes): PEER=directory, ROWS="chaos_leader-kill_rf3 …" ROUNDS=3 PUBLISH=file.md
	@COMMAND="make bench-chaos" ROWS="$(or $(ROWS),chaos_leader-kill_rf3 chaos_rolling-restart_rf3 chaos_reassignment_rf3 chaos_slow-disk_rf3 chaos_rebalance_rf3)" ROUNDS=$(or $(ROUNDS),3) \
	  $(if $(KEEP),KEEP=$(KEEP)) $(if $(PUBLISH),PUBLISH=$(PUBLISH)) bench/turns ours=bin/odradek peer=$(PEER)/kafka-cluster

bench-groups: bin/odradek ## compare rebalances, coordinator failover and commits with Kafka: PEER=directory, ROWS="consumer_rf1 …" ROUNDS=3 PUBLISH=file.md
	@COMMAND="make bench-groups" ROWS="$(or $(ROWS),classic_rf1 classic-heartbeat-100ms_rf1 consumer_rf1 consumer-heartbeat-500ms_rf1 kill_rf3 stop_rf3 commit_rf1 commit_rf3)" ROUNDS=$(or $(ROUNDS),3) \
	  $(if $(KEEP),KEEP=$(KEEP)) $(if $(PUBLISH),PUBLISH=$(PUBLISH)) bench/turns ours=bin/odradek peer=$(PEER)/kafka-cluster

bench-mirror: bin/odradek ## compare odradek mirror with Kafka's MirrorMaker 2, in alternating runs: PEER=directory, BYTES=1000000000 ROUNDS=3 PUBLISH=file.md
	@$(foreach v,PEER BYTES SIZES ROUNDS PUBLISH,$(if $($(v)),$(v)="$($(v))")) bench/mirror

bench-tiering: bin/odradek ## measure tiered storage: producing, cold reads compared with Kafka, and replacing a node: PEER=directory, ROWS="produce read replace" GIB=10 ROUNDS=3 PUBLISH=file.md
	@$(GO) build -o bin/tiering ./bench/tiering
	@$(foreach v,PEER ROWS PRODUCE_GIB READ_GIB GIB SEGMENT_MIB ROUNDS WARMUP PUBLISH,$(if $($(v)),$(v)="$($(v))")) bench/tiering/run

bench-faults: build ## measure three brokers under faults: FAULTS=leader-kill, rolling-restart, reassignment, slow-disk, rebalance or file, REPORT=file.html
	@dir=$$(mktemp -d); trap 'bin/odradek cluster down --dir '$$dir'; rm -rf '$$dir EXIT; \
	  bin/odradek cluster up --slow-disks --nodes 3 --dir $$dir --port 24092 >$$dir/up; \
	  bin/odradek bench --bootstrap-server $$(sed -n 's/^ready bootstrap=//p' $$dir/up) --faults $(or $(FAULTS),leader-kill) --control "bin/odradek cluster node --dir $$dir" $(if $(REPORT),--report $(REPORT)) $(if $(JSON),--json $(JSON))

scale: build ## test 10,000 partitions on one node, with limits on memory and time
	$(GO_TEST) -tags e2e,scale -count 1 -v -run '^TestTenThousandPartitions$$' ./e2e

metrics-test: bin/go.work ## test metrics, alerts and dashboard with a real Prometheus (Debian package, installed if missing)
	@command -v promtool >/dev/null || { apt-get update -q && apt-get install -y -q --no-install-recommends prometheus; }
	$(GO_TEST) -tags e2e,prometheus -count 1 -timeout 30m -v -run '^TestPrometheus$$' ./e2e

tiering-test: bin/go.work ## test tiered storage on SeaweedFS, and kill it and brokers under load; uses weed from PATH, or installs it with micromamba
	@command -v weed >/dev/null || [ -x bin/seaweedfs/bin/weed ] || { \
	  command -v micromamba >/dev/null || { echo "tiering-test needs SeaweedFS's weed in PATH, or micromamba to install it" >&2; exit 2; }; \
	  $(MAKE) --no-print-directory bin/seaweedfs/bin/weed; }
	PATH="$$PATH:$(CURDIR)/bin/seaweedfs/bin" $(GO_TEST) -tags e2e,seaweedfs -count 1 -timeout 20m -v -run '^TestSeaweedFS$$' ./e2e

bin/seaweedfs/bin/weed:
	micromamba create -y -q -p "$(CURDIR)/bin/seaweedfs" -c conda-forge seaweedfs=4.18

examples-test: build ## run the examples of docs/stream-and-batch.md and docs/testing-a-service.md; installs Java, Maven, PostgreSQL and Python's venv (Debian) if missing
	@command -v javac >/dev/null && command -v mvn >/dev/null || { apt-get update -q && apt-get install -y -q --no-install-recommends default-jdk-headless maven; }
	@python3 -c 'import ensurepip' 2>/dev/null || { apt-get update -q && apt-get install -y -q --no-install-recommends python3-venv; }
	@ls /usr/lib/postgresql/*/bin/initdb >/dev/null 2>&1 || { apt-get update -q && apt-get install -y -q --no-install-recommends postgresql; }
	@examples/stream-and-batch/check
	@examples/check-services
	@examples/go-services/check

docs: bin/go.work ## update the generated pages of docs/: checks.md, command-line.md, configuration.md, the key lists of compatibility.md, metrics.md and scenarios.md
	$(GO_TEST) ./cmd/odradek -count=1 -run '^TestGeneratedPages$$' -args -rewrite

clean: ## remove build results
	rm -rf bin
