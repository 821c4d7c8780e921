package serde

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"odradek/broker/base/pattern"
	registryjson "odradek/internal/registry/schema/jsonschema"
)

// validatorURL is the address of the bundled schema. Nothing is ever fetched from it.
const validatorURL = "registry:///"

// validator checks JSON against a JSON Schema before it is produced.
//
// Validation can take exponential time if each subschema refers to the next one twice, and the
// jsonschema library has no limit. However, the library checks a subschema's "format" before it
// descends into nested subschemas. The validator uses that as a hook: it gives each subschema a
// custom format that charges the upcoming work to a budget. Once that is spent, a panic ends the
// validation, because the library would continue with the other subschemas after an error.
type validator struct {
	root *jsonschema.Schema

	// These describe the validation in progress.
	ctx       context.Context
	remaining int64
	stepCost  int64
	// backtracked is the time spent in backtracking patterns, and slowPattern the one that exceeded it.
	backtracked time.Duration
	slowPattern string
}

func newValidator(s *source) (*validator, error) {
	// The registry's parser enforces the limits on the size of a schema.
	if _, err := (registryjson.Language{}).Parse(s.Schema, s.references, false); err != nil {
		return nil, err
	}
	document, err := registryjson.Bundle(s.Schema, s.references)
	if err == nil {
		err = checkNumbers(document)
	}
	if err != nil {
		return nil, err
	}
	subschemas := map[*jsonschema.Schema]bool{}
	compiler := jsonschema.NewCompiler()
	compiler.AssertFormat()
	compiler.UseLoader(jsonschema.SchemeURLLoader{}) // which loads nothing
	// All patterns share a budget. The library compiles each of them twice.
	budget := pattern.Budget(4 * pattern.StepsMax)
	v := &validator{}
	compiler.UseRegexpEngine(func(text string) (jsonschema.Regexp, error) { return v.compilePattern(text, &budget), nil })
	compiler.RegisterVocabulary(&jsonschema.Vocabulary{URL: validatorURL, Compile: func(c *jsonschema.CompilerContext, _ map[string]any) (jsonschema.SchemaExt, error) {
		subschemas[c.Enqueue(nil)] = true
		return nil, nil
	}})
	compiler.AssertVocabs()
	if err := compiler.AddResource(validatorURL, document); err != nil {
		return nil, err
	}
	if v.root, err = compiler.Compile(validatorURL); err != nil {
		return nil, err
	}
	if budget < 0 {
		return nil, fmt.Errorf("%w: the schema's patterns are too large", ErrTooExpensive)
	}
	for each := range subschemas {
		v.meter(each)
	}
	return v, nil
}

// stopValidation is the value with which charge panics.
type stopValidation struct{}

// charge ends the validation if its budget is spent or its context is done.
func (v *validator) charge(cost int64) {
	if v.remaining -= cost; v.remaining < 0 || v.ctx.Err() != nil {
		panic(stopValidation{})
	}
}

// validate returns nil if charge has ended the validation.
func (v *validator) validate(value any) error {
	defer func() {
		if cause := recover(); cause != nil && cause != (stopValidation{}) {
			panic(cause)
		}
	}()
	return v.root.Validate(value)
}

// checkNumbers rejects numbers such as 1e999999, which the library would expand to all their digits.
func checkNumbers(value any) error {
	switch v := value.(type) {
	case json.Number:
		if _, _, ok := splitDecimal(string(v)); !ok {
			return fmt.Errorf("%w: the number %.40s has more than %d digits", ErrTooExpensive, string(v), digitsMax)
		}
	case []any:
		for _, each := range v {
			if err := checkNumbers(each); err != nil {
				return err
			}
		}
	case map[string]any:
		for _, each := range v {
			if err := checkNumbers(each); err != nil {
				return err
			}
		}
	}
	return nil
}

// meter installs the budget hook in a subschema (see validator), so that each value validated
// against it is charged to v.remaining.
func (v *validator) meter(s *jsonschema.Schema) {
	dependents := 0
	for _, dependency := range s.Dependencies {
		required, _ := dependency.([]string)
		dependents += len(required)
	}
	for _, required := range s.DependentRequired {
		dependents += len(required)
	}
	fixedCost := 16*len(s.Required) + 64*dependents
	// The library searches the enum before it calls the format hook. Move the enum into an allOf,
	// so that the search is charged first.
	if s.Enum != nil {
		fixedCost += 4 * len(s.Enum.Values)
		s.AllOf, s.Enum = append(s.AllOf, &jsonschema.Schema{DraftVersion: s.DraftVersion, Location: s.Location, Enum: s.Enum}), nil
	}
	steps := 1 + len(s.AllOf) + len(s.AnyOf) + len(s.OneOf) + len(s.Dependencies) + len(s.DependentSchemas) + len(s.DependentRequired)
	format, metered := s.Format, &jsonschema.Format{}
	if format != nil {
		metered.Name = format.Name
	}
	metered.Validate = func(value any) error {
		children := 0
		switch typed := value.(type) {
		case map[string]any:
			children = len(typed) * (1 + len(s.PatternProperties))
		case []any:
			children = len(typed)
		}
		v.charge(int64(fixedCost) + int64(steps+children)*v.stepCost)
		if format != nil {
			return format.Validate(value)
		}
		return nil
	}
	s.Format = metered
}

// encode validates JSON against the schema and appends it in compact form.
func (v *validator) encode(ctx context.Context, to, text []byte, limit int) ([]byte, error) {
	value, err := parseJSON(text)
	if err == nil {
		err = checkNumbers(value)
	}
	if err != nil {
		return nil, err
	}
	// The cost of a step grows with the depth, because each step can allocate an error that holds
	// the path to its value.
	depth, _ := measure(text)
	v.ctx, v.remaining, v.stepCost = ctx, int64(limit), int64(scalarBytes+16*depth)
	v.backtracked, v.slowPattern = 0, ""
	err = v.validate(value)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if v.remaining < 0 {
		return nil, overBudget(limit)
	}
	if v.slowPattern != "" {
		return nil, fmt.Errorf("%w: matching the pattern %.200q needs too much time or memory", ErrTooExpensive, v.slowPattern)
	}
	if failure, ok := errors.AsType[*jsonschema.ValidationError](err); ok {
		return nil, fmt.Errorf("%.500s", likeliestCause(failure).Error())
	}
	out := bytes.NewBuffer(to)
	err = json.Compact(out, text)
	return out.Bytes(), err
}

// likeliestCause returns the error that gets furthest into the data. Of several alternatives, that is
// the one which the writer has meant.
func likeliestCause(failure *jsonschema.ValidationError) *jsonschema.ValidationError {
	if len(failure.Causes) == 0 {
		return failure
	}
	rank := func(e *jsonschema.ValidationError) int {
		switch wrong, isType := e.ErrorKind.(*kind.Type); {
		case !isType:
			return 3*len(e.InstanceLocation) + 2
		case !slices.Equal(wrong.Want, []string{"null"}):
			return 3*len(e.InstanceLocation) + 1
		}
		return 3 * len(e.InstanceLocation)
	}
	best := likeliestCause(failure.Causes[0])
	for _, each := range failure.Causes[1:] {
		if cause := likeliestCause(each); rank(cause) > rank(best) {
			best = cause
		}
	}
	return best
}
