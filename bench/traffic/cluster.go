package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"odradek/bench"
	"odradek/internal/base/authority"
)

const nodesScript = "bench/traffic/nodes"

// Node N listens on the cluster's port plus N plus one of these offsets.
const plainPorts, controllerPorts, tlsPorts, metricsPorts = 0, 10, 20, 30

// Nodes behind relays serve neither TLS nor metrics, and use those ports to reach each other.
const nodePorts, relayPorts = tlsPorts, metricsPorts

const portsPerCluster = 40

// commonSettings apply to every side. They include those in which the kafka-cluster script differs
// from Kafka's defaults. Files are deleted soon, so that one row does not pay for the previous one.
var commonSettings = []string{
	"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,TLS:SSL,NODES:PLAINTEXT,CONTROLLER:PLAINTEXT",
	"controller.listener.names=CONTROLLER",
	"ssl.keystore.type=PEM", "ssl.enabled.protocols=TLSv1.3", "ssl.cipher.suites=TLS_AES_128_GCM_SHA256",
	"min.insync.replicas=2", "group.initial.rebalance.delay.ms=0",
	"offsets.topic.num.partitions=8", "transaction.state.log.num.partitions=8",
	"log.retention.check.interval.ms=5000", "log.segment.delete.delay.ms=1000",
}

// cluster is three running nodes of odradek or Kafka.
type cluster struct {
	program, dir string
	port         int
	roots        *x509.CertPool
	origin       origin
}

// origin describes what was measured, where and how.
type origin struct {
	Version string `json:"version"`
	Machine string `json:"machine"`
	Date    string `json:"date"`
	Command string `json:"command"`
}

// withCluster starts a cluster, calls use, and discards the cluster. Its data is not in the
// temporary directory, which may be in memory.
func (o *options) withCluster(program string, port int, settings []string, use func(*cluster) error) (err error) {
	c := &cluster{program: program, port: port, roots: x509.NewCertPool()}
	if c.dir, err = os.MkdirTemp(o.keep, "cluster"); err != nil {
		return err
	}
	defer func() {
		_, stopErr := c.script("down")
		err = errors.Join(err, stopErr, os.RemoveAll(c.dir))
	}()
	description, err := c.script("describe")
	if err != nil {
		return err
	}
	version, machine, _ := strings.Cut(description, "\n")
	c.origin = origin{version, machine, time.Now().UTC().Format(time.DateOnly), o.command}
	keystore := filepath.Join(c.dir, "node.pem")
	if err := c.writeKeystore(keystore); err != nil {
		return err
	}
	up := []string{"up", strconv.Itoa(c.port + 1), "ssl.keystore.location=" + keystore}
	if _, err := c.script(slices.Concat(up, commonSettings, settings)...); err != nil {
		return err
	}
	return use(c)
}

// directListeners returns the settings of nodes that connect to each other without a delay.
func directListeners(port int) []string {
	return []string{"inter.broker.listener.name=PLAINTEXT", fmt.Sprintf("listeners=PLAINTEXT://%s,TLS://%s,CONTROLLER://%s",
		addressPattern(port+plainPorts), addressPattern(port+tlsPorts), addressPattern(port+controllerPorts))}
}

// addressPattern returns an address for a setting, in which a node's ID is the port's last digit.
func addressPattern(port int) string { return fmt.Sprintf("127.0.0.1:%d{node}", port/10) }

func (c *cluster) addresses(offset int) (all []string) {
	for node := 1; node <= 3; node++ {
		all = append(all, fmt.Sprint("127.0.0.1:", c.port+offset+node))
	}
	return all
}

func (c *cluster) script(arguments ...string) (string, error) {
	out, err := exec.Command(nodesScript, append([]string{c.program, c.dir}, arguments...)...).CombinedOutput()
	if out = bytes.TrimSpace(out); err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", nodesScript, arguments[0], err, out)
	}
	return string(out), nil
}

func (c *cluster) writeKeystore(name string) error {
	until := time.Now().AddDate(1, 0, 0)
	ca, err := authority.New("benchmark", until)
	if err != nil {
		return err
	}
	node, err := ca.Issue(pkix.Name{CommonName: "node"}, until, "127.0.0.1")
	if err != nil {
		return err
	}
	c.roots.AddCert(ca.Certificate)
	return os.WriteFile(name, []byte(node.KeyPEM()+node.CertificatePEM()), 0o600)
}

func (c *cluster) control() bench.Control {
	return bench.Control(nodesScript + " " + c.program + " " + c.dir)
}

// target returns the options that run a workload on the cluster. It fails if a node is down.
func (c *cluster) target(ctx context.Context, encrypted bool) (bench.Options, error) {
	control := c.control()
	pids, err := control.PIDs(ctx)
	if err == nil && len(pids) < 3 {
		err = fmt.Errorf("only %d of 3 nodes are running", len(pids))
	}
	o := bench.Options{BootstrapServers: c.addresses(plainPorts), PIDs: slices.Sorted(maps.Values(pids)), DataDirs: []string{c.dir}, Control: control}
	if encrypted {
		o.BootstrapServers, o.Dial = c.addresses(tlsPorts), (&tls.Dialer{Config: &tls.Config{RootCAs: c.roots}}).DialContext
	}
	return o, err
}

// load runs a workload whose result is not needed.
func (c *cluster) load(ctx context.Context, w bench.Workload) error {
	target, err := c.target(ctx, w.Name == tlsRow)
	if err == nil {
		_, err = w.Run(ctx, target)
	}
	return err
}
