package records

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/browse"
	"odradek/internal/admin/serde"
)

// filterOptions selects records by their contents, with the console's search.
type filterOptions struct {
	key, text string
	headers   []string

	view       browse.View
	conditions []func(*kgo.Record) bool
	// registryErr is set once the registry has failed. The search then sees undecoded data, and
	// would miss records.
	registryErr error
}

func (o *filterOptions) addFlags(command *cobra.Command, verb string) {
	flags := command.Flags()
	flags.StringVar(&o.key, "key", "", verb+" only records with exactly this key")
	flags.StringArrayVar(&o.headers, "header", nil, verb+" only records with this header, KEY or KEY=VALUE; may be repeated")
	flags.StringVar(&o.text, "contains", "", verb+" only records with this text in the key, value or headers, in any letter case")
}

// prepare builds the conditions. codec is nil without a schema registry.
func (o *filterOptions) prepare(command *cobra.Command, codec *serde.Codec) error {
	view := &o.view
	if codec != nil {
		ctx := context.WithoutCancel(command.Context())
		view.Schemas = func(r *kgo.Record, part serde.Part) (serde.Decoded, error) {
			decoded, err := codec.Decode(ctx, r, part)
			if errors.Is(err, remote.ErrRegistryAccess) {
				o.registryErr = err
			}
			return decoded, err
		}
	}
	if command.Flags().Changed("key") {
		o.conditions = append(o.conditions, func(r *kgo.Record) bool { return view.Equals(r, serde.Key, o.key) })
	}
	for _, header := range o.headers {
		key, value, hasValue := strings.Cut(header, "=")
		o.conditions = append(o.conditions, func(r *kgo.Record) bool {
			return slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool {
				return h.Key == key && (!hasValue || browse.View{}.Equals(&kgo.Record{Value: h.Value}, serde.Value, value))
			})
		})
	}
	if o.text != "" {
		contains, err := browse.Filter{Text: o.text}.Matcher(*view)
		if err != nil {
			return fmt.Errorf("--contains: %w", err)
		}
		o.conditions = append(o.conditions, contains)
	}
	return nil
}

func (o *filterOptions) matches(r *kgo.Record) (bool, error) {
	for _, holds := range o.conditions {
		if !holds(r) {
			return false, o.registryErr
		}
	}
	return true, nil
}
