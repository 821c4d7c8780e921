package services

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
)

const envFile = "\ufeff# comment\r\n" + `
export PLAIN = a b#c # comment
EMPTY= # comment
HASH=#1
DOUBLE="a\n\"b\" # c" # comment
SINGLE='${HOME}\n
b'
OVERRIDDEN=file`

func TestEnvironmentOverridesEnvFile(t *testing.T) {
	want := map[string]string{"PLAIN": "a b#c", "EMPTY": "", "HASH": "#1", "DOUBLE": "a\n\"b\" # c", "SINGLE": "${HOME}\\n\nb", "OVERRIDDEN": "own"}
	for _, value := range []string{"users.jsonl", "[users.jsonl]"} {
		file, err := readFiles("services: {a: {package: ., environment: {OVERRIDDEN: own}, env_file: "+value+"}}", envFile)
		testutil.Must(t, err)
		if got := file.App.Services[0].Env; !maps.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", value, got, want)
		}
	}
}

func TestRestartPolicy(t *testing.T) {
	file, err := readFiles("services: {a: {package: ., restart: always}, b: {package: ., restart: on-failure}, c: {package: .}}", "")
	testutil.Must(t, err)
	if got := file.External.RestartAlways; !slices.Equal(got, []string{"a"}) {
		t.Errorf("%q are always restarted, want only a", got)
	}
	if _, err := readFiles("services: {a: {package: ., restart: never}}", ""); err == nil || !strings.Contains(err.Error(), "on-failure or always") {
		t.Errorf("got the error %v, want one that lists the policies", err)
	}
}

func FuzzParseEnv(f *testing.F) {
	f.Add(strings.TrimPrefix(envFile, "\ufeff"))
	f.Fuzz(func(t *testing.T, text string) {
		env := map[string]string{}
		if ParseEnv("env", text, env) == nil && len(env) > strings.Count(text, "=") {
			t.Errorf("got %q, want at most one variable per assignment", env)
		}
	})
}

func TestMisspelledPlaceholdersAreReported(t *testing.T) {
	for want, texts := range map[string][]string{
		"error":   {"{boostrap}", "--brokers={BOOTSTRAP}", "http://{adress:a}/", "{prot:a-1}"},
		"warning": {"{prot}", "{instnace}", "kcat -b {boostrap}", "{address: a}", `print(f"{BOOTSTRAP}")`},
		"":        {"{bootstrap} {port:a} {ca}", "${BOOTSTRAP}", "{{.Port}}", `{"port":1}`, "{port: 80}", "{print}", "/{id}", "{a,b}"},
	} {
		for _, text := range texts {
			file, err := readFiles(fmt.Sprintf("services: {a: {command: [a, %q]}}", text), "")
			testutil.Must(t, err)
			var log strings.Builder
			if err := file.CheckSpelling(Overrides{}, &log); err != nil {
				fmt.Fprint(&log, "error: ", err)
			}
			if got, _, _ := strings.Cut(log.String(), ": deploy/services.yaml:1: service a: {"); got != want {
				t.Errorf("%s: got %q, want %q", text, log.String(), want)
			}
		}
	}
}

func TestErrorsNameInvisibleCharacters(t *testing.T) {
	for character, want := range map[string]string{"\t": "tab", "\u00a0": "non-breaking space"} {
		for i := range example {
			if example[i] != ' ' {
				continue
			}
			_, err := readFiles(example[:i]+character+example[i+1:], exampleRecords)
			if err != nil && !strings.Contains(err.Error(), want) || err == nil && want != "tab" {
				t.Errorf("before %.20q: got the error %v, want one that names the %s", example[i+1:], err, want)
			}
		}
	}
}

func TestSimulationRejectsWhatItCannotHonour(t *testing.T) {
	for text, want := range map[string]string{
		"services: {a: {image: a}}":                                    "cannot run the image of a",
		"services: {a: {package: .}}\ndependencies: {db: {image: db}}": "cannot run the image of db",
		"services: {a: {package: ., working_dir: ..}}":                 "working_dir must be a relative path within",
	} {
		file, err := readFiles(text, "")
		testutil.Must(t, err)
		if err := file.CheckSimulation(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want %q", text, err, want)
		}
	}
}
