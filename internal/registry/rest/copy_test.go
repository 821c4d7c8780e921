package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/internal/admin/serde"
)

// subjects returns a client whose requests fail after it has sent writesMax changes, unless that is negative.
func (f *fixture) subjects(writesMax int) *serde.Subjects {
	return serde.NewSubjects(func(_ context.Context, method, path, body string) (int, string, error) {
		if method != http.MethodGet && writesMax == 0 {
			return 0, "", errors.New("interrupted")
		} else if method != http.MethodGet {
			writesMax--
		}
		status, response := send(f.t, f.url, method+" root "+path, body)
		return status, response, nil
	})
}

func TestCopyKeepsIDsAndCanBeRepeated(t *testing.T) {
	source, target := start(t, ann), start(t, ann)
	const user = `{"id":3,"version":2,"schema":"[\"null\",\"M\"]","references":[{"name":"M","subject":"z/money","version":1}],"metadata":{"properties":{"owner":"ann"}}}`
	source.run(
		step{"PUT root /mode", `{"mode":"IMPORT"}`, 200, ""},
		step{"POST root /subjects/z%2Fmoney/versions", `{"id":100001,"version":1,"schema":"{\"type\":\"fixed\",\"name\":\"M\",\"size\":8}"}`, 200, ""},
		step{"POST root /subjects/a/versions", `{"id":7,"version":1,"schema":"\"null\""}`, 200, ""},
		step{"POST root /subjects/a/versions", user, 200, ""},
		step{"PUT root /mode/:.other:a", `{"mode":"IMPORT"}`, 200, ""},
		step{"POST root /subjects/:.other:a/versions", `{"id":7,"version":5,"schemaType":"JSON","schema":"{}"}`, 200, ""},
		step{"POST root /subjects/gone/versions", `{"id":9,"version":1,"schema":"\"int\""}`, 200, ""},
		step{"PUT root /mode", `{"mode":"READWRITE"}`, 200, ""},
		step{"DELETE root /subjects/gone", "", 200, ""},
		step{"PUT root /config/a", `{"compatibility":"NONE"}`, 200, ""},
		step{"PUT root /config", `{"compatibility":"FULL"}`, 200, ""},
	)
	copyWith := func(writesMax int, dryRun bool) (serde.CopyResult, error) {
		return serde.Copy(t.Context(), source.subjects(0), target.subjects(writesMax), dryRun)
	}
	if plan, err := copyWith(0, true); err != nil || len(plan.Changes) != 9 || plan.Versions != 5 {
		t.Fatalf("the dry run returned %+v and error %v, want five imports, a deletion, two configurations and a mode", plan, err)
	}
	for writesMax := 1; ; writesMax++ {
		result, err := copyWith(writesMax, false)
		if err == nil && len(result.Problems) == 0 {
			break
		} else if writesMax == 20 {
			t.Fatalf("the copy returned %+v and error %v, want it complete", result, err)
		}
	}
	target.run(
		step{"GET root /subjects/a/versions/2", "", 200, `"id":3`},
		step{"GET root /subjects/a/versions/latest", "", 200, `"owner":"ann"`},
		step{"GET root /subjects/:.other:a/versions/5", "", 200, `"id":7`},
		step{"GET root /schemas/ids/9", "", 200, "int"},
		step{"GET root /subjects/gone/versions", "", 404, ""},
		step{"GET root /config", "", 200, "FULL"},
	)
	if again, err := copyWith(0, false); err != nil || len(again.Changes)+len(again.Problems) > 0 {
		t.Errorf("a repeated copy returned %+v and error %v, want nothing to do", again, err)
	}
	target.run(step{"POST root /subjects/a/versions", `{"schema":"\"long\""}`, 200, "100002"})
}

func TestCopyReplacesNoSchemaOfTheTarget(t *testing.T) {
	source, target := start(t, ann), start(t, ann)
	register := func(subject, kind string) step {
		return step{"POST root /subjects/" + subject + "/versions", fmt.Sprintf(`{"schema":"\"%s\""}`, kind), 200, ""}
	}
	source.run(register("a", "int"), register("b", "long"), register("c", "null"))
	target.run(register("a", "string"), register("own", "bytes"))
	result, err := serde.Copy(t.Context(), source.subjects(0), target.subjects(-1), false)
	testutil.Must(t, err)
	if p := result.Problems; len(p) != 2 || !strings.Contains(p[0], "of a (ID 1)") || !strings.Contains(p[1], "of b (ID 2)") {
		t.Errorf("got the problems %q, want the conflicts of a and b", p)
	}
	target.run(step{"GET root /schemas/ids/1", "", 200, "string"}, step{"GET root /schemas/ids/2", "", 200, "bytes"}, step{"GET root /schemas/ids/3", "", 200, "null"}, register("b", "long"))
}

