package incidents

import (
	_ "embed"
	"html/template"
	"io"
	"strings"

	"odradek/reports"
)

//go:embed page.html
var pageText string

// SetTimeline adds the page of the incident's run, which WritePage embeds.
func (o *Outcome) SetTimeline(run reports.Run) error {
	var page strings.Builder
	run.Title = "Incident " + o.Name
	err := reports.Write(&page, run)
	// Without a base, the links within an embedded page would load the enclosing one.
	o.Timeline = strings.Replace(page.String(), "<head>", `<head><base href="about:srcdoc">`, 1)
	return err
}

// WritePage writes the checklist as an HTML page. subject names the services, and checks states what
// a verdict means.
func (c Checklist) WritePage(w io.Writer, subject, checks string) error {
	page, err := template.New("page").Parse(pageText)
	if err != nil {
		return err
	}
	return page.Execute(w, map[string]any{"Subject": subject, "Checks": checks, "List": c, "Style": template.CSS(reports.Style())})
}
