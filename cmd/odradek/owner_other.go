//go:build !unix

package main

// otherOwner reports no owner: new files inherit the permissions of their directory here.
func otherOwner(string) (owner string, ok bool) { return "", false }
