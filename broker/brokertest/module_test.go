package brokertest_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// otherModuleTest is a test in another module, as shown in docs/tests.md.
const otherModuleTest = `package shop

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
)

func TestOrders(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("orders", 1))
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic("orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(t.Context(), kgo.StringRecord("one")).FirstErr(); err != nil {
		t.Fatal(err)
	}
}
`

// Another module needs only one replace directive. The test works offline: it reuses this module's
// checksums, and the dependencies are already in the module cache and compiled with -trimpath.
func TestUsableFromAnotherModule(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles the broker for another module")
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	sums, err := os.ReadFile(filepath.Join(root, "go.sum"))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, content := range map[string]string{
		"go.mod": "module example.org/shop\n\ngo 1.27.0\n\nreplace odradek => " + root + "\n", "go.sum": string(sums), "shop_test.go": otherModuleTest,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	// A dependency does not share the main module's build cache, and compiles faster unoptimized.
	test := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-gcflags=odradek/...=-N -l", "./...")
	test.Dir = dir
	test.Env = append(test.Environ(), "GOWORK=off", "GOFLAGS=-mod=mod -trimpath", "GOPROXY=off")
	if out, err := test.CombinedOutput(); err != nil {
		t.Errorf("go test in the other module failed: %v\n%s", err, out)
	}
}
