# Targets that list the targets and generate documentation.

# The groups of make help, as TITLE=PATTERN. A target is listed in the first group whose pattern matches its name.
HELP_GROUPS := Build and install=help|build|install|uninstall|release|docs|clean;$\
  Simulate and run=sim|sims|regression.*|safeguards|mutants.*|chaos|cluster;$\
  Test=test|test-.*|check|lint|race.*|stress|properties|fuzz.*|vulncheck|counts;$\
  Test end to end=e2e|day-two|scale|.*-test|console-images;$\
  Check compatibility with Kafka=compat.*|differential.*|franz-go|kafka-.*;$\
  Measure=bench.*|lasting-faults|growth|speed;$\
  Other=.*

help: ## list the targets
	@awk -F':.*## ' -v groups='$(HELP_GROUPS)' 'BEGIN { n = split(groups, group, ";") } \
	  /^[a-z0-9-]+:.*## / { for (i = 1; i <= n; i++) { split(group[i], part, "="); title[i] = part[1]; \
	    if ($$1 ~ "^(" part[2] ")$$") { text[i] = text[i] sprintf("  make %-17s %s\n", $$1, $$2); break } } } \
	  END { for (i = 1; i <= n; i++) if (text[i]) printf "%s%s:\n%s", (i > 1 ? "\n" : ""), title[i], text[i] }' $(MAKEFILE_LIST)

docs: bin/go.work ## update the generated pages: checks.md, command-line.md, configuration.md, the API table of compatibility.md, faults.md, metrics.md, plans.md, scenarios.md, the benchmark reports and the README's figures
	$(GO_TEST) ./bench/internal/results -count=1 -run '^TestPublishedPagesMatchTheirResults$$' -args -rewrite
	$(GO_TEST) ./cmd/odradek -count=1 -run '^TestGeneratedPages$$' -args -rewrite
