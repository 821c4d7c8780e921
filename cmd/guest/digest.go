//go:build wasip1

package main

import (
	"encoding/binary"
	"fmt"
	"hash"
	"hash/fnv"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"odradek/broker/env"
	"odradek/broker/inspect"
	"odradek/broker/metadata"
	"odradek/sim/guest"
)

// digestInterval is the number of metadata versions between two reported digests.
const digestInterval = 8

// imageFields is the number of fields of metadata.Image that digestParts covers.
const imageFields = 7

// reportDigest reports a hash of all fields of the metadata image. The simulator uses it to check
// that a node restored from a snapshot has the same metadata as a node that applied every record.
// The hash does not use the snapshot encoding, because a field that is missing from that encoding
// would go unnoticed.
func reportDigest(img *metadata.Image) {
	if img.Version%digestInterval != 0 {
		return
	}
	h := fnv.New64a()
	for _, part := range digestParts(img) {
		digest(h, reflect.ValueOf(part))
	}
	emit(guest.Line{Event: guest.EventMetadata, Leader: -1, Entry: img.Version, Point: strconv.FormatUint(h.Sum64(), 16)})
}

// digestParts returns the content of an image. Simulations of upgrades compare these digests with
// those of the previous release, so the order and the two constant parts must stay as they are.
func digestParts(img *metadata.Image) []any {
	if reflect.TypeFor[metadata.Image]().NumField() != imageFields {
		panic("the fields of metadata.Image have changed: update digestParts")
	}
	topics := map[string]*metadata.Topic{}
	for topic := range img.AllTopics() {
		topics[topic.Name] = topic
	}
	credentials := map[metadata.ScramUser]*metadata.ScramCredential{}
	for user := range img.ScramUsers() {
		credentials[user] = img.Credential(user)
	}
	tombstones := map[metadata.UUID]*metadata.DeletedTopic{}
	for topic := range img.DeletedTopics() {
		tombstones[topic.ID] = topic
	}
	return []any{
		img.Version, img.ClusterID, img.Brokers, topics, []int(nil), maps.Collect(img.AllConfigs()),
		img.Features, maps.Collect(img.AllQuotas()), credentials, slices.Collect(img.AllACLs()),
		img.Voters, img.NextProducerID, maps.Collect(img.AllTiers()), tombstones, (*int)(nil),
	}
}

// digest adds a value to h. An empty slice or map hashes like a nil one.
func digest(h hash.Hash, v reflect.Value) {
	length := func(n int) { h.Write(binary.AppendVarint(nil, int64(n))) }
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			length(-1)
			return
		}
		digest(h, v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			digest(h, v.Field(i))
		}
	case reflect.Slice, reflect.Array:
		length(v.Len())
		for i := range v.Len() {
			digest(h, v.Index(i))
		}
	case reflect.Map:
		length(v.Len())
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		for _, key := range keys {
			digest(h, key)
			digest(h, v.MapIndex(key))
		}
	case reflect.String:
		length(v.Len())
		h.Write([]byte(v.String()))
	default:
		fmt.Fprintln(h, v)
	}
}

// reportDamage verifies the data directories of a stopped broker and reports any corruption.
func reportDamage(disk env.Disk, dirs string) {
	for _, dir := range strings.Split(dirs, ",") {
		report, err := inspect.Verify(disk, dir)
		if err != nil {
			continue // A disk error is not corruption.
		}
		for _, problem := range report.Problems {
			emit(guest.Line{Event: guest.EventDamage, Leader: -1, Point: problem.String()})
		}
	}
}
