// Package junit writes test reports in the JUnit XML format, which CI systems display.
package junit

import (
	"encoding/xml"
	"os"
	"slices"
)

// A Case is the result of one test. It has passed unless Failure, Error or Skipped is set.
type Case struct {
	Name    string   `xml:"name,attr"`
	Class   string   `xml:"classname,attr"`
	Seconds float64  `xml:"time,attr"`
	Failure *Problem `xml:"failure"` // the test found a defect
	Error   *Problem `xml:"error"`   // the test has no result
	Skipped *Skip    `xml:"skipped"`
	Output  string   `xml:"system-out,omitempty"`
}

// A Problem explains why a case did not pass.
type Problem struct {
	Message string `xml:"message,attr"`
	Type    string `xml:"type,attr"`
	Text    string `xml:",chardata"` // not CDATA, in which encoding/xml keeps invalid characters
}

// A Skip explains why a case does not apply.
type Skip struct {
	Message string `xml:"message,attr"`
}

type suite struct {
	Name     string `xml:"name,attr"`
	Tests    int    `xml:"tests,attr"`
	Failures int    `xml:"failures,attr"`
	Errors   int    `xml:"errors,attr"`
	Skipped  int    `xml:"skipped,attr,omitempty"`
	Cases    []Case `xml:"testcase"`
}

// WriteFile writes a report with one suite, whose name is also the class of its cases. Strings may
// contain any bytes: those that XML does not allow become U+FFFD.
func WriteFile(file, suiteName string, cases []Case) error {
	s := suite{Name: suiteName, Tests: len(cases)}
	for _, c := range cases {
		c.Class = suiteName
		s.Cases = append(s.Cases, c)
		if c.Failure != nil {
			s.Failures++
		}
		if c.Skipped != nil {
			s.Skipped++
		}
		if c.Error != nil {
			s.Errors++
		}
	}
	text, err := xml.MarshalIndent(struct {
		XMLName xml.Name `xml:"testsuites"`
		Suite   suite    `xml:"testsuite"`
	}{Suite: s}, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(file, slices.Concat([]byte(xml.Header), text, []byte("\n")), 0o644)
}
