package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/wire"
)

// ApiVersions, key 18, versions 0 to 5, returns the supported APIs and the features of KIP-584. The
// APIs come from the same table that is used to parse requests.
//
// From version 5, a client may name the cluster and the node that it expects (KIP-1242). If the
// address now belongs to another one, the client must return to its bootstrap servers.
//
// A request with a later version never reaches this handler. Package server responds to it in
// version 0, with the supported range of ApiVersions (see wire.Registry).
func (h *Handler) apiVersions(_ context.Context, _ call, req *kmsg.ApiVersionsRequest) *kmsg.ApiVersionsResponse {
	img := h.Controller.Image()
	resp := h.versions.ApiVersions(req, featuresOf(img))
	if resp.ErrorCode == 0 && req.ClusterID != nil && (*req.ClusterID != img.ClusterID || req.NodeID != h.NodeID) {
		resp = kmsg.NewPtrApiVersionsResponse()
		resp.ErrorCode = kerr.RebootstrapRequired.Code
	}
	return resp
}

// featuresOf returns the features to report to clients. Their epoch is the version of the metadata
// image, which increases with every metadata change, not only with feature changes.
func featuresOf(img *metadata.Image) wire.Features {
	features := wire.Features{Epoch: int64(img.Version)}
	for _, f := range metadata.Features {
		features.Features = append(features.Features, wire.Feature{Name: f.Name, Min: f.Min, Max: f.Max, Finalized: img.FeatureLevel(f.Name)})
	}
	return features
}
