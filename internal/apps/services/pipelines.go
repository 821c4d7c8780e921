package services

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"odradek/chaos"
)

// ParsePipelines parses the value of --expect: FROM:TO:GUARANTEE[,GUARANTEE], or an entry of a
// services file in braces. It returns one pipeline for each target.
func ParsePipelines(text string) ([]chaos.Pipeline, error) {
	if !strings.HasPrefix(text, "{") {
		p, err := chaos.ParsePipeline(text)
		return []chaos.Pipeline{p}, err
	}
	d := document{name: "pipeline"}
	all := d.pipelines(d.parse([]byte(text)))
	return all, d.err
}

// pipelines reads an entry of the list of pipelines. An input must reach every target that "to"
// lists, so each gets a pipeline of its own.
func (d *document) pipelines(n *yaml.Node) (all []chaos.Pipeline) {
	fields := d.fields(n, "a pipeline", "from", "to", "or", "guarantees")
	from := d.end(fields["from"], "from")
	p := chaos.Pipeline{From: from.Topic, FromID: from.ID, FromMatch: from.Match, FromWhere: from.Where, Or: d.ends(fields["or"], "or")}
	for _, guarantee := range d.texts(fields["guarantees"], "guarantees") {
		p.Guarantees = append(p.Guarantees, chaos.Guarantee(guarantee))
	}
	targets := d.ends(fields["to"], "to")
	if p.From == "" || len(targets) == 0 || len(p.Guarantees) == 0 {
		d.fail(n, "a pipeline must have from, to and guarantees")
	}
	for _, to := range targets {
		p.To, p.ToID, p.ToMatch, p.ToWhere = to.Topic, to.ID, to.Match, to.Where
		if err := p.Validate(); err != nil {
			d.fail(n, "%w", err)
		}
		all = append(all, p)
	}
	return all
}

// ends reads one end, or a list of them.
func (d *document) ends(n *yaml.Node, what string) (all []chaos.End) {
	switch value := d.resolve(n); {
	case value == nil:
		return nil
	case value.Kind != yaml.SequenceNode:
		return []chaos.End{d.end(n, what)}
	}
	for _, item := range d.list(n, what) {
		all = append(all, d.end(item, "each item of "+what))
	}
	return all
}

// end reads a topic's name, or a mapping. In a mapping, the key "topic" determines the kind of end.
func (d *document) end(n *yaml.Node, what string) chaos.End {
	if value := d.resolve(n); value == nil || value.Kind == yaml.ScalarNode {
		return chaos.End{Topic: d.text(n, what)}
	}
	fields := d.fields(n, what, "topic", "id", "match", "where")
	end := chaos.End{Topic: d.text(fields["topic"], "topic"), ID: chaos.Field(d.text(fields["id"], "id")), Match: d.text(fields["match"], "match")}
	if end.Topic == "" {
		d.fail(n, "%s must have a topic", what)
	}
	if where := d.settings(fields["where"], "where"); where != nil {
		end.Where = chaos.Filter{}
		for field, text := range where {
			end.Where[chaos.Field(field)] = text
		}
	}
	return end
}
