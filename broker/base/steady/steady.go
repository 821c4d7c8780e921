// Package steady fixes the random seed of rapid's property tests, so that a commit that passed once
// passes again. A package that uses rapid imports it in its tests. `make properties` runs them with
// a random seed.
package steady

import (
	"flag"
	"os"

	_ "pgregory.net/rapid" // defines the flag that init sets before flags are parsed
)

func init() {
	seed := os.Getenv("RAPID_SEED") // 0 selects a random seed for each run
	if seed == "" {
		seed = "1"
	}
	if err := flag.Set("rapid.seed", seed); err != nil {
		panic(err)
	}
}
