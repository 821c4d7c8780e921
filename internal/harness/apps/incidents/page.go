package incidents

import (
	_ "embed"
	"html/template"
	"io"

	"odradek/reports"
)

//go:embed page.html
var pageText string

// WritePage writes the checklist as an HTML page. subject names the services, and checks states what
// a verdict means.
func (c Checklist) WritePage(w io.Writer, subject, checks string) error {
	page, err := template.New("page").Parse(pageText)
	if err != nil {
		return err
	}
	return page.Execute(w, map[string]any{"Subject": subject, "Checks": checks, "List": c, "Style": template.CSS(reports.Style())})
}
