package durability

// A remedy changes one setting, and returns it as KEY=VALUE. It returns "" if it has nothing to change.
type remedy func(*Settings) string

// safeReplicas is the replication factor that keeps two copies of a record while a broker is down.
const safeReplicas = 3

func acksAll(s *Settings) string { return change(&s.Producer.Acks, "all", "acks=all") }

func flushEach(s *Settings) string {
	if s.SyncsSingleReplica {
		return ""
	}
	return change(&s.FlushMessages, 1, "flush.messages=1")
}

func electCleanly(s *Settings) string {
	return change(&s.UncleanElection, false, "unclean.leader.election.enable=false")
}

func requireTwo(s *Settings) string {
	return change(&s.MinInsyncReplicas, max(s.MinInsyncReplicas, 2), "min.insync.replicas=2")
}

// replicate returns the remedy for a topic with fewer than least replicas.
func replicate(least int) remedy {
	return func(s *Settings) string {
		if s.ReplicationFactor >= least {
			return ""
		}
		s.SyncsSingleReplica = false
		return change(&s.ReplicationFactor, safeReplicas, "replication.factor=3")
	}
}

func change[T comparable](setting *T, value T, text string) string {
	if *setting == value {
		return ""
	}
	*setting = value
	return text
}

// advise returns the settings with which a topic should survive the incident, and those that differ.
func (in Incident) advise(s Settings) (advised Settings, changes []string) {
	for _, apply := range in.remedies {
		if text := apply(&s); text != "" {
			changes = append(changes, text)
		}
	}
	return s, changes
}
