package registry

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"uuid"

	"odradek/internal/registry/store"
)

// Refuse implements api.Schemas, for the broker's validation of produced records. It returns a
// rejection reason for each of the given schema identifiers that is not registered under the
// subject.
func (r *Registry) Refuse(ctx context.Context, subject string, schemas []string) (reasons map[string]string, err error) {
	ctx, cancel := context.WithTimeout(ctx, startupWaitMax)
	defer cancel()
	err = r.Query(ctx, func(s *store.State) error {
		reasons = map[string]string{}
		// Ignore the error: an unknown subject has no versions, so every schema is rejected.
		versions, _ := s.Versions(s.Aliased(subject), store.Active)
		for _, each := range schemas {
			if reason := rejectionReason(subject, versions, each); reason != "" {
				reasons[each] = reason
			}
		}
		if len(reasons) > 0 {
			return errSchemaMissing // Query catches up with the topic and retries.
		}
		return nil
	})
	if errors.Is(err, errSchemaMissing) {
		err = nil
	}
	return reasons, err
}

var errSchemaMissing = &store.Error{Code: store.CodeSchemaNotFound, Text: "a schema is missing"}

func rejectionReason(subject string, versions []*store.Version, name string) string {
	if name == "" {
		return fmt.Sprintf("The record has no schema ID; it must use a schema registered under the subject %s", subject)
	}
	if name[0] == 0 {
		id := int(binary.BigEndian.Uint32([]byte(name[1:])))
		if !slices.ContainsFunc(versions, func(v *store.Version) bool { return v.ID == id }) {
			return fmt.Sprintf("Schema %d is not registered under the subject %s", id, subject)
		}
		return ""
	}
	guid := uuid.UUID([]byte(name[1:]))
	if !slices.ContainsFunc(versions, func(v *store.Version) bool { return v.GUID == guid }) {
		return fmt.Sprintf("Schema %s is not registered under the subject %s", guid, subject)
	}
	return ""
}
