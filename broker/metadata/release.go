package metadata

import (
	"fmt"
	"slices"
)

// Release is the number of a release: 9 stands for 0.9.0. Builds during a release's development have
// its number.
type Release int16

// CurrentRelease is the release of this build. Raising it makes nodes reject the processes of one
// more release, because only consecutive releases run together.
const CurrentRelease Release = 9

const (
	// releaseFeature names the FeatureRange whose levels are the release of a registered process.
	releaseFeature = "node/release"
	// unmarkedRelease stands for 0.7.0 and all earlier releases, which registrations don't identify.
	unmarkedRelease Release = 7
)

// Range encodes the release as a feature range, for a registration.
func (r Release) Range() FeatureRange {
	return FeatureRange{Name: releaseFeature, Min: int16(r), Max: int16(r)}
}

// String returns the release's version, such as "0.9.0".
func (r Release) String() string {
	if r == unmarkedRelease {
		return "0.7.0 or earlier"
	}
	return fmt.Sprintf("0.%d.0", int16(r))
}

// Release returns the release of the process that made this registration. That process may have
// exited long ago, and the node may run another release by now.
func (b *Broker) Release() Release {
	if at := slices.IndexFunc(b.Features, func(f FeatureRange) bool { return f.Name == releaseFeature }); at >= 0 {
		return Release(b.Features[at].Max)
	}
	if b.Is(KnowsNeutralBase) {
		return 8 // the only release with that mark and without releaseFeature
	}
	return unmarkedRelease
}
