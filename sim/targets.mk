# Targets that replay, test and measure simulations.

# The guest with coverage counters in the broker's code, for odradek sim --coverage.
bin/odradek-coverage.wasm: FORCE bin/go.work
	@$(GUEST_BUILD) -tags coverage -cover -covermode=set -coverpkg=odradek/cmd/guest,odradek/broker/...,github.com/hashicorp/raft -v -o $@ ./cmd/guest 2> >($(PROGRESS) >&2)

regressions: bin/go.work ## replay the plans of bugs that simulations have found (sim/regressions)
	$(GO_TEST) -count=1 -v -run '^TestRegressions$$' ./sim

regression-pairs: bin/go.work ## verify that each stored plan fails with the mutant that restores its bug: ONLY=name,…
	$(GO_TEST) -count=1 -v -run 'ExposeTheirMutants$$' ./sim/mutants -pairs $(or $(ONLY),all)

safeguards: bin/go.work ## compare availability with demotion on and off: SEED=1, or NEW=5 for that many seeds from a random start
	$(GO_TEST) -count=1 -v -run '^TestSafeguardsCostNoAvailability$$' ./sim -safeguards-seed $(if $(NEW),0,$(SEED)) -safeguards-rounds $(or $(NEW),1)

mutants: build ## inject known bugs into the broker and report which seeds find them: ONLY=name,… SEEDS=1..300 PUBLISH=file.md RESULTS=file; or random bugs: SAMPLE=60 SEED=1 CLASSES=file
	@bin/odradek mutants $(if $(SAMPLE),--random $(SAMPLE) --seed $(SEED)) $(if $(CLASSES),--classes $(CLASSES)) $(if $(ONLY),--only $(ONLY)) $(if $(filter command line environment,$(origin SEEDS)),--seeds $(SEEDS)) $(if $(PUBLISH),--publish $(PUBLISH)) $(if $(RESULTS),--results $(RESULTS))

mutants-why: bin/go.work ## measure whether sim --why names the cause of ten known bugs: PUBLISH=file.md RESULTS=file
	@$(GO) run ./sim/why/proof $(if $(PUBLISH),-publish $(PUBLISH)) $(if $(RESULTS),-results $(RESULTS))

speed: build ## measure the simulator: simulated seconds per second, and seeds per hour: SEEDS=1..20
	@for plans in --standard ""; do bin/odradek sim $$plans --seeds $(if $(filter command line environment,$(origin SEEDS)),$(SEEDS),1..20) --rerun 0 | tail -n 1 | sed "s/^/$${plans:-drawn} /"; done

# The property test runs with bounds checks, because the emulator needs memory for all address space
# that was ever reserved.
arm64-test: build ## check simulations on arm64, emulated by qemu-aarch64: the machine code, and that SEED=1 has the same hash as here
	GOARCH=arm64 $(GO) test -c -o bin/arm64/host.test ./sim/host
	ulimit -v 8000000; qemu-aarch64 bin/arm64/host.test -test.run '^TestMachineCodeAsInterpreter$$'
	GOARCH=arm64 $(GO) build -o bin/arm64/odradek ./cmd/odradek
	@hash() { "$$@" sim --seed $(SEED) --guest bin/odradek.wasm | grep -o 'verdict=pass hash=[0-9a-f]*'; }; \
	  here=$$(hash bin/odradek); there=$$(hash qemu-aarch64 bin/arm64/odradek); echo "here: $$here; on arm64: $$there"; [ "$$here" = "$$there" ]
