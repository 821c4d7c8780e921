package capacity

import "testing"

func TestWarmupSettlesWhenCostIsLevelAndCompilerIdle(t *testing.T) {
	costing := func(change func(*Window), costs ...float64) (windows []Window) {
		for i, cost := range costs {
			work := float64(100 * (i + 1))
			windows = append(windows, Window{Seconds: 2, Work: work, CPU: cost * work})
			change(&windows[i])
		}
		return windows
	}
	same := func(*Window) {}
	for name, test := range map[string]struct {
		windows []Window
		want    bool
	}{
		"level at last":    {costing(same, 9, 3, 1.05, 1, 0.98, 1), true},
		"too short":        {costing(same, 1, 1, 1), false},
		"falling":          {costing(same, 1.3, 1.2, 1.1, 1), false},
		"rising":           {costing(same, 1, 1.1, 1.2, 1.3), false},
		"unknown CPU time": {costing(same, 0, 0, 0, 0), false},
		"level latency":    {costing(func(w *Window) { w.Latency = 0.005 }, 0, 0, 0, 0), true},
		"falling latency":  {costing(func(w *Window) { w.Latency = 1 / w.Work }, 0, 0, 0, 0), false},
		"busy compiler":    {costing(func(w *Window) { w.Compiler = w.CPU / 10 }, 1, 1, 1, 1), false},
		"starved compiler": {costing(func(w *Window) { w.CompilerWait = 1 }, 1, 1, 1, 1), false},
	} {
		if got, want := Judge(test.windows), (Warmup{float64(2 * len(test.windows)), test.want}); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}
