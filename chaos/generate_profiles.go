package chaos

import "cmp"

// generateProfiles gives each client a profile, in half of the plans. In half of all plans,
// transactors also have delayed requests.
func generateProfiles(p *Plan) {
	r := Stream(p.Seed, "profiles")
	if r.IntN(2) == 0 {
		for i := range p.Side.Transactors {
			p.Side.Transactors[i].LateEnds = 0.2
		}
	}
	if r.IntN(2) == 0 {
		return
	}
	choose := func(protocol string) Profile {
		allowed := profilesFor(protocol)
		return allowed[r.IntN(len(allowed))]
	}
	for i := range p.Producers {
		p.Producers[i].useProfile(choose(""))
	}
	for i := range p.Consumers {
		p.Consumers[i].Profile = choose("")
	}
	for i := range p.Copiers {
		p.Copiers[i].Profile = choose(p.Copiers[i].Protocol)
	}
	for i := range p.Groups {
		p.Groups[i].Profile = choose(p.Groups[i].Protocol)
	}
	for i := range p.Side.Transactors {
		p.Side.Transactors[i].Profile = choose("")
	}
}

// useProfile sets a producer's profile and that library's number of requests in flight. A producer
// that already imitates the batches of a library gets the matching profile instead, if there is one.
func (p *Producer) useProfile(profile Profile) {
	if p.Library == KafkaPython {
		return
	}
	p.Profile, p.MaxInFlight = cmp.Or(Profile(p.Library), profile), idempotentInFlightMax
	if p.Profile == SaramaProfile && p.Idempotent {
		p.MaxInFlight = 1
	}
}
