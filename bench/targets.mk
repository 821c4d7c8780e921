# Benchmark targets. PEER is defined in compat/targets.mk.

WORKLOAD ?= default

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

bench-peer: bin/odradek ## compare with Kafka, in alternating runs: PEER=directory of its scripts, ROWS="produce_1KB_rf1 …" ROUNDS=3 WARMUP=30 KEEP=directory PUBLISH=file.md
	@$(if $(ROWS),ROWS="$(ROWS)") $(if $(ROUNDS),ROUNDS=$(ROUNDS)) $(if $(KEEP),KEEP=$(KEEP)) $(if $(PUBLISH),PUBLISH=$(PUBLISH)) bench/turns ours=bin/odradek peer=$(PEER)/kafka-cluster

bin/traffic: FORCE bin/go.work
	@$(GO) build -o $@ ./bench/traffic

# $(call TRAFFIC,VARIABLES) runs bench/traffic. Each variable sets the flag of the same name in lower case.
TRAFFIC = bin/traffic $(foreach v,PROGRAM PEER PORT KEEP PUBLISH AGAIN $(1),$(if $($(v)),-$(shell tr A-Z a-z <<<$(v)) "$($(v))")) \
  -command '$(strip make $@ $(foreach v,$(1),$(if $($(v)),$(v)="$($(v))")))'

bench-traffic: bin/traffic $(if $(PROGRAM),,bin/odradek) ## compare everyday traffic and failover with Kafka: ROWS="keyed tls …" SIDES=odradek AGAIN=odradek BASELINE=binary SCALE=0.2 ROUNDS=3 WARMUP=180 TRIES=3 KEEP=directory PUBLISH=file.md
	@$(call TRAFFIC,ROWS SIDES SCALE ROUNDS WARMUP TRIES) -baseline "$(BASELINE)" compare

bench-soak: bin/traffic $(if $(PROGRAM),,bin/odradek) ## check that memory, goroutines, descriptors and latency stay level under mixed load: FOR=1h PUBLISH=file.md
	@$(call TRAFFIC,FOR) soak

bench-volume: bin/traffic $(if $(PROGRAM),,bin/odradek) ## as root, compare restarts and elections with Kafka, with up to 20 GB on slow volumes: SIDES=odradek AGAIN=odradek BASELINE=binary SCALE=0.1 KEEP=directory PUBLISH=file.md
	@$(call TRAFFIC,SIDES SCALE) -baseline "$(BASELINE)" volume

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
