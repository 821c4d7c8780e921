package serde

import (
	"context"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
)

// foreignTypesMax limits the types that one conversion looks up in the registry.
const foreignTypesMax = 16

// typeResolver resolves extensions and the contents of google.protobuf.Any for one conversion. An envelope
// rarely imports its payloads, so it also finds the message in the subject that has the message's name.
type typeResolver struct {
	*dynamicpb.Types // of the schema and its imports
	ctx              context.Context
	codec            *Codec
	qualifier        string                              // the context of the schema's subject
	foreign          map[string]protoreflect.MessageType // by name; nil if the registry lacks it
}

func (c *Codec) resolver(ctx context.Context, p *protobufFile, subject string) *typeResolver {
	return &typeResolver{Types: p.types, ctx: ctx, codec: c, qualifier: contextOf(subject)}
}

// FindMessageByURL implements protoregistry.MessageTypeResolver.
func (r *typeResolver) FindMessageByURL(url string) (protoreflect.MessageType, error) {
	if found, err := r.Types.FindMessageByURL(url); err == nil {
		return found, nil
	}
	name := url[strings.LastIndexByte(url, '/')+1:]
	found, known := r.foreign[name]
	if !known && len(r.foreign) < foreignTypesMax && protoreflect.FullName(name).IsValid() {
		if r.foreign == nil {
			r.foreign = map[string]protoreflect.MessageType{}
		}
		found = r.lookUp(name)
		r.foreign[name] = found
	}
	if found == nil {
		return nil, protoregistry.NotFound
	}
	return found, nil
}

func (r *typeResolver) lookUp(name string) protoreflect.MessageType {
	subject := r.qualifier + name
	s, err := r.codec.pool.schema(r.ctx, cacheKey{codec: r.codec.id, subject: subject}, func() (*source, error) {
		return r.codec.registry.latest(r.ctx, subject)
	})
	if err != nil || s.protobuf == nil {
		return nil
	}
	found, _ := s.protobuf.types.FindMessageByName(protoreflect.FullName(name))
	return found
}
