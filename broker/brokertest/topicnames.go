package brokertest

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// TopicID returns the ID by which requests refer to a topic, or zero if no running node knows the
// topic.
func (c *Cluster) TopicID(name string) [16]byte {
	if t := c.image().Topic(name); t != nil {
		return t.ID
	}
	return [16]byte{}
}

// withTopicNames returns a copy of a request in which each known topic that has only an ID also has its
// name. The broker must get the original, because some APIs reject a topic that has both.
func withTopicNames(req kmsg.Request, img *metadata.Image) kmsg.Request {
	original := reflect.ValueOf(req).Elem()
	named := reflect.New(original.Type())
	named.Elem().Set(original)
	addTopicNames(named.Elem(), img)
	return named.Interface().(kmsg.Request)
}

// addTopicNames sets the field Topic from the field TopicID, in a struct of package kmsg and in copies
// of its lists.
func addTopicNames(v reflect.Value, img *metadata.Image) {
	for field, list := range v.Fields() {
		if !field.IsExported() || list.Kind() != reflect.Slice || list.Len() == 0 || field.Type.Elem().Kind() != reflect.Struct {
			continue
		}
		list.Set(reflect.AppendSlice(reflect.Zero(field.Type), list))
		for i := range list.Len() {
			addTopicNames(list.Index(i), img)
		}
	}
	id, name := v.FieldByName("TopicID"), v.FieldByName("Topic")
	if !id.IsValid() || !name.IsValid() || !name.IsZero() {
		return
	}
	switch t := img.TopicByID(id.Interface().([16]byte)); {
	case t == nil:
	case name.Kind() == reflect.Pointer:
		name.Set(reflect.ValueOf(new(t.Name)))
	default:
		name.SetString(t.Name)
	}
}
