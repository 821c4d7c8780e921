package simulator

import (
	"github.com/spf13/cobra"

	"odradek/chaos"
	"odradek/chaos/proc"
	"odradek/internal/driver"
)

func (o *chaosOptions) registerControl(command *cobra.Command) {
	command.Flags().StringVar(&o.control, "control", "", "start the nodes with this driver, to test another broker or version; "+
		"it is run as COMMAND prepare | status | start N | disk N JSON (needs Linux)")
	for _, other := range []string{"target", "hosts", "app", "services"} {
		command.MarkFlagsMutuallyExclusive("control", other)
	}
}

// prepareDriver returns the driver of --control, or nil without that flag. It adapts a generated
// plan to the driver, and rejects any other plan that the driver cannot run.
func (o *chaosOptions) prepareDriver(command *cobra.Command, plan *chaos.Plan) (*driver.Driver, error) {
	if !command.Flags().Changed("control") {
		return nil, nil
	}
	d, err := driver.Prepare(command.Context(), o.control)
	if err != nil {
		return nil, err
	}
	if o.planFile == "" && o.scenario == "" {
		*plan = proc.ForDriver(*plan, d)
	}
	return d, proc.CheckForDriver(*plan, d)
}
