package disksim

import (
	"math/rand/v2"
	"slices"
)

// Image returns a new disk with this disk's durable content, like a block-level snapshot. The new
// disk has its own boot ID, and uses rng as its generator.
func (d *Disk) Image(rng *rand.Rand) *Disk {
	image := New(rng, d.params)
	image.boots = d.boots + 1
	image.root.current = image.copyEntries(d.root.durableEntries)
	image.root.durableEntries = slices.Clone(image.root.current)
	return image
}

// copyEntries recursively copies the durable content of another disk's directory to d.
func (d *Disk) copyEntries(from entries) entries {
	var out entries
	for _, e := range from {
		node := d.newInode(e.node.dir)
		node.links, node.damaged = 1, e.node.damaged
		if node.dir {
			node.current = d.copyEntries(e.node.durableEntries)
			node.durableEntries = slices.Clone(node.current)
		} else {
			d.copyContent(node, e.node)
		}
		out = append(out, entry{e.name, node})
	}
	return out
}

func (d *Disk) copyContent(node, old *inode) {
	node.size, node.durableSize, node.durableBlocks = old.durableSize, old.durableSize, slices.Clone(old.durableBlocks)
	node.pages = make([]page, len(node.durableBlocks))
	for i, b := range node.durableBlocks {
		node.pages[i] = page{data: b, shared: true}
		if b != nil {
			d.used += BlockSize
		}
	}
}
