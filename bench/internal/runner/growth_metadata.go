//go:build linux

package main

import (
	"fmt"
	"slices"
	"syscall"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// singleAdds is the number of entries, such as ACLs, users or topics, that are added at each
	// size to measure the cost of adding one. Each has its own request.
	singleAdds = 300
	// bulkAdds is the number of ACLs or users per request while a cluster is grown to the next
	// size.
	bulkAdds = 1000
	// kafkaTopicsMax keeps a CreateTopics request within Kafka's limit of 10,000 metadata records.
	kafkaTopicsMax = 2500
)

// cpuMsPerAdd measures the brokers' CPU time for adding one entry, including the background work
// that follows. It calls add for singleAdds entries, one at a time, numbered from first. It also
// returns the next unused number.
func (r *run) cpuMsPerAdd(first int, add func(from, to int)) (ms float64, next int) {
	count := r.scaled(singleAdds)
	r.awaitIdle()
	used := r.cpuMs(func() {
		for i := first; i < first+count; i++ {
			add(i, i+1)
		}
		r.awaitIdle()
	})
	return used / float64(count), first + count
}

// aclOf returns ACL number i. The multiplication scatters the resource names.
func aclOf(i int) kmsg.CreateACLsRequestCreation {
	return kmsg.CreateACLsRequestCreation{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		ResourceName: fmt.Sprintf("topic-%08x", uint32(i)*2654435761), Principal: fmt.Sprint("User:service-", i/10), Host: "*",
		Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}
}

func (r *run) addACLs(from, to int) {
	for ; from < to; from += bulkAdds {
		req := kmsg.NewPtrCreateACLsRequest()
		for i := from; i < min(from+bulkAdds, to); i++ {
			req.Creations = append(req.Creations, aclOf(i))
		}
		for _, result := range send[*kmsg.CreateACLsResponse](r, req).Results {
			r.must(codeError("create ACL", result.ErrorCode))
		}
	}
}

func (r *run) deleteACL(i int) {
	acl, req := aclOf(i), kmsg.NewPtrDeleteACLsRequest()
	req.Filters = []kmsg.DeleteACLsRequestFilter{{
		ResourceType: acl.ResourceType, ResourcePatternType: acl.ResourcePatternType, ResourceName: &acl.ResourceName,
		Operation: acl.Operation, PermissionType: acl.PermissionType,
	}}
	r.must(codeError("delete ACL", send[*kmsg.DeleteACLsResponse](r, req).Results[0].ErrorCode))
}

func measureACLs(r *run) {
	var count int
	var ms float64
	for _, size := range r.twoSizes(2000) {
		r.warmUpCalls(func() {
			r.addACLs(count, count+1)
			r.deleteACL(count)
		})
		r.addACLs(count, size)
		ms, count = r.cpuMsPerAdd(size, r.addACLs)
		r.reportAt("add one", "CPU ms", size, ms)
		r.reportAt("memory before a restart", "MiB", size, r.memoryMiB("VmRSS"))
		r.stop(1, syscall.SIGTERM)
		r.revive(1)
		r.awaitIdle()
		r.reportAt("peak memory of a restart", "MiB", size, r.memoryMiB("VmHWM"))
	}
}

func (r *run) addUsers(from, to int) {
	for names := range slices.Chunk(numbered("user-%d", from, to), bulkAdds) {
		req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		for _, name := range names {
			const sha256 = 1
			req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
				Name: name, Mechanism: sha256, Iterations: 4096, Salt: []byte(name), SaltedPassword: make([]byte, 32),
			})
		}
		for _, result := range send[*kmsg.AlterUserSCRAMCredentialsResponse](r, req).Results {
			r.must(codeError("create user "+result.User, result.ErrorCode))
		}
	}
}

func measureUsers(r *run) {
	var count int
	var ms float64
	for _, size := range r.twoSizes(2000) {
		r.warmUpCalls(func() { r.addUsers(0, 1) })
		r.addUsers(count, size)
		ms, count = r.cpuMsPerAdd(size, r.addUsers)
		r.reportAt("add one", "CPU ms", size, ms)
	}
}

func measureTopics(r *run) {
	r.warmUpCalls(func() {
		r.createTopics([]string{"shop.warm.up"}, 1)
		r.deleteTopic("shop.warm.up")
	})
	const format = "shop.orders.%d"
	var count int
	var ms float64
	for _, size := range r.twoSizes(1000) {
		perRequest := size
		if r.side.isKafka() {
			perRequest = kafkaTopicsMax
		}
		r.awaitIdle()
		used := r.cpuMs(func() {
			for names := range slices.Chunk(numbered(format, count, count+size), perRequest) {
				r.createTopics(names, 1)
			}
			// The broker opens the logs after it has responded. Produce a record to the last topic
			// to wait for that.
			last := partition{fmt.Sprintf(format, count+size-1), 0}
			r.retry(func() error { return r.produceToAll(map[partition]int{last: 1}) })
			r.awaitIdle()
		})
		r.reportAt("each topic of a large request", "CPU ms", size, used/float64(size))
		ms, count = r.cpuMsPerAdd(count+size, func(from, to int) { r.createTopics(numbered(format, from, to), 1) })
		r.reportAt("add one", "CPU ms", size, ms)
	}
}
