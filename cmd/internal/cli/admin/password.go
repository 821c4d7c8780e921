package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"odradek/broker/base/textfile"
)

// readPassword returns the first line of a file or, if file is empty, of standard input. On a
// terminal, it prompts twice without echo.
func readPassword(command *cobra.Command, file, what string) (string, error) {
	from, source := command.InOrStdin(), "standard input"
	if file != "" {
		content, err := os.ReadFile(file)
		if err != nil {
			return "", err
		}
		text, err := textfile.Decode(content)
		if err != nil {
			return "", fmt.Errorf("%s: %w", file, err)
		}
		from, source = strings.NewReader(string(text)), file
	} else if terminal, ok := from.(*os.File); ok && term.IsTerminal(int(terminal.Fd())) {
		return promptPassword(command.Context(), terminal, command.ErrOrStderr(), what)
	}
	line, err := bufio.NewReader(from).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	password := strings.TrimRight(line, "\r\n")
	if password == "" {
		return "", fmt.Errorf("%s: the first line must contain the %s, but is empty", source, what)
	}
	return password, nil
}

func promptPassword(ctx context.Context, terminal *os.File, out io.Writer, what string) (string, error) {
	fd := int(terminal.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return "", err
	}
	defer term.Restore(fd, before) // Ctrl-C must not leave echo turned off.
	var entries [2]string
	for i, prompt := range []string{what, "again"} {
		fmt.Fprintf(out, "%s: ", prompt)
		done := make(chan error, 1)
		go func() {
			line, err := term.ReadPassword(fd)
			entries[i] = string(line)
			done <- err
		}()
		select {
		case err = <-done:
		case <-ctx.Done():
			err = ctx.Err()
		}
		fmt.Fprintln(out)
		if err != nil {
			return "", err
		}
	}
	switch {
	case entries[0] == "":
		return "", errors.New("an empty password is not allowed")
	case entries[0] != entries[1]:
		return "", errors.New("the two passwords differ")
	}
	return entries[0], nil
}
