// Package pagecache removes files from the page cache, so that a benchmark reads them from the disk.
package pagecache
