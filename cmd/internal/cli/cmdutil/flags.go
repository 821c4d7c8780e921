// Package cmdutil has helpers for flags, input files, output and exit codes that all commands
// share. It does not connect to a cluster; package remote does.
package cmdutil

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// NoArgs rejects positional arguments. Its error suggests a flag, because a stray argument is
// usually a value whose flag was omitted.
func NoArgs(command *cobra.Command, arguments []string) error {
	if err := NoStraySecret(command, arguments); err != nil || len(arguments) == 0 {
		return err
	}
	return fmt.Errorf("unexpected argument %q: names must follow a flag, such as --topic NAME", arguments[0])
}

// DefaultVerb is the annotation of a command that names its action flag if none is given.
const DefaultVerb = "default-verb"

// CheckActionFlags rejects flags that do not apply to the selected action, such as --list or
// --describe. uses maps the name of a flag to a space-separated list of the actions that accept it.
//
// --output and the harmless flags cause only a warning, because scripts pass them to every action.
func CheckActionFlags(command *cobra.Command, uses map[string]string, harmless ...string) (err error) {
	flags := command.Flags()
	flags.Visit(func(f *pflag.Flag) {
		switch actions := strings.Fields(uses[f.Name]); {
		case err != nil, len(actions) == 0, slices.ContainsFunc(actions, flags.Changed):
		case f.Name != "output" && !slices.Contains(harmless, f.Name):
			err = fmt.Errorf("--%s can only be used with --%s", f.Name, strings.Join(actions, ", --"))
		case f.Value.String() != f.DefValue:
			fmt.Fprintf(command.ErrOrStderr(), "odradek: warning: --%s applies only to --%s\n", f.Name, strings.Join(actions, ", --"))
		}
	})
	return err
}

// IfReading returns flags if the action is --list or --describe, where ignoring them is harmless.
func IfReading(command *cobra.Command, flags ...string) []string {
	if command.Flags().Changed("list") || command.Flags().Changed("describe") {
		return flags
	}
	return nil
}

// forwardingFlag is the pflag.Value that Forward returns.
type forwardingFlag struct {
	flags         *pflag.FlagSet
	name, pattern string
}

// Forward returns the value for a shorthand flag. Setting the shorthand sets the flag called name
// to pattern, with % replaced by the shorthand's argument.
func Forward(flags *pflag.FlagSet, name, pattern string) pflag.Value {
	return forwardingFlag{flags, name, pattern}
}

func (f forwardingFlag) Set(text string) error {
	return f.flags.Set(f.name, strings.Replace(f.pattern, "%", text, 1))
}

func (f forwardingFlag) String() string { return "" }

func (f forwardingFlag) Type() string { return "string" }

// TimeoutFlag adds --timeout, which is the equivalent of --wait in Kafka's tools.
func TimeoutFlag(flags *pflag.FlagSet) {
	flags.Var(Forward(flags, "wait", "%ms"), "timeout", "like --wait, but in milliseconds")
}

// Alias accepts alternative flag names, such as older ones of Kafka's tools. names maps each alias
// to its flag.
func Alias(flags *pflag.FlagSet, names map[string]string) {
	flags.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if known := names[name]; known != "" {
			name = known
		}
		return pflag.NormalizedName(name)
	})
}

// TopicPattern compiles a regular expression that must match entire topic names. As in Kafka's
// tools, a comma separates alternatives.
func TopicPattern(flag, text string) (*regexp.Regexp, error) {
	pattern, err := regexp.Compile("^(?:" + strings.ReplaceAll(strings.Trim(text, `"' `), ",", "|") + ")$")
	if err != nil {
		return nil, fmt.Errorf("--%s must be a topic name or a regular expression, got %q: %w", flag, text, err)
	}
	return pattern, nil
}

// Require marks flags as required. It panics if the command lacks one of them.
func Require(command *cobra.Command, flags ...string) {
	for _, flag := range flags {
		if err := command.MarkFlagRequired(flag); err != nil {
			panic(err)
		}
	}
}
