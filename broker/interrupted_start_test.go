package broker

import (
	"io/fs"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"odradek/broker/base/testutil"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// loneNodeWithUnsyncedRecords returns a killed node whose topic t has the values 0 to 4, in one
// segment that was never synced.
func loneNodeWithUnsyncedRecords(s *site) *machine {
	s.settings["min.insync.replicas"] = "1"
	m := s.add(1, "broker,controller")
	s.up(m)
	s.create("t", 1)
	s.write("t", 0, 5)
	s.kill(m)
	return m
}

// losePowerWithHole reboots a stopped machine, whose disk has lost only the end of t's second batch.
func losePowerWithHole(m *machine) {
	const segment = "data/t-0/00000000000000000000.log"
	content, err := env.ReadFile(m.disk, segment, 1<<20)
	testutil.Must(m.site.t, err)
	size := record.Batch(content).Size()
	clear(content[2*size-8 : 2*size])
	disk := m.backUp()
	testutil.Must(m.site.t, env.WriteFileAtomic(disk, segment, content))
	m.disk = disk.PowerLoss(memenv.Loss{})
}

// wantHoleTruncated starts a node after losePowerWithHole. Consumers must reach its new records.
func wantHoleTruncated(m *machine) {
	m.site.up(m)
	m.site.write("t", 1, 2)
	m.site.wantValues("t", 0, 2)
	m.close()
}

func TestPowerLossIsRememberedIfTheStartIsKilledAtAnyStep(t *testing.T) {
	onSite(t, nil, func(s *site) {
		m := loneNodeWithUnsyncedRecords(s)
		losePowerWithHole(m)
		var mu sync.Mutex
		var killed []*memenv.Disk
		disk := m.disk
		disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpRename || op.Kind == memenv.OpTruncate || op.Kind == memenv.OpSync {
				mu.Lock()
				defer mu.Unlock()
				killed = append(killed, disk.AfterKill())
			}
			return nil
		})
		s.up(m)
		synctest.Wait()
		disk.SetHook(nil)
		m.close()
		for _, m.disk = range slices.Clone(killed) {
			wantHoleTruncated(m)
		}
	})
}

// The first start is ready, but can't open the log.
func TestPowerLossIsRememberedUntilTheLogWasOpened(t *testing.T) {
	for name, stop := range map[string]func(*site, ...*machine){"killed": (*site).kill, "stopped": (*site).down} {
		t.Run(name, func(t *testing.T) {
			onSite(t, nil, func(s *site) {
				m := loneNodeWithUnsyncedRecords(s)
				losePowerWithHole(m)
				upWithoutLog(m)
				stop(s, m)
				m.disk.SetHook(nil)
				wantHoleTruncated(m)
			})
		})
	}
}

// upWithoutLog starts a node that is not permitted to read the log of t.
func upWithoutLog(m *machine) {
	m.disk.SetHook(func(op memenv.Op) error {
		if strings.HasPrefix(op.Name, "data/t-0/") {
			return fs.ErrPermission
		}
		return nil
	})
	m.site.up(m)
}

func TestPowerLossIsForgottenOnceTheLogsAreRecovered(t *testing.T) {
	onSite(t, nil, func(s *site) {
		m := loneNodeWithUnsyncedRecords(s)
		losePowerWithHole(m)
		s.up(m)
		s.kill(m)
		m.start()
		if c := m.broker.Controller(); !c.Intact() || c.Torn(m.broker.dirs[0]) {
			t.Errorf("intact = %t, torn = %t; want intact logs without holes", c.Intact(), c.Torn(m.broker.dirs[0]))
		}
	})
}

// A stop does not sync the logs that the process has not opened.
func TestStopWithUnopenedLogsDoesNotHideALaterPowerLoss(t *testing.T) {
	for name, c := range map[string]struct {
		cleanBefore bool
		start       func(*machine)
		wantIntact  bool
	}{
		"stopped while starting":          {start: startWithoutQuorum},
		"log not opened":                  {start: upWithoutLog},
		"log opened":                      {start: func(m *machine) { m.site.up(m) }, wantIntact: true},
		"stopped while starting, no kill": {cleanBefore: true, start: startWithoutQuorum, wantIntact: true},
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, []int{2}, func(s *site) {
				s.settings["min.insync.replicas"] = "1"
				controller, m := s.add(2, "controller"), s.add(1, "broker")
				s.up(controller, m)
				s.create("t", 1)
				s.write("t", 0, 5)
				if c.cleanBefore {
					s.down(m)
				} else {
					s.kill(m)
				}
				c.start(m)
				m.close()
				m.disk = m.disk.PowerLoss(memenv.Loss{})
				m.start()
				if intact := m.broker.Controller().Intact(); intact != c.wantIntact {
					t.Errorf("the node claims intact logs: %t, want %t", intact, c.wantIntact)
				}
			})
		})
	}
}

// startWithoutQuorum starts a broker that gets no metadata, and so opens no logs.
func startWithoutQuorum(m *machine) {
	m.site.machines[0].close()
	m.start()
}
