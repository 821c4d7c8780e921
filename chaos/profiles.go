package chaos

import (
	"fmt"
	"slices"
)

// A Profile makes a client use the API versions, pipelining and retries of a widely used library.
// The empty profile is franz-go with the newest versions.
//
//	profile     API versions        transaction version  fetch sessions  in flight        retries
//	java-4      Kafka 4.3           2                    yes             5                unlimited
//	java-3      Kafka 3.9           1                    yes             5                unlimited
//	librdkafka  as librdkafka 2.15  1                    no              5                unlimited
//	sarama      Kafka 2.8           1                    no              5; idempotent 1  3
//
// The last two columns apply only to producers without transactions. Unlike franz-go, an idempotent
// producer with a profile also pipelines its first requests to a leader. A profile does not imitate
// the library's timeouts, or its recovery from fatal errors.
//
// In transaction version 1, a request does not identify its transaction, so a delayed one can take
// effect in the producer's next transaction, and commit only a part of it (KAFKA-17754). The checks
// allow that only with version 1, after an EndTxn or TxnOffsetCommit got no response.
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
