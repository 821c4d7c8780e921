// Package vectors compares a broker with Apache Kafka, called the reference. It contains scripts of
// requests in every supported version, and compares a broker's responses field by field with those
// recorded from Kafka.
//
// A script is code, because later requests need values from earlier responses, such as topic IDs,
// producer IDs and fetch sessions. Each script's recording is a JSON file: a list of steps, each
// with the request and the response as trees of fields. Values that differ between clusters are
// replaced by symbols before they are written or compared (a topic ID becomes "id of <name>"), or
// are listed in exceptions.go with a reason. Everything else must be equal.
//
// The reference is Kafka 4.3, except for the recordings whose names end in "-4.4". Select those with
// the flag -only of TestRecord and TestRecordACLs.
//
// Random request sequences (sequence.go) cover what the scripts miss. `make differential` sends
// them to both Kafka and odradek, and stores the shortest sequence that gets different responses
// alongside the scripts' recordings.
//
// Simulations play the recordings in parts (parts.go), together with scripts that need no recording
// because they state their expected results: limits, timeouts and restarts (boundary.go).
//
// The package talks to brokers only through connections that the caller provides, and imports no
// broker code.
package vectors
