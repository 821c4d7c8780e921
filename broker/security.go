package broker

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/protocol/problem"
	"odradek/broker/sasl"
	"odradek/broker/secure"
	"odradek/broker/server"
)

// listenerSecurity holds a listener's security settings, which can change while the node runs.
type listenerSecurity struct {
	server *server.Server // nil for a network on which this node dials
	tls    secure.TLSNet  // nil without encryption

	mu       sync.Mutex          // guards the following fields, which followSecurity changes
	listener config.Listener     // with the current settings
	tokens   secure.TokenChecker // nil without OAUTHBEARER
}

// current returns the current settings.
func (g *listenerSecurity) current() (config.Listener, secure.TokenChecker) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.listener, g.tokens
}

// trackSecurity registers a listener for dynamic changes of its security settings, and for the
// certificate expiry metric.
func (b *Broker) trackSecurity(l config.Listener, s *server.Server, encrypted secure.TLSNet) *listenerSecurity {
	g := &listenerSecurity{listener: l, server: s, tls: encrypted}
	b.security = append(b.security, g)
	if expirer, ok := encrypted.(secure.Expirer); ok {
		b.metrics.certificates[l.Name] = expirer
	}
	return g
}

// setTokenChecker replaces the token checker. tokens may be nil.
func (g *listenerSecurity) setTokenChecker(tokens secure.TokenChecker) {
	_, old := g.current()
	if tokens == old {
		return
	}
	if tokens != nil {
		tokens.Start(old)
	}
	g.stopLoadingKeys()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tokens = tokens
}

func (g *listenerSecurity) stopLoadingKeys() {
	_, tokens := g.current()
	if loader, ok := tokens.(secure.KeyLoader); ok {
		loader.Stop()
	}
}

// checkToken uses the current token checker, also if a connection that is older re-authenticates. The
// keys of a replaced checker are no longer reloaded.
func (g *listenerSecurity) checkToken(token string) (*sasl.Identity, error) {
	_, tokens := g.current()
	if tokens == nil {
		return nil, errors.New("the listener accepts no tokens")
	}
	return tokens.Check(token)
}

// missingTokenKeys returns why a listener can't verify any token, or nil.
func (b *Broker) missingTokenKeys() error {
	for _, g := range b.security {
		l, tokens := g.current()
		if loader, ok := tokens.(secure.KeyLoader); ok {
			if err := loader.MissingKeys(); err != nil {
				return fmt.Errorf("listener %s has no token signing keys: %s", l.Name, strings.ReplaceAll(err.Error(), "\n", "; "))
			}
		}
	}
	return nil
}

func (b *Broker) tokenProblems() []problem.Problem {
	if err := b.missingTokenKeys(); err != nil {
		return []problem.Problem{{Kind: problem.TokenKeysMissing, Detail: err.Error()}}
	}
	return nil
}

var (
	errNoTLS   = errors.New("this node was started without TLS")
	errNoOAuth = errors.New("this node was started without OAUTHBEARER")
)

// network returns the network of a listener. The second result is the same network if it uses TLS,
// and otherwise nil.
func (b *Broker) network(l config.Listener) (env.Net, secure.TLSNet, error) {
	if l.TLS == nil {
		return b.options.Env.Net, nil, nil
	}
	if b.options.TLS == nil {
		return nil, nil, errNoTLS
	}
	encrypted, err := b.options.TLS(b.options.Env.Net, *l.TLS, b.loggers.Logger("server").With("listener", l.Name))
	return encrypted, encrypted, err
}

// followSecurity applies dynamic changes of certificates and users to the listeners.
func (b *Broker) followSecurity(img *metadata.Image, delta *metadata.Delta) {
	if !slices.ContainsFunc(delta.Configs, func(r metadata.ConfigResource) bool { return r.Type == metadata.ResourceBroker }) {
		return
	}
	layers := b.layers(img)
	for _, g := range b.security {
		updated, err := layers.Secured(g.listener)
		if err == nil {
			err = b.updateSecurity(g, updated)
		}
		if err != nil {
			b.loggers.Logger("server").Error("a listener's changed security settings can't be used, and the old ones stay", "listener", g.listener.Name, "error", err)
		}
	}
}

