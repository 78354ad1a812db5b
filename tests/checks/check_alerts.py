#!/usr/bin/env python3
"""Every reason code in the source has an alert, every alert leads to a section that names it, and every section has an event in the drill.

usage: check_alerts.py [FILE]    FILE gets a test for promtool, in which each code raises its alerts
"""
import json
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
RUNBOOK = "MAINNET_OPERATIONS.md"
CODE = r"[A-Z][A-Z_]+"
faults = []


def expect(condition, message):
    if not condition:
        faults.append(message)


def publisher_codes():
    names = re.search(r"define DSDN_PUBLISHER_STATE_LIST(.*?[^\\])\n", (ROOT / "sinks/publish/publisher.h").read_text(), re.S)[1]
    return set(re.findall(rf"X\(({CODE}),", names)) - {"PUBLISHING", "FULL", "NEEDS_DIRECT"}


def reason_codes():
    codes = set()
    for path in [*(ROOT / "services").rglob("*.c"), *(ROOT / "products").rglob("*.c")]:
        for argument in re.findall(r"(?:(?<!void )health_because\([^,]*,|\.disk_code =)([^,]*),", path.read_text()):
            found = publisher_codes() if "dsdn_publisher_state_name" in argument else re.findall(f'"({CODE})"', argument)
            expect(found, f"{path}: the reason code {argument.strip()} is not a literal")
            codes.update(found)
    return codes


def sections(page):
    parts = re.split(r"^#+ (.*)\n", (ROOT / "docs" / page).read_text(), flags=re.M)
    return {re.sub(r"[^\w -]", "", title).lower().replace(" ", "-"): text for title, text in zip(parts[1::2], parts[2::2], strict=True)}


def alerts():
    """Yields the name, reason codes, page and anchor of each."""
    for path in sorted((ROOT / "packaging/monitoring").glob("*.rules.yml")):
        for name, body in re.findall(r"- alert: (\w+)\n((?: {8}.*\n)+)", path.read_text()):
            reasons = re.search(r'reason=~?"(.*?)"', body.split(" unless ")[0])
            link = re.search(r'runbook: "?([^"}]+)', body)
            expect(link, f"{name} has no runbook")
            if link:
                page, _, anchor = (link[1] if ".md" in link[1] else f"{RUNBOOK}#{link[1]}").partition("#")
                yield name, set(reasons[1].split("|") if reasons else []), page, anchor


def check_alerts(rules):
    codes, covered = reason_codes(), set()
    for name, reasons, page, anchor in rules:
        covered |= reasons
        text = sections(page).get(anchor, "")
        expect(text or not anchor, f"{name} leads to {page}#{anchor}, which does not exist")
        named = re.search(rf"{name}\b(?:\s\((.*?)\))?", text, re.S)
        if page == RUNBOOK or reasons:
            expect(named and set(re.findall(CODE, named[1] or "")) == reasons, f"#{anchor} does not name {name} with the codes {sorted(reasons)}")
    reference = (ROOT / "docs/reference/status.md").read_text()
    for code in sorted(codes | covered):
        if code == "STANDBY":  # the normal state of a ledger's second sequencer
            expect(code not in covered, f"{code} is no fault, but has an alert")
        else:
            expect(code in covered, f"{code} has no alert")
        expect(code in codes, f"no program reports {code}")
        expect(f"`{code}`" in reference, f"status.md lacks {code}")


def check_sections(names):
    drill = "".join(path.read_text() for path in (ROOT / "tests/drill").glob("*.sh"))
    runbook = (ROOT / "docs" / RUNBOOK).read_text()
    routine = re.search(r"\A.*?^## Routine$.*?^## ", runbook, re.S | re.M)[0]
    for anchor, text in sections(RUNBOOK).items():
        if text in routine or anchor == "a-hosts-light-node":  # a part of the section above it, which test_playbook.sh runs
            continue
        for part in "**Alert", "```sh", "**Resolved**":
            expect(part in text, f"#{anchor} has no {part}")
        expect(f"\nevent_{anchor.replace('-', '_')}() " in drill, f"#{anchor} has no event in tests/drill")
    for name in re.findall(r"\bDsdn[A-Z]\w+", runbook):
        expect(name in names, f"the runbook names {name}, which is no alert")


def promtool_test(rules):
    cases = [(name, code, f'instance="{name} {code}"') for name, reasons, _, _ in rules for code in sorted(reasons)]
    series = [f'dsdn_unready{{{instance},reason="{code}"}}' for _, code, instance in cases] + ['dsdn_chunks_held{instance="DsdnDisk DISK"}']
    queries = [{"expr": f'count by (alertname) (ALERTS{{alertstate="firing",{instance}}})', "eval_time": "95m",
                "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1}]} for name, _, instance in cases]
    return {"rule_files": ["*.rules.yml"],
            "tests": [{"interval": "1m", "input_series": [{"series": s, "values": "1x100"} for s in series], "promql_expr_test": queries}]}


rules = list(alerts())
check_alerts(rules)
check_sections({rule[0] for rule in rules})
if len(sys.argv) > 1:
    Path(sys.argv[1]).write_text(json.dumps(promtool_test(rules)))
sys.exit("\n".join(faults) or None)
