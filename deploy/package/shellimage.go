package main

import (
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"odradek/internal/node/kafkaenv"
)

// shellModule is the directory of the shell's source, relative to the root.
const shellModule = "deploy/shell"

// autoCreate lets a command create its topic, as Kafka's console clients do.
const autoCreate = " --command-property allow.auto.create.topics=true"

// awaitBroker makes a script wait for a broker that has not started yet, for as long as Kafka's
// default.api.timeout.ms.
const awaitBroker = "export ODRADEK_CONNECT_WAIT=${ODRADEK_CONNECT_WAIT-60s}\n"

// kafkaTools maps the names of Kafka's scripts to the commands that they run.
var kafkaTools = map[string]string{
	"kafka-acls":                "acl",
	"kafka-broker-api-versions": "cluster status", // Health checks use only its exit code.
	"kafka-configs":             "config",
	"kafka-console-consumer":    "consume" + autoCreate,
	"kafka-console-producer":    "produce" + autoCreate,
	"kafka-consumer-groups":     "group",
	"kafka-delete-records":      "delete-records",
	"kafka-get-offsets":         "offsets",
	"kafka-leader-election":     "elect-leaders",
	"kafka-log-dirs":            "log-dirs",
	"kafka-reassign-partitions": "reassign",
	"kafka-topics":              "topic",
	"kafka-transactions":        "transactions",
}

// shellImage writes the image for development and tests. It adds a layer with a shell and the scripts of
// Kafka's images to base. Like those images, it has no entry point, so arguments name any program.
func (r *release) shellImage(t *target, base layer) error {
	shell, err := r.shellFiles(t)
	if err != nil {
		return err
	}
	tools, err := r.toolScripts()
	if err != nil {
		return err
	}
	config := r.containerConfig()
	config.Entrypoint, config.Cmd = nil, slices.Concat(config.Entrypoint, config.Cmd)
	defaults := file{name: kafkaenv.DevelopmentFile[1:], content: []byte(kafkaenv.DevelopmentSettings()), mode: 0o644}
	added, err := r.newLayer(slices.Concat(shell, tools, []file{defaults}, startScripts(strings.Join(config.Cmd, " "))))
	if err != nil {
		return err
	}
	return r.writeImage(t, "-shell", config, base, added)
}

// shellFiles builds the shell, and returns it with its links, licences and bill of materials.
func (r *release) shellFiles(t *target) ([]file, error) {
	program, err := filepath.Abs(filepath.Join(r.from, "shell", t.arch))
	if err != nil {
		return nil, err
	}
	runGo := func(goos, goarch string, args ...string) ([]byte, error) {
		command := exec.Command("go", args...)
		command.Dir, command.Stderr = filepath.Join(r.root, shellModule), os.Stderr
		command.Env = append(os.Environ(), "GOWORK=off", "GOFLAGS=-trimpath -buildvcs=false", "CGO_ENABLED=0",
			"GOTOOLCHAIN="+t.info.GoVersion, "GOOS="+goos, "GOARCH="+goarch)
		return command.Output()
	}
	if _, err := runGo(t.os, t.arch, "build", "-ldflags=-s -w", "-o", program); err != nil {
		return nil, fmt.Errorf("build %s: %w", shellModule, err)
	}
	names, err := runGo("", "", "run", ".")
	if err != nil {
		return nil, fmt.Errorf("list the commands of %s: %w", shellModule, err)
	}
	content, err := os.ReadFile(program)
	if err != nil {
		return nil, err
	}
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		return nil, err
	}
	bom, err := r.billOfMaterials(info)
	if err != nil {
		return nil, err
	}
	notices, err := r.collectNotices([]build{{shellModule, t.os, t.arch}})
	files := []file{
		{name: "usr/bin/odradek-shell", content: content, mode: 0o755},
		{name: "usr/share/doc/odradek-shell/THIRD_PARTY_NOTICES.txt", content: notices, mode: 0o644},
		{name: "usr/share/doc/odradek-shell/odradek-shell.cdx.json", content: bom, mode: 0o644},
		link("bin", "usr/bin"),
	}
	for name := range strings.FieldsSeq(string(names)) {
		files = append(files, link("usr/bin/"+name, "odradek-shell"))
	}
	return files, err
}

// toolScripts returns Kafka's tools, under the names and paths of Confluent's, Apache's and Bitnami's
// images.
func (r *release) toolScripts() ([]file, error) {
	var tools []file
	for name, command := range kafkaTools {
		tools = append(tools, script("usr/bin/"+name, 0o755, awaitBroker+"exec odradek "+command+` "$@"`))
	}
	for _, name := range []string{"cub", "kafka-cluster", "kafka-metadata-quorum", "kafka-storage"} {
		content, err := os.ReadFile(filepath.Join(r.root, "deploy/package/files/scripts", name))
		if err != nil {
			return nil, err
		}
		_, body, _ := strings.Cut(string(content), "\n")
		tools = append(tools, script("usr/bin/"+name, 0o755, awaitBroker+body))
	}
	files := []file{link("opt/kafka/bin", "/usr/bin"), link("opt/bitnami/kafka/bin", "/usr/bin")}
	for _, tool := range tools {
		files = append(files, tool, link(tool.name+".sh", "/"+tool.name))
	}
	return files, nil
}

// startScripts returns the files through which Testcontainers' modules and Compose files start Kafka.
// Those that they edit are writable.
func startScripts(serve string) []file {
	const confluent = "etc/confluent/docker/"
	return []file{
		script("etc/kafka/docker/run", 0o755, "exec "+serve),
		script("opt/bitnami/scripts/kafka/run.sh", 0o755, "exec "+serve),
		script("usr/bin/start-kafka.sh", 0o755, "exec "+serve),
		script(confluent+"launch", 0o755, "exec "+serve),
		script(confluent+"run", 0o755, "/"+confluent+"configure && /"+confluent+"ensure && exec "+serve),
		script(confluent+"bash-config", 0o644, "set -e"),
		script(confluent+"configure", 0o777, "# odradek reads the environment itself."),
		script(confluent+"ensure", 0o777, "# odradek checks its configuration itself."),
		script("usr/bin/zookeeper-server-start", 0o755, "echo 'ZooKeeper is not started, because odradek does not use it'"),
		{name: "zookeeper.properties", mode: 0o666},
		{name: "usr/sbin/", mode: 0o755},
	}
}

func script(name string, mode int64, line string) file {
	return file{name: name, content: []byte("#!/bin/sh\n" + line + "\n"), mode: mode}
}

func link(name, target string) file { return file{name: name, linkTarget: target, mode: 0o777} }
