package chaos

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// A field without a row would be ignored by every runner that does not implement it.
func TestEveryFieldOfAPlanHasARow(t *testing.T) {
	var fields []string
	var collect func(prefix string, of reflect.Type)
	collect = func(prefix string, of reflect.Type) {
		for field := range of.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			switch field.Type {
			case reflect.TypeFor[Cluster](), reflect.TypeFor[SideClients]():
				collect(prefix+name+".", field.Type)
			case reflect.TypeFor[[]Topic]():
				collect(prefix+name+".", field.Type.Elem())
			default:
				fields = append(fields, prefix+name)
			}
		}
	}
	collect("", reflect.TypeFor[Plan]())
	rows := partNames(func(Part) bool { return true })
	for _, name := range fields {
		if !slices.Contains(rows, name) {
			t.Errorf("the field %s has no row in parts.go", name)
		}
	}
	if len(rows) > len(fields) {
		t.Errorf("parts.go has %d rows for %d fields: remove the rows that name no field", len(rows), len(fields))
	}
}

func TestOfferRejectsDropsAndReplacesParts(t *testing.T) {
	plan := Plan{
		Cluster:   Cluster{Nodes: 3, Racks: 2, Topics: []Topic{{Name: "t0"}, {Name: "t1", FirstOffset: 7}}},
		Producers: []Producer{{}}, Mirrors: []Mirror{{}}, VoterChanges: []VoterChange{}, Schedule: Schedule{{}},
	}
	offer := Foreign{}.Offer()
	if err := offer.Check(plan); err == nil || !strings.Contains(err.Error(), ": cluster.topics.first_offset, mirrors;") {
		t.Errorf("Check returned %v, want an error that names only first_offset and mirrors", err)
	}
	fitted := offer.Fit(plan)
	if got, want := DroppedParts(plan, fitted), []string{"cluster.topics.first_offset", "cluster.racks", "schedule", "mirrors"}; !slices.Equal(got, want) {
		t.Errorf("Fit dropped %v, want %v", got, want)
	}
	if err := offer.Check(fitted); err != nil {
		t.Errorf("the fitted plan is rejected: %v", err)
	}
	if plan.Cluster.Topics[1].FirstOffset != 7 {
		t.Error("Fit changed the original plan")
	}
}