func TestCopyIncludesTheSettingsOfAllScopes(t *testing.T) {
	source, target := start(t, ann), start(t, ann)
	source.run(
		step{"POST root /subjects/a/versions", `{"schema":"\"int\""}`, 200, ""},
		step{"POST root /subjects/:.ctx:b/versions", `{"schema":"\"int\""}`, 200, ""},
		step{"PUT root /config/:.__GLOBAL:", `{"compatibility":"FULL"}`, 200, ""},
		step{"PUT root /config", `{"compatibility":"BACKWARD"}`, 200, ""},
		step{"PUT root /config/:.ctx:", `{"compatibility":"NONE"}`, 200, ""},
		step{"PUT root /config/nickname", `{"alias":"a"}`, 200, ""},
		step{"PUT root /mode/:.ctx:", `{"mode":"READONLY"}`, 200, ""},
	)
	if result, err := serde.Copy(t.Context(), source.subjects(0), target.subjects(-1), false); err != nil || len(result.Problems) > 0 {
		t.Fatalf("the copy returned %+v and error %v, want it complete", result, err)
	}
	target.run(
		step{"GET root /config/:.__GLOBAL:", "", 200, "FULL"},
		step{"GET root /config/a?defaultToGlobal=true", "", 200, "BACKWARD"},
		step{"GET root /config/:.ctx:b?defaultToGlobal=true", "", 200, "NONE"},
		step{"GET root /config/nickname", "", 200, `"alias":"a"`},
		step{"GET root /mode/:.ctx:b?defaultToGlobal=true", "", 200, "READONLY"},
		step{"PUT root /config/a", `{"compatibility":"FORWARD"}`, 200, ""},
	)
	for _, dryRun := range []bool{true, false} {
		if result, err := serde.Copy(t.Context(), source.subjects(0), target.subjects(0), dryRun); err != nil || !strings.Contains(fmt.Sprint(result.Problems), "FORWARD") {
			t.Errorf("the copy returned %+v and error %v, want a problem with the target's own level", result, err)
		}
	}
}

func TestCopyPlansNoImportThatConflicts(t *testing.T) {
	source, target := start(t, ann), start(t, ann)
	source.run(
		step{"POST root /subjects/taken/versions", `{"schema":"\"int\""}`, 200, ""},
		step{"POST root /subjects/lib/versions", `{"schema":"{\"type\":\"fixed\",\"name\":\"M\",\"size\":8}"}`, 200, ""},
		step{"POST root /subjects/user/versions", `{"schema":"[\"null\",\"M\"]","references":[{"name":"M","subject":"lib","version":1}]}`, 200, ""},
	)
	target.run(step{"POST root /subjects/lib/versions", `{"schema":"{\"type\":\"fixed\",\"name\":\"M\",\"size\":4}"}`, 200, ""})
	for _, dryRun := range []bool{true, false} {
		if result, err := serde.Copy(t.Context(), source.subjects(0), target.subjects(-1), dryRun); err != nil || len(result.Changes) > 0 || len(result.Problems) != 3 {
			t.Errorf("the copy returned %+v and error %v, want no change and a problem for each subject", result, err)
		}
	}
}

func TestCopyKeepsEmptyRulesAndMetadata(t *testing.T) {
	source, target := start(t, ann), start(t, ann)
	source.run(step{"POST root /subjects/a/versions", `{"schema":"\"int\"","ruleSet":{},"metadata":{}}`, 200, ""})
	if result, err := serde.Copy(t.Context(), source.subjects(0), target.subjects(-1), false); err != nil || len(result.Problems) > 0 {
		t.Fatalf("the copy returned %+v and error %v, want it complete", result, err)
	}
	target.run(step{"GET root /subjects/a/versions/1", "", 200, `"metadata":{},"ruleSet":{}`})
}

// copyTo copies f's subjects, and fails the test unless the copy is complete.
func (f *fixture) copyTo(target *serde.Subjects) serde.CopyResult {
	f.t.Helper()
	result, err := serde.Copy(context.Background(), f.subjects(0), target, false)
	if err != nil || len(result.Problems) > 0 {
		f.t.Fatalf("the copy returned %+v and error %v, want it complete", result, err)
	}
	return result
}

func TestCopyLeavesTheSettingsOfOtherSubjectsAlone(t *testing.T) {
	source, target := start(t, ann), start(t, ann)
	source.run(step{"POST root /subjects/a/versions", `{"schema":"\"int\""}`, 200, ""}, step{"PUT root /mode", `{"mode":"READONLY"}`, 200, ""})
	target.run(step{"POST root /subjects/own/versions", `{"schema":"\"int\""}`, 200, ""}, step{"PUT root /config", `{"compatibility":"FULL"}`, 200, ""})
	source.copyTo(target.subjects(-1))
	target.run(
		step{"GET root /config/own?defaultToGlobal=true", "", 200, "FULL"},
		step{"GET root /mode/own?defaultToGlobal=true", "", 200, "READWRITE"},
		step{"GET root /config/a?defaultToGlobal=true", "", 200, "BACKWARD"},
		step{"GET root /mode/a?defaultToGlobal=true", "", 200, "READONLY"},
	)
	source.copyTo(target.subjects(0))
	source.run(step{"PUT root /mode", `{"mode":"READWRITE"}`, 200, ""}, step{"PUT root /config/own", `{"alias":"a"}`, 200, ""})
	if result, err := serde.Copy(t.Context(), source.subjects(0), target.subjects(-1), false); err != nil || len(result.Problems) != 1 {
		t.Errorf("the copy returned %+v and error %v, want a problem with the alias", result, err)
	}
	target.run(step{"GET root /config/own", "", 404, ""}, step{"GET root /mode/a?defaultToGlobal=true", "", 200, "READWRITE"})
}

