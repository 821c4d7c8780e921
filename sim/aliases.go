package sim

import (
	"odradek/chaos/result"
	"odradek/sim/campaign"
	"odradek/sim/internal/parts/app"
)

// These aliases keep programs working that use the names from this package.
type (
	Violation     = result.Violation
	Result        = result.Result
	Assertion     = result.Assertion
	Served        = result.Served
	Probe         = result.Probe
	Tally         = campaign.Tally
	Difference    = campaign.Difference
	Record        = campaign.Record
	ResultsHeader = campaign.ResultsHeader
	Shard         = campaign.Shard
)

// External holds the parts of a services file that plans do not store: an embedded Config, a
// NewRegistry and a Serde.
type External = app.External

// A RegistryFactory returns the schema registry of a run, which must be deterministic and must not
// block.
type RegistryFactory = app.RegistryFactory

// Aliases of constants in packages result and campaign.
const (
	RequiredSeeds  = result.RequiredSeeds
	ResultsVersion = campaign.ResultsVersion
)

// Aliases of variables and functions in packages result and campaign.
var (
	Probes       = result.Probes
	ErrResults   = campaign.ErrResults
	RecordOf     = campaign.RecordOf
	AppendResult = campaign.AppendResult
	ReadResults  = campaign.ReadResults
	Merge        = campaign.Merge
	ParseShard   = campaign.ParseShard
)
