# Targets that test real processes, with clients, other servers and a browser.

SHOTS ?= /tmp/odradek-pages

# TestRollingUpgrade builds the previous release, and is left to upgrade-test.
e2e: build ## test real clusters, plain and secured, with kcat (installed if missing) and franz-go: RUN=pattern of tests
	@command -v kcat >/dev/null || { apt-get update -q && apt-get install -y -q kcat; }
	$(GO_TEST) -tags e2e -count 1 -v $(if $(RUN),-run '$(RUN)',-skip '^TestRollingUpgrade$$') ./e2e

day-two: build ## run an operator's tasks under load: add, remove and replace nodes, change the quorum, restart, upgrade and downgrade
	$(GO_TEST) -tags e2e -count 1 -v -run '^(TestDayTwo|TestRollingUpgrade)$$' ./e2e

upgrade-test: build ## open, extend and reopen the data of every release, upgrade a cluster from the previous release and back under load, and a stopped one from each other
	$(GO_TEST) -count 1 -run '^TestDataOfReleases' ./compat/released
	$(GO_TEST) -tags e2e -count 1 -v -run '^TestRollingUpgrade$$' ./e2e -all-releases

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

examples-test: build ## run the commands of examples/stream-and-batch/README.md and docs/testing-a-service.md; installs Java, Maven, PostgreSQL and Python's venv (Debian) if missing
	@command -v javac >/dev/null && command -v mvn >/dev/null || { apt-get update -q && apt-get install -y -q --no-install-recommends openjdk-25-jdk-headless maven; }
	@python3 -c 'import ensurepip' 2>/dev/null || { apt-get update -q && apt-get install -y -q --no-install-recommends python3-venv; }
	@ls /usr/lib/postgresql/*/bin/initdb >/dev/null 2>&1 || { apt-get update -q && apt-get install -y -q --no-install-recommends postgresql; }
	@examples/stream-and-batch/check
	@examples/check-services
	@examples/go-services/check

service-kinds-test: build ## check the checklist's verdicts for a correct and a faulty service of each kind; needs what examples-test installs: KINDS="api outbox" JOBS=4
	@JOBS=$(JOBS) examples/service-kinds/check $(KINDS)

report-test: build ## test HTML reports in a browser; installs chromium (Debian) if missing, and playwright-core
	@command -v chromium >/dev/null || apt-get install -y --no-install-recommends chromium
	@dir=$$(mktemp -d); trap 'rm -rf '$$dir EXIT; mkdir -p $(SHOTS); \
	  npm install --silent --no-audit --no-fund --prefix $$dir playwright-core@1.66.1; \
	  $(GO_TEST) ./reports -count=1 -run TestSamplePages -args -pages $$dir; \
	  bin/odradek sim --seed $(SEED) --report $$dir/seed-$(SEED).html | tail -1; \
	  NODE_PATH=$$dir/node_modules node reports/browser/check.cjs $(SHOTS) $$dir/*.html reports/published/*.html; \
	  echo "screenshots: $(SHOTS)"

# The tools are outside the source tree, so that Go's commands and rules don't see their files.
CONSOLE_TOOLS := $(CURDIR)/bin/console-tools/node_modules
CONSOLE_TEST := ODRADEK=$(CURDIR)/bin/odradek NODE_PATH=$(CONSOLE_TOOLS) node --test --test-reporter=spec --test-concurrency=1

$(CONSOLE_TOOLS): $(wildcard internal/console/browser/package*.json)
	@mkdir -p $(@D); cp $^ $(@D); npm ci --silent --no-audit --no-fund --prefix $(@D)

console-lint: $(CONSOLE_TOOLS) ## check the types and style of the console's JavaScript files that start with @ts-check: FIX=1 formats them
	@cd internal/console; $(CONSOLE_TOOLS)/.bin/tsc; \
	  $(CONSOLE_TOOLS)/.bin/biome check --error-on-warnings $(if $(FIX),--write) $$(grep -l '^// @ts-check' static/*.js browser/*.cjs)

console-quick: bin/odradek console-lint ## test each page of the console in Chromium, against three nodes
	@$(CONSOLE_TEST) internal/console/browser/quick.test.cjs

console-test: bin/odradek $(CONSOLE_TOOLS) ## run all tests of the console in Chromium, with screenshots in SHOTS=directory
	@mkdir -p $(SHOTS)
	@SHOTS=$(SHOTS) $(CONSOLE_TEST) internal/console/browser/*.test.cjs
	@NODE_PATH=$(CONSOLE_TOOLS) internal/console/browser/run bin/odradek $(SHOTS)
	@echo "screenshots: $(SHOTS)"

console-images: console-test ## update the console's screenshots in docs/images
	@cp $(SHOTS)/console-records.png docs/images/console.png; cp $(SHOTS)/console-preview.png docs/images/
