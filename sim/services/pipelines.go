package services

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"odradek/broker/base/yamlfile"
	"odradek/chaos"
)

// ParsePipelines parses the value of --expect: FROM:TO:GUARANTEE[,GUARANTEE], or an entry of a
// services file in braces. It returns one pipeline for each target.
func ParsePipelines(text string) ([]chaos.Pipeline, error) {
	if !strings.HasPrefix(text, "{") {
		p, err := chaos.ParsePipeline(text)
		return []chaos.Pipeline{p}, err
	}
	r := reader{Document: yamlfile.Document{Name: "pipeline"}}
	all := r.pipelines(r.Parse([]byte(text)))
	return all, r.Err
}

// pipelines reads an entry of the list of pipelines. An input must reach every target that "to"
// lists, so each gets a pipeline of its own.
func (r *reader) pipelines(n *yaml.Node) (all []chaos.Pipeline) {
	fields := r.Fields(n, "a pipeline", "from", "to", "or", "guarantees")
	from := r.end(fields["from"], "from")
	p := chaos.Pipeline{From: from.Topic, FromID: from.ID, FromMatch: from.Match, FromWhere: from.Where, Or: r.ends(fields["or"], "or")}
	for _, guarantee := range r.Texts(fields["guarantees"], "guarantees") {
		p.Guarantees = append(p.Guarantees, chaos.Guarantee(guarantee))
	}
	targets := r.ends(fields["to"], "to")
	if p.From == "" || len(targets) == 0 || len(p.Guarantees) == 0 {
		r.Fail(n, "a pipeline must have from, to and guarantees")
	}
	for _, to := range targets {
		p.To, p.ToID, p.ToMatch, p.ToWhere = to.Topic, to.ID, to.Match, to.Where
		if err := p.Validate(); err != nil {
			r.Fail(n, "%w", err)
		}
		all = append(all, p)
	}
	return all
}

// ends reads one end, or a list of them.
func (r *reader) ends(n *yaml.Node, what string) (all []chaos.End) {
	switch value := r.Resolve(n); {
	case value == nil:
		return nil
	case value.Kind != yaml.SequenceNode:
		return []chaos.End{r.end(n, what)}
	}
	for _, item := range r.List(n, what) {
		all = append(all, r.end(item, "each item of "+what))
	}
	return all
}

// end reads a topic's name, or a mapping. In a mapping, the key "topic" determines the kind of end.
func (r *reader) end(n *yaml.Node, what string) chaos.End {
	if value := r.Resolve(n); value == nil || value.Kind == yaml.ScalarNode {
		return chaos.End{Topic: r.Text(n, what)}
	}
	fields := r.Fields(n, what, "topic", "id", "match", "where")
	end := chaos.End{Topic: r.Text(fields["topic"], "topic"), ID: chaos.Field(r.Text(fields["id"], "id")), Match: r.Text(fields["match"], "match")}
	if end.Topic == "" {
		r.Fail(n, "%s must have a topic", what)
	}
	if where := r.Settings(fields["where"], "where"); where != nil {
		end.Where = chaos.Filter{}
		for field, text := range where {
			end.Where[chaos.Field(field)] = text
		}
	}
	return end
}
