package open

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/tier/store"
	"odradek/broker/tier/store/s3store/s3test"
)

func TestFileURLNamesADirectory(t *testing.T) {
	dir := t.TempDir()
	s, err := Store("file://"+dir+"/my%20store/", Settings{MayCreate: func(context.Context) bool { return true }})
	testutil.Must(t, err)
	testutil.Must(t, store.PutBytes(t.Context(), s, "a/b", nil))
	_, err = os.Stat(filepath.Join(dir, "my store", "a", "b"))
	testutil.Must(t, err)
}

func TestErrorDoesNotRevealAPasswordInTheURL(t *testing.T) {
	_, err := Store("s3://key:hunter/2@bucket/prefix", Settings{})
	if err == nil || strings.Contains(err.Error(), "hunter") || !strings.Contains(err.Error(), config.S3SecretKey) {
		t.Errorf("got error %v, want one that names %s and omits the password", err, config.S3SecretKey)
	}
}

func TestProbeFindsWrongSettings(t *testing.T) {
	webPage := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		w.Write([]byte("<html></html>"))
	})
	for _, c := range []struct {
		service   http.Handler
		url, want string
	}{
		{s3test.Handler(t), "s3://" + s3test.Bucket + "/prefix", ""},
		{s3test.Handler(t), "s3://other/prefix", config.StoreURLKey},
		{webPage, "s3://" + s3test.Bucket, config.S3EndpointKey},
	} {
		service := httptest.NewServer(c.service)
		defer service.Close()
		s, err := Store(c.url, Settings{S3: config.S3{Endpoint: service.URL, AccessKey: "a", SecretKey: "s"}})
		testutil.Must(t, err)
		if err := Probe(t.Context(), s); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("probing %s returned error %v, want %q", c.url, err, c.want)
		}
	}
}

func TestAwaitLogsUntilTheStoreWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mounted := time.Now().Add(2 * time.Second)
		s, err := Store("file://"+t.TempDir(), Settings{MayCreate: func(context.Context) bool { return time.Now().After(mounted) }})
		testutil.Must(t, err)
		var log strings.Builder
		Await(t.Context(), s, slog.New(slog.NewTextHandler(&log, nil)))
		if got := log.String(); strings.Count(got, "missing or empty") != 2 || !strings.HasSuffix(got, "is reachable\"\n") {
			t.Errorf("the log is:\n%swant two failures and then success", got)
		}
	})
}
