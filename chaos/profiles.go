package chaos

import (
	"fmt"
	"slices"
)

// A Profile makes a client use the API versions, pipelining and retries of a widely used library.
// The empty profile is franz-go with the newest versions. docs/workloads.md has the details.
type Profile string

// The profiles.
const (
	Java3Profile      Profile = "java-3"
	Java4Profile      Profile = "java-4"
	LibrdkafkaProfile Profile = Librdkafka
	SaramaProfile     Profile = Sarama
)

// profilesFor returns the profiles that support a group protocol. All support the empty one.
func profilesFor(protocol string) []Profile {
	switch protocol {
	case ConsumerProtocol:
		return []Profile{Java4Profile, LibrdkafkaProfile}
	case StreamsProtocol:
		return []Profile{Java4Profile}
	}
	return []Profile{Java3Profile, Java4Profile, LibrdkafkaProfile, SaramaProfile}
}

func (p Profile) check(protocol string) error {
	if allowed := profilesFor(protocol); p != "" && !slices.Contains(allowed, p) {
		return fmt.Errorf("profile must be empty or one of %q, got %q", allowed, p)
	}
	return nil
}

// idempotentInFlightMax is the number of batches per producer that a broker can deduplicate.
const idempotentInFlightMax = 5
