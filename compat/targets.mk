# Targets that compare odradek with Apache Kafka, and run the clients and tests of other projects.

# The scripts that install and start Apache Kafka.
PEER ?= compat/kafka

compat: build ## run other projects' clients and tools on odradek and on Kafka: PEER=directory of Kafka's scripts, ONLY=row,… OUT=directory PUBLISH=file.md SECURE=1 for TLS and SASL MECHANISM=SCRAM-SHA-512
	@$(foreach v,PEER ONLY SIDES OUT WITHIN PUBLISH SECURE MECHANISM,$(if $($(v)),$(v)="$($(v))")) compat/run java

compat-nojava: build ## run kcat, Python, JavaScript and Go clients on odradek: ONLY=client,… SECURE=1 for TLS and SCRAM
	@$(foreach v,ONLY OUT SECURE,$(if $($(v)),$(v)="$($(v))")) compat/run nojava

compat-mirror: build ## move topics, settings, ACLs and schemas from Kafka to odradek and back, and compare them: PEER=directory of Kafka's scripts RECORDS=200000
	@$(foreach v,PEER RECORDS,$(if $($(v)),$(v)="$($(v))")) compat/mirror

migration-test: bin/odradek ## follow docs/coming-from-kafka.md from a secured Kafka with ZooKeeper to odradek and back: KAFKA=3.9.1 PORT=19800
	@$(foreach v,KAFKA PORT,$(if $($(v)),$(v)="$($(v))")) compat/coming-from-kafka

keycloak-test: bin/odradek ## follow docs/keycloak.md with a real Keycloak, and change its groups and keys: KEYCLOAK=26.7.3 PORT=19840
	@$(foreach v,KEYCLOAK PORT,$(if $($(v)),$(v)="$($(v))")) compat/keycloak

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

kafka-tests-ci: bin/odradek ## run the selection of these tests in compat/kafka-tests/ci.txt
	@compat/kafka-tests/run . $$(grep '^[A-Za-z]' compat/kafka-tests/ci.txt)

kafka-bugs: bin/odradek ## find published bugs on Apache Kafka, and run the same plans on odradek: RUNS=3 ONLY="late-end …"
	@RUNS=$(RUNS) compat/kafka/known-bugs bin/odradek bin/kafka-bugs $(ONLY)
