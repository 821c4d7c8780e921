package main

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"odradek/internal/node/kafkaenv"
)

const (
	// imageUser is the user ID that non-root images commonly use.
	imageUser = 65532
	dataDir   = kafkaenv.DataDir
	// volumeMode lets any user ID reach a mount point, and write to a new volume, which inherits it.
	volumeMode = 0o777
	// authorities is the module that contains Mozilla's trusted root certificates.
	authorities = "golang.org/x/crypto/x509roots/fallback@v0.0.0-20261030153154-30a33513ff6d"
)

// These types are the subset of the image configuration (OCI image specification, config.md) that
// is needed here.
type (
	imageConfig struct {
		Created      time.Time       `json:"created"`
		Architecture string          `json:"architecture"`
		OS           string          `json:"os"`
		Config       containerConfig `json:"config"`
		Files        rootFiles       `json:"rootfs"`
		History      []imageStep     `json:"history"`
	}
	containerConfig struct {
		User         string              `json:"User"`
		ExposedPorts map[string]struct{} `json:"ExposedPorts"`
		Env          []string            `json:"Env"`
		Entrypoint   []string            `json:"Entrypoint"`
		Cmd          []string            `json:"Cmd"`
		Volumes      map[string]struct{} `json:"Volumes"`
		Labels       map[string]string   `json:"Labels"`
	}
	rootFiles struct {
		Type   string   `json:"type"`
		Layers []string `json:"diff_ids"`
	}
	imageStep struct {
		Created time.Time `json:"created"`
		By      string    `json:"created_by"`
	}
	// imageEntry is an entry of manifest.json, which `docker load` uses to find the parts of an
	// image.
	imageEntry struct {
		Config   string
		RepoTags []string
		Layers   []string
	}
)

// layer is a compressed layer of an image, with the SHA-256 sum of its uncompressed form. The layers are
// compressed rather than the archive, because some tools cannot read a compressed archive.
type layer struct {
	packed []byte
	sum    string
}

// images writes both container images. The main one contains only the program, the public root
// certificates and an unprivileged user. It has no shell and no packages that could need updates.
func (r *release) images(t *target) error {
	files, err := r.imageFiles(t)
	if err != nil {
		return err
	}
	base, err := r.newLayer(files)
	if err != nil {
		return err
	}
	return errors.Join(r.writeImage(t, "", r.containerConfig(), base), r.shellImage(t, base))
}

func (r *release) newLayer(files []file) (layer, error) {
	var content bytes.Buffer
	if err := writeTar(&content, files, r.time); err != nil {
		return layer{}, err
	}
	packed, err := compress(content.Bytes())
	return layer{packed, fmt.Sprintf("%x", sha256.Sum256(content.Bytes()))}, err
}

// writeImage writes an archive for `docker load` and `podman load`. Its name and tag end in suffix.
func (r *release) writeImage(t *target, suffix string, container containerConfig, layers ...layer) error {
	image := imageConfig{Created: r.time, Architecture: t.arch, OS: t.os, Config: container, Files: rootFiles{Type: "layers"}}
	entry := imageEntry{RepoTags: []string{"odradek:" + r.version + suffix}}
	var files []file
	for _, l := range layers {
		image.Files.Layers = append(image.Files.Layers, "sha256:"+l.sum)
		image.History = append(image.History, imageStep{r.time, "make release"})
		entry.Layers = append(entry.Layers, l.sum+".tar.gz")
		files = append(files, file{name: l.sum + ".tar.gz", content: l.packed, mode: 0o644})
	}
	config, err := json.Marshal(image)
	if err != nil {
		return err
	}
	entry.Config = fmt.Sprintf("%x.json", sha256.Sum256(config))
	manifest, err := json.Marshal([]imageEntry{entry})
	if err != nil {
		return err
	}
	files = append(files, file{name: entry.Config, content: config, mode: 0o644}, file{name: "manifest.json", content: manifest, mode: 0o644})
	var out bytes.Buffer
	if err := writeTar(&out, files, r.time); err != nil {
		return err
	}
	return r.write(r.name(t, "-image"+suffix+".tar"), out.Bytes())
}

func (r *release) imageFiles(t *target) ([]file, error) {
	program, err := os.ReadFile(t.program)
	if err != nil {
		return nil, err
	}
	roots, err := publicAuthorities()
	if err != nil {
		return nil, err
	}
	files := []file{
		{name: "usr/bin/odradek", content: program, mode: 0o755},
		{name: "etc/ssl/certs/ca-certificates.crt", content: roots, mode: 0o644},
		{name: "etc/passwd", content: []byte("root:x:0:0::/:/sbin/nologin\nodradek:x:65532:65532::" + dataDir + ":/sbin/nologin\n"), mode: 0o644},
		{name: "etc/group", content: []byte("root:x:0:\nodradek:x:65532:\n"), mode: 0o644},
		// Most container runtimes mount their own /etc/hosts over this one.
		{name: "etc/hosts", content: []byte("127.0.0.1 localhost\n::1 localhost\n"), mode: 0o644},
		{name: "tmp/", mode: 0o1777},
		{name: dataDir[1:] + "/", mode: volumeMode, owner: imageUser},
	}
	for _, volume := range kafkaenv.Volumes {
		files = append(files, file{name: volume.MountPoint[1:] + "/", mode: volumeMode, owner: imageUser})
	}
	documents, err := r.documents(t)
	for _, document := range documents {
		document.name = "usr/share/doc/odradek/" + document.name
		files = append(files, document)
	}
	return files, err
}

// publicAuthorities returns the public root certificates in PEM format.
func publicAuthorities() ([]byte, error) {
	var module struct{ Dir, Error string }
	out, err := exec.Command("go", "mod", "download", "-json", authorities).Output()
	if jsonErr := json.Unmarshal(out, &module); jsonErr != nil || err != nil || module.Error != "" {
		return nil, fmt.Errorf("go mod download %s: %v %s", authorities, err, module.Error)
	}
	content, err := os.ReadFile(filepath.Join(module.Dir, "bundle", "bundle.der"))
	if err != nil {
		return nil, err
	}
	all, err := x509.ParseCertificates(content)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	for _, each := range all {
		if err := pem.Encode(&text, &pem.Block{Type: "CERTIFICATE", Bytes: each.Raw}); err != nil {
			return nil, err
		}
	}
	return text.Bytes(), nil
}

// containerConfig returns the image's settings. By default, the container runs a single broker
// that clients on its host can reach if port 9092 is published. Environment variables override the
// defaults.
func (r *release) containerConfig() containerConfig {
	return containerConfig{
		User: fmt.Sprint(imageUser, ":", imageUser), ExposedPorts: map[string]struct{}{"9092/tcp": {}}, Env: []string{"PATH=/usr/bin", "HOME=/tmp"},
		Entrypoint: []string{"/usr/bin/odradek"},
		Cmd:        []string{"serve", "--from-env", "--image-defaults"},
		Volumes:    map[string]struct{}{dataDir: {}},
		Labels: map[string]string{
			"org.opencontainers.image.title": "odradek", "org.opencontainers.image.version": r.version,
			"org.opencontainers.image.revision": r.commit, "org.opencontainers.image.licenses": "Apache-2.0",
		},
	}
}