// updateSecurity applies new settings to a listener. After an error, the old settings remain in
// effect.
func (b *Broker) updateSecurity(g *listenerSecurity, updated config.Listener) error {
	if reflect.DeepEqual(updated, g.listener) {
		return nil
	}
	tokens, err := g.tokens, error(nil)
	if g.server != nil && !reflect.DeepEqual(tokenSettings(updated), tokenSettings(g.listener)) {
		tokens, err = b.openTokens(updated)
	}
	if err == nil && g.tls != nil {
		err = g.tls.Set(*updated.TLS)
	}
	if err != nil {
		return err
	}
	g.setTokenChecker(tokens)
	if g.server != nil {
		g.server.SetAuthentication(b.authentication(updated, g))
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.listener = updated
	return nil
}

// tokenSettings returns a listener's OAuth settings, or nil if it accepts no tokens.
func tokenSettings(l config.Listener) *config.OAuth {
	if l.SASL == nil {
		return nil
	}
	return l.SASL.OAuth
}

// openTokens creates a listener's token checker, or returns nil if it accepts no tokens.
func (b *Broker) openTokens(l config.Listener) (secure.TokenChecker, error) {
	settings := tokenSettings(l)
	if settings == nil {
		return nil, nil
	}
	if b.options.OAuth == nil {
		return nil, errNoOAuth
	}
	return b.options.OAuth(*settings, b.loggers.Logger("server").With("listener", l.Name))
}

// checkListeners validates a proposed change of this node's dynamic configuration against its
// listeners, without applying it.
func (b *Broker) checkListeners(set map[string]string) error {
	img := b.controller.Image()
	own := maps.Clone(img.Config(metadata.ConfigResource{Type: metadata.ResourceBroker, Name: strconv.Itoa(int(b.node.ID))}))
	if own == nil {
		own = map[string]string{}
	}
	maps.Copy(own, set)
	layers := b.options.Static.Layers(img.Config(metadata.ConfigResource{Type: metadata.ResourceBroker}), own)
	for _, l := range b.node.Listeners {
		touched := func(key string) bool { return strings.HasPrefix(key, "listener.name."+strings.ToLower(l.Name)+".") }
		if !slices.ContainsFunc(slices.Collect(maps.Keys(set)), touched) {
			continue
		}
		updated, err := layers.Secured(l)
		if err == nil {
			_, _, err = b.network(updated)
		}
		if err == nil {
			_, err = b.openTokens(updated)
		}
		if err != nil {
			return fmt.Errorf("listener %s: %w", l.Name, err)
		}
	}
	return nil
}

// authentication returns a listener's SASL configuration, or nil if it does not use SASL. g
// validates OAUTHBEARER tokens.
func (b *Broker) authentication(listener config.Listener, g *listenerSecurity) *server.Authentication {
	if listener.SASL == nil {
		return nil
	}
	a := &server.Authentication{FrameBytesMax: int(listener.SASL.RequestBytesMax), FailureDelay: listener.SASL.FailureDelay}
	for _, m := range listener.SASL.Mechanisms {
		newExchange := func() sasl.Exchange { return b.newPasswordExchange(m.Name, g) }
		if m.Name == sasl.OAuthBearer {
			newExchange = func() sasl.Exchange { return sasl.NewOAuthBearer(g.checkToken) }
		}
		a.Mechanisms = append(a.Mechanisms, sasl.Mechanism{Name: m.Name, SessionMax: m.SessionMax, Begin: newExchange})
	}
	return a
}

// warnOfOpenListeners logs the listeners that other machines can use without authentication.
func (b *Broker) warnOfOpenListeners() {
	var open []string
	for _, l := range b.node.Listeners {
		if isOpenToNetwork(l) {
			open = append(open, l.Name)
		}
	}
	if !b.hasPrivateController() && b.isNode("") {
		l := b.node.Quorum
		if b.node.Controller != nil {
			l = *b.node.Controller
		} else { // the port is not in listeners, so the address identifies it
			address, _ := b.controllerAddresses()
			l.Host, _, _ = net.SplitHostPort(address)
			l.Name = "controller port " + address
		}
		if isOpenToNetwork(l) {
			open = append(open, l.Name)
		}
	}
	if len(open) > 0 {
		b.loggers.Logger("server").Warn("everyone who can reach these listeners can use them: they ask for no authentication", "listeners", strings.Join(open, ","))
	}
}

func isOpenToNetwork(l config.Listener) bool {
	certified := l.TLS != nil && l.TLS.ClientAuth == "required"
	return l.SASL == nil && !certified && !l.IsLocal()
}
