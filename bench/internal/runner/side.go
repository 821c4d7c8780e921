//go:build linux

package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"odradek/bench/internal/results"
)

const portsPerSide = 40

// A side is a program that rows measure. A side whose name starts with "kafka" is Kafka, and any
// other that a row names is odradek in some variant.
type side struct {
	name    string
	program string // a build of odradek, or the script that controls Kafka
	port    int    // a multiple of 10, after which the side has portsPerSide
	// bootstrap is set if the cluster already runs elsewhere. Then metrics has the URLs, if any, that
	// report the CPU time of its nodes.
	bootstrap, metrics []string
}

func (o *options) sideNamed(name string) side {
	s, slot := side{name: name, program: o.values["PROGRAM"]}, 2
	switch {
	case name == odradek:
		slot = 0
	case name == baseline:
		s.program = o.values["BASELINE"]
	case s.isKafka():
		s.program, slot = o.peerFile("kafka-cluster"), 1
	}
	s.port = (int(o.number("PORT"))+9)/10*10 + slot*portsPerSide
	for _, item := range o.remote[name] {
		if isURL(item) {
			s.metrics = append(s.metrics, item)
		} else {
			s.bootstrap = append(s.bootstrap, item)
		}
	}
	return s
}

func isURL(item string) bool { return strings.Contains(item, "://") }

func (s side) isKafka() bool { return strings.HasPrefix(s.name, kafka) }

func (o *options) peerFile(name string) string { return filepath.Join(o.values["PEER"], name) }

// kafkaClassPath returns Kafka's jars, which it installs on first use.
func (r *run) kafkaClassPath() string {
	return r.command("bash", "-c", `. "$0"; need_jars; echo "$LIBS/*"`, r.peerFile("lib.sh"))
}

// version identifies what a side runs, so that the results of different builds are never combined.
func (s side) version(o *options) (string, error) {
	if s.bootstrap != nil {
		return "the cluster at " + strings.Join(slices.Sorted(slices.Values(s.bootstrap)), ","), nil
	}
	if s.isKafka() {
		pom, err := os.ReadFile(o.peerFile("pom.xml"))
		if err != nil {
			return "", fmt.Errorf("set PEER to the directory of the scripts that start Kafka: %w", err)
		}
		java, err := exec.Command("java", "-version").CombinedOutput()
		if err != nil {
			return "", fmt.Errorf("the comparison with Kafka needs Java; SIDES=odradek leaves it out: %w", err)
		}
		release := cmp.Or(submatch(`-([0-9.]+)$`, s.name), os.Getenv("PEER_VERSION"), submatch(`<kafka.version>(.*)</`, string(pom)))
		return release + " on Java " + submatch(`version "(\d+)`, string(java)), nil
	}
	version, err := output(exec.Command(s.program, "--version"))
	if err != nil { // The first releases lack this flag.
		version = "unknown version"
	}
	version, _, _ = strings.Cut(strings.TrimPrefix(version, "odradek version "), "\n")
	binary, err := os.ReadFile(s.program)
	hash := sha256.Sum256(binary)
	return fmt.Sprintf("%s, SHA-256 %x", version, hash[:4]), err
}

// describeCommit returns the checkout's commit, or "". Publishing does not count as a change.
func describeCommit() string {
	commit, _ := output(exec.Command("git", "rev-parse", "--short", "HEAD"))
	if changed, _ := output(exec.Command("git", "diff", "--name-only", "HEAD", "--", ":!README.md", ":!"+results.PublishedDir)); changed != "" {
		commit += " with changes"
	}
	return commit
}

// submatch returns the text that the pattern's group matches, or "".
func submatch(pattern, text string) string {
	if match := regexp.MustCompile(pattern).FindStringSubmatch(text); match != nil {
		return match[1]
	}
	return ""
}
