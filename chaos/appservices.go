package chaos

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A Service is one program of an app. Its instances are named NAME-1, NAME-2 and so on, and the host
// name NAME resolves to one that is running.
type Service struct {
	Name      string `json:"name"`
	Instances int    `json:"instances"`
	// Unmodified is set for a program that does not use package sim/app. Args are then its command
	// line, and it is restarted if it exits with an error.
	Unmodified bool `json:"unmodified,omitempty"`
	// Args are the arguments of each instance, and Env its environment variables.
	Args []string          `json:"args,omitempty"`
	Env  map[string]string `json:"env,omitempty"`
}

// AppService is the name of the only service of an app that lists no services.
const AppService = "app"

// The rules by which instances are supervised, in simulations and on real processes.
const (
	// AppRestartDelay is how long an unmodified program stays down after it exits with an error.
	AppRestartDelay = time.Second
	// AppLateErrorsMax is how many such exits after the heal phase count as a crash loop. One may
	// still be caused by a fault, if the program has long timeouts.
	AppLateErrorsMax = 3
	// AppStopTime is how long an instance may take to exit at the end of the run. It is the default
	// grace period of Kubernetes.
	AppStopTime = 30 * time.Second
)

// An Instance is one copy of a service.
type Instance struct {
	Name    string // for example "billing-2"
	Number  int    // counted from 1 within the service
	Service Service
}

// InstanceName returns the name of a service's instance. An empty service means AppService.
func InstanceName(service string, number int) string {
	return cmp.Or(service, AppService) + "-" + strconv.Itoa(number)
}

// serviceOf returns the NAME of a machine named NAME-N, or "" if the name has another form.
func serviceOf(machine string) string {
	name, ok := strings.CutSuffix(strings.TrimRight(machine, "0123456789"), "-")
	if !ok {
		return ""
	}
	return name
}

// AllServices returns the app's services. There is at least one.
func (a *App) AllServices() []Service {
	if len(a.Services) > 0 {
		return a.Services
	}
	return []Service{{Name: AppService, Instances: a.Instances, Unmodified: a.Unmodified, Args: a.Args, Env: a.Env}}
}

// AllInstances returns the instances of all services, in the order of the services.
func (a *App) AllInstances() (all []Instance) {
	for _, s := range a.AllServices() {
		for number := 1; number <= min(s.Instances, instancesMax); number++ {
			all = append(all, Instance{Name: InstanceName(s.Name, number), Number: number, Service: s})
		}
	}
	return all
}

// AllUnmodified reports whether none of the services uses package sim/app.
func (a *App) AllUnmodified() bool {
	return !slices.ContainsFunc(a.AllServices(), func(s Service) bool { return !s.Unmodified })
}

func (a *App) hasInstance(name string) bool {
	return slices.ContainsFunc(a.AllInstances(), func(in Instance) bool { return in.Name == name })
}

func (a *App) hasService(name string) bool {
	return slices.ContainsFunc(a.AllServices(), func(s Service) bool { return s.Name == name })
}

// instancesMax is the maximum number of instances of an app, in all services together.
const instancesMax = 32

// serviceName matches the names that work as host names. With the suffix of an instance, they fit
// the 63 characters of a DNS label.
var serviceName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[a-z]([a-z0-9_-]{0,58}[a-z0-9])?$`) })

// reservedNames belong to the other machines of a run, or select the peers of a network fault.
var reservedNames = []string{nodeService, PeerAll, PeerBrokers, "localhost", "input", "setup", "hand-over"}

// nodeService is the NAME in the names of the brokers, such as node-2.
const nodeService = "node"

func (a *App) checkServices() error {
	if len(a.Services) == 0 {
		return a.AllServices()[0].check()
	}
	if a.Instances != 0 || a.Unmodified || len(a.Args)+len(a.Env) > 0 {
		return errors.New("services cannot be combined with instances, unmodified, args or env: set those for each service")
	}
	total := 0
	for i, s := range a.Services {
		err := s.check()
		switch total += s.Instances; {
		case err != nil:
		case slices.ContainsFunc(a.Services[:i], func(other Service) bool { return other.Name == s.Name }):
			err = fmt.Errorf("duplicate service name %q", s.Name)
		case total > instancesMax:
			err = fmt.Errorf("all services together may have at most %d instances, got %d", instancesMax, total)
		case serviceOf(s.Name) == nodeService || a.hasService(serviceOf(s.Name)):
			err = fmt.Errorf("the name %q has the form of an instance of %s", s.Name, serviceOf(s.Name))
		}
		if err != nil {
			return fmt.Errorf("services[%d]: %w", i, err)
		}
	}
	return nil
}

func (s Service) check() error {
	switch {
	case !serviceName().MatchString(s.Name):
		return fmt.Errorf("a service name must be 1 to 60 characters from a-z, 0-9, '_' and '-', start with a letter, and end with a letter or digit, got %q", s.Name)
	case slices.Contains(reservedNames, s.Name):
		return fmt.Errorf("a service name must not be one of %s, got %q", strings.Join(reservedNames, ", "), s.Name)
	case s.Instances < 1 || s.Instances > instancesMax:
		return fmt.Errorf("instances must be between 1 and %d, got %d", instancesMax, s.Instances)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Env)) {
		if name == "" || strings.ContainsAny(name, "=\x00") {
			return fmt.Errorf("env: a name must not be empty or contain '=' or NUL, got %q", name)
		}
	}
	return nil
}
