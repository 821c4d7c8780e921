package chaos

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"odradek/broker/base/textfile"
)

// planBytesMax limits the size of a plan file. The largest valid schedule, indented, needs a tenth
// of it.
const planBytesMax = 64 << 20

// ReadPlan reads and validates a plan. An error names the line, the field and its valid values.
func ReadPlan(r io.Reader) (Plan, error) {
	text, err := io.ReadAll(io.LimitReader(r, planBytesMax+1))
	if err != nil {
		return Plan{}, fmt.Errorf("plan: %w", err)
	}
	if len(text) > planBytesMax {
		return Plan{}, fmt.Errorf("plan: larger than %d bytes", planBytesMax)
	}
	// Check the version first. A plan of another version may have unknown fields, and reporting
	// those would be misleading.
	var version struct {
		Version *int `json:"odradek_plan"`
	}
	if _, err := textfile.ParseJSON(text, &version, textfile.AnyField); err != nil {
		return Plan{}, fmt.Errorf("plan: %w", err)
	}
	if version.Version == nil {
		return Plan{}, errors.New(`plan: the version field "odradek_plan" is missing`)
	}
	if *version.Version != PlanVersion {
		return Plan{}, fmt.Errorf("plan: odradek_plan %d is not supported: this program reads version %d", *version.Version, PlanVersion)
	}
	var p Plan
	document, err := textfile.ParseJSON(text, &p, textfile.ExactFields)
	if err == nil {
		err = document.Locate(p.Validate())
	}
	if err != nil {
		return Plan{}, fmt.Errorf("plan: %w", err)
	}
	return p, nil
}

// WritePlan writes a plan as indented JSON, for ReadPlan.
func WritePlan(w io.Writer, p Plan) error {
	text, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return fmt.Errorf("plan: %w", err)
	}
	_, err = w.Write(append(text, '\n'))
	return err
}
