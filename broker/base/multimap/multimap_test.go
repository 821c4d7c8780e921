package multimap

import "testing"

func TestKeyIsDeletedWithItsLastValue(t *testing.T) {
	m := Map[string, int]{}
	m.Add("k", 1)
	m.Add("k", 1)
	m.Add("k", 2)
	m.Remove("k", 1)
	m.Remove("other", 2)
	if _, ok := m["k"][2]; !ok || len(m["k"]) != 1 || len(m) != 1 {
		t.Errorf("got %v, want only the value 2 under k", m)
	}
	if m.Remove("k", 2); len(m) != 0 {
		t.Errorf("got %v after removing the last value, want an empty map", m)
	}
}
