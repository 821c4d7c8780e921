package disksim

// Synced returns how many bytes at the beginning of a file survive every power loss. It doesn't say whether the file's name does. Faults don't act on
// it. Errors are those of Stat.
func (d *Disk) Synced(name string) (int64, error) {
	node, err := d.find(name)
	if err != nil {
		return 0, err
	}
	size := min(node.size, node.keptLen)
	for index, pg := range node.pages {
		if durable := node.durable(index); pg.data != durable {
			if same := commonPrefix(pg.data, durable); same < BlockSize {
				return min(size, int64(index*BlockSize+same)), nil
			}
		}
	}
	return size, nil
}

// commonPrefix is how many bytes two blocks have alike at their beginning.
func commonPrefix(a, b *block) (same int) {
	var zeros block
	if a == nil {
		a = &zeros
	}
	if b == nil {
		b = &zeros
	}
	for same < BlockSize && a[same] == b[same] {
		same++
	}
	return same
}