func TestCopyNeedsNoAccessToGlobalSettings(t *testing.T) {
	source, target := start(t, ann), start(t, ann)
	source.run(step{"POST root /subjects/a/versions", `{"schema":"\"int\""}`, 200, ""}, step{"PUT root /config/:.__GLOBAL:", `{"compatibility":"FULL"}`, 200, ""})
	result := source.copyTo(serde.NewSubjects(func(_ context.Context, method, path, body string) (int, string, error) {
		if strings.Contains(path, "__GLOBAL") {
			return http.StatusForbidden, `{"error_code":40301,"message":"denied"}`, nil
		}
		status, response := send(t, target.url, method+" root "+path, body)
		return status, response, nil
	}))
	if !strings.Contains(fmt.Sprint(result), "DESCRIBE") {
		t.Errorf("the copy returned %+v, want it to name the permission", result)
	}
	target.run(step{"GET root /config/a?defaultToGlobal=true", "", 200, "FULL"})
}

func TestCopyReportsAVersionThatOnlyTheTargetHas(t *testing.T) {
	source, target := start(t, ann), start(t, ann)
	first := step{"POST root /subjects/a/versions", `{"schema":"\"int\""}`, 200, ""}
	source.run(first)
	target.run(first, step{"POST root /subjects/a/versions", `{"schema":"\"long\""}`, 200, ""})
	if result, err := serde.Copy(t.Context(), source.subjects(0), target.subjects(0), false); err != nil || !strings.Contains(fmt.Sprint(result.Problems), "version 2 of a") {
		t.Errorf("the copy returned %+v and error %v, want a problem with version 2", result, err)
	}
	target.run(step{"DELETE root /subjects/a/versions/2", "", 200, ""})
	source.copyTo(target.subjects(0))
}

func TestCopyDeletesAtAReadOnlyTarget(t *testing.T) {
	source, target := start(t, ann), start(t, ann)
	readOnly := step{"PUT root /mode", `{"mode":"READONLY"}`, 200, ""}
	source.run(step{"POST root /subjects/a/versions", `{"schema":"\"int\""}`, 200, ""}, readOnly)
	source.copyTo(target.subjects(-1))
	source.run(step{"PUT root /mode", `{"mode":"READWRITE"}`, 200, ""}, step{"DELETE root /subjects/a", "", 200, ""}, readOnly)
	source.copyTo(target.subjects(-1))
	target.run(step{"GET root /subjects/a/versions", "", 404, ""}, step{"GET root /mode/a?defaultToGlobal=true", "", 200, "READONLY"})
}

func TestCopyIncludesTheVersionsOfASubjectThatBecameAnAlias(t *testing.T) {
	source, target := start(t, ann), start(t, ann)
	source.run(
		step{"POST root /subjects/old/versions", `{"schema":"\"int\""}`, 200, `"id":1`},
		step{"POST root /subjects/old/versions", `{"schema":"\"long\""}`, 200, `"id":2`},
		step{"DELETE root /subjects/old/versions/1", "", 200, ""},
		step{"POST root /subjects/older/versions", `{"schema":"\"string\""}`, 200, `"id":3`},
		step{"PUT root /config/old", `{"alias":"older"}`, 200, ""},
	)
	source.copyTo(target.subjects(-1))
	target.run(step{"GET root /schemas/ids/1", "", 200, "int"}, step{"GET root /schemas/ids/2", "", 200, "long"}, step{"GET root /subjects/old/versions/1", "", 200, "string"})
	if again := source.copyTo(target.subjects(0)); len(again.Changes) > 0 || again.Versions != 3 {
		t.Errorf("a repeated copy returned %+v, want three versions and nothing to do", again)
	}

	redirected := start(t, ann)
	redirected.run(step{"PUT root /config/old", `{"alias":"older"}`, 200, ""})
	if result, err := serde.Copy(t.Context(), source.subjects(0), redirected.subjects(-1), false); err != nil || !strings.Contains(fmt.Sprint(result.Problems), "alias at the target") {
		t.Errorf("the copy returned %+v and error %v, want a problem with the target's alias", result, err)
	}
	redirected.run(step{"GET root /subjects/older/versions", "", 200, "[1]"})
}
