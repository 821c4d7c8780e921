package disksim

import "time"

// Cache limits the page cache, and sets the cost of reading what is not in it. It affects only
// latencies: an evicted block is neither lost nor made durable. Reads don't queue behind each other,
// so if one delays another, the program is the cause.
type Cache struct {
	Bytes          int64         // 0 is no limit, which makes every read a hit
	Latency        time.Duration // of each read that misses
	BytesPerSecond int64         // at which the missing blocks are read; 0 is no limit
}

// Misses describes the reads that the page cache has not served.
type Misses struct {
	Bytes    int64
	LastFile string
}

// Misses returns the cache misses since the disk was created.
func (d *Disk) Misses() Misses { return d.misses }

// Load brings a range that has been read into the page cache. It returns how much longer than a cache
// hit that read takes.
func (f *File) Load(off int64, length int) time.Duration {
	d := f.disk
	missed := d.cacheRange(f.node, off, int64(length))
	if missed == 0 {
		return 0
	}
	d.misses = Misses{d.misses.Bytes + missed, f.name}
	took := d.params.Cache.Latency
	if rate := d.params.Cache.BytesPerSecond; rate > 0 {
		took += time.Duration(missed * int64(time.Second) / rate)
	}
	return took*time.Duration(max(d.faults.Slow, 1)) + d.faults.topicDelay(f.name)
}

// cacheRange caches the blocks of a range, and returns the size of those that were not cached.
//
// The cache holds the pages of the most recent admissions. A hit in its older half admits the page
// again, which approximates LRU without a list. A power loss replaces all pages, and so empties it.
func (d *Disk) cacheRange(i *inode, off, length int64) (missed int64) {
	capacity := (d.params.Cache.Bytes + BlockSize - 1) / BlockSize
	if capacity == 0 || length == 0 {
		return 0
	}
	for k := off / BlockSize; k*BlockSize < off+length && k < int64(len(i.pages)); k++ {
		pg := &i.pages[k]
		age := int64(d.admissions - pg.admission)
		if pg.admission == 0 || age >= capacity {
			missed += BlockSize
		} else if age < capacity/2 {
			continue
		}
		d.admissions++
		pg.admission = d.admissions
	}
	return missed
}
