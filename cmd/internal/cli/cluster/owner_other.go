//go:build !unix

package cluster

// otherOwner always returns false on this platform, where new files inherit the permissions of
// their directory and the owner does not matter.
func otherOwner(string) (owner string, ok bool) { return "", false }
