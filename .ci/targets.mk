# The targets of CI and releases, and the tests that make test leaves out.

# $(call TESTS_WITH,PATTERN) lists the packages whose tests contain PATTERN.
TESTS_WITH = $$(grep -rl --include='*_test.go' --exclude-dir=bin --exclude-dir=testdata '$(1)' . | sed 's|/[^/]*$$||' | sort -u)
FUZZTIME ?= 10s

# The targets after --waiting mostly wait for timers and other programs, so they run alongside the rest.
CI_TARGETS := lint race-core
CI_WAITING := --waiting test-manual compat-nojava e2e console-quick
RELEASE_TARGETS := race test-long kafka-tests-ci counts regression-pairs upgrade-test migration-test tiering-test examples-test metrics-test console-test keycloak-test package-test container-test arm64-test vulncheck

test-ci: build ## run what CI runs after make test, and list the results; installs the Debian packages that it needs
	@.ci/targets $(CI_TARGETS) $(CI_WAITING)

test-release: build ## run the tests of what rarely changes, and list the results; installs the packages that they need
	@.ci/targets $(RELEASE_TARGETS)

test-all: build ## run the targets of make test-ci and make test-release
	@.ci/targets $(filter-out race-core test-manual,$(CI_TARGETS) $(RELEASE_TARGETS) $(CI_WAITING))

# $(call LONG_TESTS,DIRECTORIES) runs the tests there that make test skips or shortens.
LONG_TESTS = packages=$(1); $(GO_TEST) -run "$$(.ci/long-tests $$packages)" $$packages

test-long: build ## run the tests that make test skips or shortens, such as the regression plans
	$(call LONG_TESTS,$(call TESTS_WITH,testing.Short))

test-manual: build ## run the part of test-long that follows the manual: the tour, the recipes, the runbook and the tutorials
	$(call LONG_TESTS,"./cmd/odradek ./broker/brokertest ./sim/simtest")

# A build with the race detector shares nothing with the others, so CI compiles only the broker for it.
race-core: bin/go.work ## run the tests of a node, and of its concurrent layers, under the race detector
	$(GO_TEST_SHORT) -race ./broker ./broker/controller ./broker/replica ./broker/server ./broker/coord ./broker/share

# The tests of cmd and chaos mostly wait, so they must not be the last to start. Package chaos itself
# starts no goroutine, and takes minutes under the race detector.
race: bin/go.work ## run native tests under the race detector
	$(GO_TEST_SHORT) -timeout 30m -race ./broker/... ./cmd/... $$(go list ./chaos/... | grep /chaos/) ./internal/mirror/... ./internal/registry/... ./linearizability/...

stress: build ## repeat the short tests of changed packages under CPU load, with GOMAXPROCS 1, 2 and 8: PACKAGES=./... RUN=pattern RUNS=100 LOAD=busy loops
	@packages="$(or $(PACKAGES),$$(.ci/changed-packages))"; [ -n "$$packages" ] || { echo "no package has changed; name some with PACKAGES=" >&2; exit 2; }; \
	  .ci/stress $(GO_TEST_SHORT) $(if $(RUN),-run '$(value RUN)') $$packages

properties: bin/go.work ## run property tests with new random seeds (make test always uses the same): CHECKS=1000
	RAPID_SEED=0 $(GO_TEST) -count=1 $$(go list -f '{{$$p := .ImportPath}}{{range .TestImports}}{{if eq . "odradek/broker/base/steady"}}{{$$p}}{{end}}{{end}}{{range .XTestImports}}{{if eq . "odradek/broker/base/steady"}}{{$$p}}{{end}}{{end}}' ./...) -rapid.checks=$(or $(CHECKS),1000)

fuzz-corpora: bin/go.work ## run every fuzz target on its seed corpus
	$(GO_TEST) -run '^Fuzz' $(call TESTS_WITH,^func Fuzz)

fuzz: ## run every fuzz target: FUZZTIME=10s each
	@for pkg in $(call TESTS_WITH,^func Fuzz); do \
	  for target in $$(go test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
	    echo "fuzz $$pkg $$target"; go test -run '^$$' -fuzz "^$$target$$" -fuzztime $(FUZZTIME) $$pkg; \
	  done; \
	done

# Runs without the workspace, because the patched copy of wazero has no version to look up.
vulncheck: ## look up known vulnerabilities of Go and the dependencies; DB=URL of a copy of the database
	@found=$$(GOWORK=off go tool govulncheck $(if $(DB),-db $(DB)) ./... 2>&1) && status=0 || status=$$?; echo "$$found"; \
	  grep -q '^govulncheck: fetching vulnerabilities: ' <<<"$$found" || exit $$status; \
	  echo "vulncheck: nothing was checked, because the database can't be reached"
