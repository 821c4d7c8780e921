module odradek

go 1.27.0

// Dependencies of the guest, and therefore of every broker.
//
// Additional dependencies of the harness, the commands and the tests.
require (
	github.com/HdrHistogram/hdrhistogram-go v1.4.0 // latency histograms of the benchmarks
	github.com/MicahParks/jwkset v1.0.0 // parses single keys of identity providers
	github.com/anishathalye/porcupine v1.3.1 // linearizability of a partition's log
	github.com/bluekeyes/go-gitdiff v0.9.0 // applies the patches in sim/engine at build time
	github.com/bufbuild/protocompile v0.14.1 // parses Protobuf schemas
	github.com/cockroachdb/datadriven v1.0.3 // transcripts of the state machines
	github.com/compose-spec/compose-go/v2 v2.18.0 // reads Compose files
	github.com/coreos/go-oidc/v3 v3.22.0 // OpenID Connect login for the console
	github.com/dlclark/regexp2/v2 v2.21.0 // the ECMAScript patterns of JSON Schemas
	github.com/dustin/go-humanize v1.1.0 // human-readable numbers and sizes
	github.com/golang-jwt/jwt/v5 v5.5.0 // OAUTHBEARER tokens
	github.com/hashicorp/go-hclog v1.6.3 // raft's logger interface, adapted to slog
	// Held at v1.7.3: v1.8.0 is not approved for the project's builds. broker/controller relies on
	// internals of this version, so check the comments there that name it before an upgrade.
	github.com/hashicorp/raft v1.7.3 // the metadata quorum
	github.com/johannesboyne/gofakes3 v1.4.0 // an S3 server, for tests
	github.com/klauspost/compress v1.21.1 // gzip, snappy and zstd
	github.com/minio/minio-go/v7 v7.4.1 // the S3 client of tiered storage
	github.com/pavlo-v-chernykh/keystore-go/v4 v4.6.1 // JKS key stores
	github.com/pierrec/lz4/v4 v4.2.1 // lz4
	github.com/prometheus/client_golang v1.25.0 // metrics for Prometheus
	github.com/santhosh-tekuri/jsonschema/v6 v6.0.3 // validates records against JSON Schemas
	github.com/sirupsen/logrus v1.10.3 // compose-go's logger, which is turned off
	github.com/spf13/cobra v1.10.2 // the command line
	github.com/spf13/pflag v1.1.0
	github.com/tetratelabs/wazero v1.12.0 // runs the guests
	github.com/tidwall/btree v1.8.2 // persistent trees of the metadata image and the schema registry
	github.com/twmb/avro v1.12.1 // decodes Avro records in the console; reference for schema tests
	github.com/twmb/franz-go v1.22.6 // the Kafka client of simulations and commands
	github.com/twmb/franz-go/pkg/kadm v1.20.2 // topics and offsets for those clients
	github.com/twmb/franz-go/pkg/kmsg v1.15.3 // encodes and decodes Kafka's messages
	github.com/twmb/franz-go/pkg/sr v1.10.1 // a client of the schema registry, for tests
	github.com/youmark/pkcs8 v0.0.0-20240726163527-a2c0da244d78 // encrypted PEM private keys
	go.yaml.in/yaml/v3 v3.0.6 // the services file, and the file of odradek apply
	golang.org/x/net v0.65.0 // DNS messages, for the name-server fault
	golang.org/x/oauth2 v0.38.0 // obtains and refreshes OAuth tokens
	golang.org/x/sync v0.25.0
	golang.org/x/sys v0.51.0 // sendfile and file locks
	golang.org/x/term v0.49.0 // password prompts
	golang.org/x/text v0.45.0 // Unicode normalization in the console's search; letter case of principals
	golang.org/x/tools v0.54.0 // package loading, for the tests in internal/rules
	google.golang.org/genproto v0.0.0-20261221170044-6871568f69e5 // the google/type files that Protobuf schemas import
	google.golang.org/protobuf v1.36.12 // Protobuf descriptors
	gopkg.in/ini.v1 v1.68.0 // AWS profiles
	pgregory.net/rapid v1.3.0 // property tests
	software.sslmate.com/src/go-pkcs12 v0.8.0 // PKCS12 key stores
)

require (
	github.com/BurntSushi/toml v1.6.0 // indirect
	github.com/armon/go-metrics v0.4.1 // indirect
	github.com/beorn7/perks v1.0.1 // indirect
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	github.com/distribution/reference v0.7.0 // indirect
	github.com/docker/go-connections v0.8.2 // indirect
	github.com/fatih/color v1.19.0 // indirect
	github.com/go-jose/go-jose/v4 v4.1.9 // indirect
	github.com/go-viper/mapstructure/v2 v2.6.0 // indirect
	github.com/google/uuid v1.6.0 // indirect
	github.com/hashicorp/go-immutable-radix v1.3.1 // indirect
	github.com/hashicorp/go-metrics v0.5.4 // indirect
	github.com/hashicorp/go-msgpack/v2 v2.1.5 // indirect
	github.com/hashicorp/golang-lru v1.0.2 // indirect
	github.com/inconshreveable/mousetrap v1.1.0 // indirect
	github.com/klauspost/cpuid/v2 v2.4.2 // indirect
	github.com/klauspost/crc32 v1.3.0 // indirect
	github.com/mattn/go-colorable v0.1.17 // indirect
	github.com/mattn/go-isatty v0.0.24 // indirect
	github.com/mattn/go-shellwords v1.0.19 // indirect
	github.com/minio/crc64nvme v1.1.1 // indirect
	github.com/minio/md5-simd v1.1.2 // indirect
	github.com/munnerz/goautoneg v0.0.0-20191010083416-a7dc8b61c822 // indirect
	github.com/opencontainers/go-digest v1.0.0 // indirect
	github.com/pandatix/go-abnf v0.5.5 // indirect
	github.com/philhofer/fwd v1.2.1 // indirect
	github.com/pmezard/go-difflib v1.0.0 // indirect
	github.com/prometheus/client_model v0.6.3 // indirect
	github.com/prometheus/common v0.75.0 // indirect
	github.com/prometheus/procfs v0.23.0 // indirect
	github.com/rs/xid v1.6.0 // indirect
	github.com/ryszard/goskiplist v0.0.0-20150312221310-2dfbae5fcf46 // indirect
	github.com/tinylib/msgp v1.6.5 // indirect
	github.com/xhit/go-str2duration/v2 v2.2.0 // indirect
	github.com/zeebo/xxh3 v1.2.1 // indirect
	go.shabbyrobe.org/gocovmerge v0.0.0-20230507111327-fa4f82cfbf4d // indirect
	go.yaml.in/yaml/v4 v4.0.0 // indirect
	golang.org/x/crypto v0.62.0 // indirect
	golang.org/x/exp/typeparams v0.0.0-20261113113407-e3970619a1a4 // indirect
	golang.org/x/mod v0.44.0 // indirect
	golang.org/x/telemetry v0.0.0-20261209163622-71384a4e5764 // indirect
	golang.org/x/vuln v1.11.0 // indirect
	honnef.co/go/tools v0.8.2 // indirect
)

tool (
	golang.org/x/vuln/cmd/govulncheck
	honnef.co/go/tools/cmd/staticcheck
)
