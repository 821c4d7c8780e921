package app

import (
	"errors"
	"io/fs"
	"path"

	"odradek/sim/disksim"
)

const (
	// appDir is every {dir}.
	appDir = "/data"
	// caFile is {ca}. Connections to the brokers skip TLS (see package appbuild), so it only has to be a
	// certificate that a program can load. It is constant, because runs must be reproducible.
	caFile = "/etc/odradek/ca.pem"
	caPEM  = `-----BEGIN CERTIFICATE-----
MIIBkTCCATegAwIBAgIUSZQ6Qvv9Tai7jQDCMTEuSjsP5LowCgYIKoZIzj0EAwIw
HTEbMBkGA1UEAwwSb2RyYWRlay1zaW11bGF0aW9uMCAXDTI2MTIyOTA5NTAxNFoY
DzIxMjYxMjA1MDk1MDE0WjAdMRswGQYDVQQDDBJvZHJhZGVrLXNpbXVsYXRpb24w
WTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAAT8DrHFGzB4KkpTRu+LYpvE6Woc5xwR
JMFr7ZEFBoLCXkYiZcDyGwNZP1sL8CD36PvSHZR+nm7rtdjVutV0g+1go1MwUTAd
BgNVHQ4EFgQUug7OWd1hDFYyNi+mjssGt3Q081cwHwYDVR0jBBgwFoAUug7OWd1h
DFYyNi+mjssGt3Q081cwDwYDVR0TAQH/BAUwAwEB/zAKBggqhkjOPQQDAgNIADBF
AiEAvJwqQoudSu/NthfsVkDJ6pTlv3oEsdg6vqfPohlA4JACIDayv8oRI7vhhdjZ
y2034tlKVlmt0rRpFF1ZqUTXYBGA
-----END CERTIFICATE-----
`
)

// formatAppDisk creates the directories and files that programs expect, and makes them durable.
func formatAppDisk(disk *disksim.Disk) error {
	// Hardly any program syncs the parents of its data directory, and on Linux it need not. SQLite
	// syncs no directory at all when it is built for wasip1.
	params := disk.Params()
	params.SyncPath = true
	disk.SetParams(params)
	if err := errors.Join(disk.Mkdir("/tmp"), disk.Mkdir("/home"), disk.Mkdir(appDir), writeFile(disk, caFile, caPEM)); err != nil {
		return err
	}
	return syncDir(disk, "/")
}

func syncDir(disk *disksim.Disk, name string) error {
	dir, err := disk.Open(name, disksim.OpenFlags{Directory: true})
	if err != nil {
		return err
	}
	defer dir.Close()
	return dir.BeginSync(0).Complete()
}

// writeFile writes a file durably, and creates its directories.
func writeFile(disk *disksim.Disk, name, content string) error {
	if err := makeDirs(disk, path.Dir(name)); err != nil {
		return err
	}
	file, err := disk.Open(name, disksim.OpenFlags{Create: true, Truncate: true})
	if err != nil {
		return err
	}
	defer file.Close()
	if _, err := file.WriteAt([]byte(content), 0); err != nil {
		return err
	}
	return file.BeginSync(0).Complete()
}

func makeDirs(disk *disksim.Disk, dir string) error {
	if _, err := disk.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeDirs(disk, path.Dir(dir)); err != nil {
		return err
	}
	return disk.Mkdir(dir)
}

// readFile returns the content of a file without affecting the disk.
func readFile(disk *disksim.Disk, name string) ([]byte, error) {
	for _, file := range disk.Files() {
		if file.Path == name {
			return file.Content(), nil
		}
	}
	return nil, fs.ErrNotExist
}
