# Benchmark targets. The runner reads their variables from the environment, where make puts them.
# `go doc ./bench/internal/runner` lists those that all of its targets have.

WORKLOAD ?= default

bench: build ## measure one broker: WORKLOAD=name or file, REPORT=file.html JSON=file HGRM=name
	@dir=$$(mktemp -d); trap 'bin/odradek cluster down --dir '$$dir'; rm -rf '$$dir EXIT; \
	  bin/odradek cluster up --nodes 1 --dir $$dir --port 24092 >$$dir/up; \
	  bin/odradek bench --bootstrap-server 127.0.0.1:24092 --workload $(WORKLOAD) --pid $$(sed -n 's/.* pid=//p' $$dir/up) $(if $(REPORT),--report $(REPORT)) $(if $(JSON),--json $(JSON)) $(if $(HGRM),--hgrm $(HGRM))

bin/benchmarks: FORCE bin/go.work
	@$(GO) build -o $@ ./bench/internal/runner

RUNNER = bin/benchmarks $(if $(PROGRAM),,bin/odradek)

bench-compare: $(RUNNER) ## compare with another commit, in alternating runs: REF=commit ROWS="produce_1KB_rf1 …" ROUNDS=5 PUBLISH=file.md
	@[ -n "$(REF)" ] || { echo "REF= is required: the commit to compare with" >&2; exit 2; }
	@dir=$$(mktemp -d); trap 'git worktree remove --force '$$dir/tree'; rm -rf '$$dir EXIT; \
	  git worktree add -q --detach $$dir/tree $(REF); (cd $$dir/tree && go build -o $$dir/odradek ./cmd/odradek); \
	  BASELINE=$$dir/odradek bin/benchmarks $@

counts: bin/go.work ## check that operations cost the same at two cluster sizes, counting executed code too: RUN=pattern of tests
	$(GO_TEST) -count=1 -v -covermode=atomic -coverpkg=odradek/broker/... -run '$(or $(RUN),^TestGrowth)' ./bench/counts -exhaustive | sed 's/coverage: .*//'

growth: ## measure how costs grow with the cluster's size, compared with Kafka: ROWS="cluster acls …" SIDES=odradek SIZES="1000 10000" WARMUP=5 TIMEOUT=15m SHRINK=10 KEEP=directory PUBLISH=file.md; for the records rows PARTITIONS="1 10 …" CLIENTS= GIB= RECORDS= ROUNDS=3
bench-peer: ## compare with Kafka, in alternating runs: PEER=directory of its scripts, ROWS="produce_1KB_rf1 …" ROUNDS=3 WARMUP=30 KEEP=directory PUBLISH=file.md
bench-traffic: ## compare everyday traffic and failover with Kafka: ROWS="keyed tls …" SIDES=odradek AGAIN=odradek BASELINE=binary CLUSTERS=side=host:port SCALE=0.2 ROUNDS=3 WARMUP=180 TRIES=3 KEEP=directory PUBLISH=file.md
bench-soak: ## check that memory, goroutines, descriptors and latency stay level under mixed load: FOR=1h PUBLISH=file.md
bench-volume: ## as root, compare restarts and elections with Kafka, with up to 20 GB on slow volumes: SIDES=odradek AGAIN=odradek BASELINE=binary SCALE=0.1 KEEP=directory PUBLISH=file.md
bench-chaos: ## compare latency and interruptions under faults with Kafka: PEER=directory, ROWS="chaos_leader-kill_rf3 …" ROUNDS=3 PUBLISH=file.md
bench-groups: ## compare rebalances, coordinator failover and commits with Kafka: PEER=directory, ROWS="consumer_rf1 …" ROUNDS=3 PUBLISH=file.md
bench-mirror: ## compare odradek mirror with Kafka's MirrorMaker 2, in alternating runs: PEER=directory, SIZES="1000 100" BYTES=1000000000 ROUNDS=3 PUBLISH=file.md
bench-tiering: ## measure tiered storage: producing, cold reads compared with Kafka, and replacing a node: PEER=directory, ROWS="produce read replace" PRODUCE_GIB=2 READ_GIB=2 GIB=10 SEGMENT_MIB=128 ROUNDS=3 PUBLISH=file.md
lasting-faults: ## as root, measure the gaps under faults that last, on odradek and Apache Kafka: BROKERS="odradek 4.4.0" ONLY="hung-disk …" JOBS=1 RUNS=1 PUBLISH=file.md

growth bench-peer bench-traffic bench-soak bench-volume bench-chaos bench-groups bench-mirror bench-tiering lasting-faults: $(RUNNER)
	@bin/benchmarks $@

# Each published report is named after its target. Publishing changes the checkout and so the build's
# version, so all reports measure one copy of the build, also after an interruption.
bench-publish: bin/odradek ## as root on an idle machine, measure and publish the reports again: REPORTS="bench-traffic …" and their variables
	@dir=bin/publish-$$(git rev-parse --short HEAD); mkdir -p $$dir; [ -e $$dir/odradek ] || cp bin/odradek $$dir; \
	  for report in $(or $(REPORTS),$(basename $(notdir $(wildcard reports/published/*.json)))); do \
	    RUNS=$(or $(RUNS),$(ROUNDS),3) make --no-print-directory $$report PROGRAM=$$dir/odradek KEEP=$$dir PUBLISH=reports/published/$$report.md || failed=1; \
	  done; exit $${failed:-0}

bench-faults: build ## measure three brokers under faults: FAULTS=leader-kill, rolling-restart, reassignment, slow-disk, rebalance or file, REPORT=file.html
	@dir=$$(mktemp -d); trap 'bin/odradek cluster down --dir '$$dir'; rm -rf '$$dir EXIT; \
	  bin/odradek cluster up --slow-disks --nodes 3 --dir $$dir --port 24092 >$$dir/up; \
	  bin/odradek bench --bootstrap-server $$(sed -n 's/^ready bootstrap=//p' $$dir/up) --faults $(or $(FAULTS),leader-kill) --control "bin/odradek cluster node --dir $$dir" $(if $(REPORT),--report $(REPORT)) $(if $(JSON),--json $(JSON))
