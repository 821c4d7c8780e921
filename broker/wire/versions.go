package wire

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Range is the inclusive range of supported versions of an API.
type Range struct{ Key, Min, Max int16 }

// keyProduce is the API key of Produce.
const keyProduce = 0

// Registry is the table of supported APIs. Parse uses it, and ApiVersions returns it to clients, so
// that only what is supported is advertised. It never changes.
type Registry struct {
	ranges []Range  // in order of key
	byKey  []*Range // into ranges; nil where the key is not served
}

// NewRegistry returns the table. It panics for programming errors: a key that is declared twice, or
// a version that the schema or kmsg does not know.
func NewRegistry(ranges ...Range) *Registry {
	r := &Registry{ranges: slices.Clone(ranges), byKey: make([]*Range, len(messageSchema().requests))}
	slices.SortFunc(r.ranges, func(a, b Range) int { return cmp.Compare(a.Key, b.Key) })
	for i := range r.ranges {
		declared := &r.ranges[i]
		shape, req := messageSchema().requests.of(declared.Key), kmsg.RequestForKey(declared.Key)
		switch {
		case shape == nil || req == nil:
			panic(fmt.Sprintf("wire: API key %d has no message", declared.Key))
		case r.byKey[declared.Key] != nil:
			panic(fmt.Sprintf("wire: API key %d is declared twice", declared.Key))
		case declared.Min > declared.Max || !shape.versions.has(declared.Min) || !shape.versions.has(declared.Max),
			declared.Max > req.MaxVersion():
			panic(fmt.Sprintf("wire: cannot decode %s in versions %d to %d", shape.name, declared.Min, declared.Max))
		}
		r.byKey[declared.Key] = declared
	}
	return r
}

// Supports returns the supported versions of key, as Parse expects.
func (r *Registry) Supports(key int16) (minVersion, maxVersion int16, ok bool) {
	if int(uint16(key)) >= len(r.byKey) || r.byKey[key] == nil {
		return 0, 0, false
	}
	declared := r.byKey[key]
	return declared.Min, declared.Max, true
}

// Advertised returns the versions that ApiVersions reports, ordered by key.
//
// As in Kafka (KAFKA-18659), Produce is advertised from version 0, although the first supported
// version is 3. Older versions of librdkafka enable compression only if the broker advertises
// Produce 0 to 2, but they never send those versions. A client that does send them is disconnected,
// as in Kafka.
func (r *Registry) Advertised() []Range {
	advertised := slices.Clone(r.ranges)
	for i := range advertised {
		if advertised[i].Key == keyProduce {
			advertised[i].Min = 0
		}
	}
	return advertised
}

// Feature is a KIP-584 feature, with its supported range and the cluster's finalized level.
type Feature struct {
	Name      string
	Min, Max  int16
	Finalized int16 // 0 if not finalized, and then omitted from responses
}

// Features is the feature information in ApiVersions v3 and later. Epoch increases whenever a
// finalized level changes, and is -1 if unknown.
type Features struct {
	Epoch    int64
	Features []Feature
}

// ApiVersions returns the response to req: the supported versions and features, or INVALID_REQUEST
// if the client's software name or version violates KIP-511, or if it names only one of the cluster
// and the node (KIP-1242).
func (r *Registry) ApiVersions(req *kmsg.ApiVersionsRequest, features Features) *kmsg.ApiVersionsResponse {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.SetVersion(req.Version)
	if req.Version >= 3 && !ValidClientSoftware(req) || req.Version >= 5 && (req.ClusterID == nil) != (req.NodeID == -1) {
		resp.ErrorCode = kerr.InvalidRequest.Code
		return resp
	}
	for _, advertised := range r.Advertised() {
		key := kmsg.NewApiVersionsResponseApiKey()
		key.ApiKey, key.MinVersion, key.MaxVersion = advertised.Key, advertised.Min, advertised.Max
		resp.ApiKeys = append(resp.ApiKeys, key)
	}
	resp.FinalizedFeaturesEpoch = features.Epoch
	for _, f := range features.Features {
		// Before version 4, clients cannot parse a response with a feature whose minimum is 0
		// (KAFKA-17011).
		if f.Min > 0 || req.Version >= 4 {
			supported := kmsg.NewApiVersionsResponseSupportedFeature()
			supported.Name, supported.MinVersion, supported.MaxVersion = f.Name, f.Min, f.Max
			resp.SupportedFeatures = append(resp.SupportedFeatures, supported)
		}
		if f.Finalized > 0 {
			finalized := kmsg.NewApiVersionsResponseFinalizedFeature()
			finalized.Name, finalized.MinVersionLevel, finalized.MaxVersionLevel = f.Name, f.Finalized, f.Finalized
			resp.FinalizedFeatures = append(resp.FinalizedFeatures, finalized)
		}
	}
	return resp
}

// UnsupportedApiVersions returns the response to an ApiVersions request of an unsupported version.
// It is a version 0 response with UNSUPPORTED_VERSION and the supported range of ApiVersions, so
// that the client can retry.
func (r *Registry) UnsupportedApiVersions(h Header) Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.ErrorCode = kerr.UnsupportedVersion.Code
	key := kmsg.NewApiVersionsResponseApiKey()
	key.ApiKey = keyApiVersions
	key.MinVersion, key.MaxVersion, _ = r.Supports(keyApiVersions)
	resp.ApiKeys = append(resp.ApiKeys, key)
	h.Version = 0
	return EncodeResponse(h, resp)
}

// ValidClientSoftware reports whether the client's software name and version are valid under
// KIP-511: letters and digits, with dots and dashes only in between.
func ValidClientSoftware(req *kmsg.ApiVersionsRequest) bool {
	return validSoftware(req.ClientSoftwareName) && validSoftware(req.ClientSoftwareVersion)
}

func validSoftware(name string) bool {
	for i := range len(name) {
		c := name[i]
		alphanumeric := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		inside := i > 0 && i < len(name)-1
		if !alphanumeric && !(inside && (c == '.' || c == '-')) {
			return false
		}
	}
	return name != ""
}
