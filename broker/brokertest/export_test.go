package brokertest

// ListData returns the names in the node's data directory.
func (n *Node) ListData() ([]string, error) {
	n.mu.Lock()
	disk := n.disk
	n.mu.Unlock()
	return disk.List(dataDir)
}
