// The shell of the development image, in a module of its own, so that the broker doesn't depend on it.
module odradek/deploy/shell

go 1.27.0

require (
	github.com/spf13/pflag v1.1.0
	golang.org/x/term v0.49.0
	mvdan.cc/sh/v3 v3.15.0
	mvdan.cc/sh/x v0.0.0-20260922090537-aebdf2b86f56
)

require (
	github.com/dustin/go-humanize v1.0.1 // indirect
	github.com/klauspost/compress v1.18.0 // indirect
	github.com/klauspost/pgzip v1.2.6 // indirect
	github.com/pierrec/lz4/v4 v4.1.22 // indirect
	github.com/u-root/u-root v0.15.1-0.20251208185023-2f8c7e763cf8 // indirect
	github.com/u-root/uio v0.0.0-20240224005618-d2acac8f3701 // indirect
	golang.org/x/sys v0.51.0 // indirect
)
