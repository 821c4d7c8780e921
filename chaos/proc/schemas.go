package proc

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"odradek/chaos/apps/traffic"
)

// registryTimeout limits a request to the schema registry of one node.
const registryTimeout = 10 * time.Second

// callRegistry is the external.Transport of the cluster's schema registry. It tries the running
// nodes until one succeeds, because a node may be paused or lag behind.
func (a *appRun) callRegistry(ctx context.Context, method, path, body string) (status int, content string, err error) {
	err = errors.New("no node is running")
	for _, n := range a.cluster.children.all {
		if n.pid() == 0 {
			continue
		}
		if status, content, err = a.callNodeRegistry(ctx, method, "http://"+n.registry+path, body); err == nil && status == http.StatusOK {
			break
		}
	}
	return status, content, err
}

func (a *appRun) callNodeRegistry(ctx context.Context, method, url, body string) (status int, content string, err error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	request.Header.Set("Content-Type", "application/json")
	if login := a.external.Login; login != nil {
		request.SetBasicAuth(login.User, login.Password)
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: registryTimeout}
	response, err := client.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response.StatusCode, string(text), err
}

// decodeRecords decodes the records that are encoded with a schema, for at most limit. It does not
// hold the tap's lock meanwhile, because the nodes' own traffic passes through the tap. It must not
// run concurrently with a check.
func (a *appRun) decodeRecords(ctx context.Context, limit time.Duration) {
	if !a.hasRegistry || a.serde == nil {
		return
	}
	var records []traffic.TopicRecord
	a.tap.with(func(o *traffic.Observer, _ time.Duration) { records = o.Log().Undecoded() })
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	a.serde.Decode(ctx, a.callRegistry, records)
}
