"""Checks an inventory against settings.yml, and gives the playbook its settings.

Values are read as the owner wrote them, and never pass through Jinja, which would change or quote a password with `{#` in it. The only
expansions are `{{ vault_NAME }}` and `{{ lookup('env', 'NAME') }}`. A fault names a variable and its place, but never a value.
"""

import difflib
import os
import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import dsdn_files
import yaml  # type: ignore[import-untyped]
from ansible.errors import AnsibleError  # type: ignore[import-not-found]
from ansible.vars.plugins import get_vars_from_inventory_sources  # type: ignore[import-not-found]
from dsdn_files import shown

TABLE: dict[str, dict[str, Any]] = yaml.safe_load((Path(__file__).parent.parent / "settings.yml").read_text())
ROLES = ("validators", "spare", "nodes", "gateways")
OWN_PREFIX = "vault_"
COMMAND_LINE = "on the command line"
REFERENCE = re.compile(r"""\{\{\s*(?:(vault_\w+)|lookup\(\s*['"](?:ansible\.builtin\.)?env['"]\s*,\s*['"](\w+)['"]\s*\))\s*\}\}""")
JINJA = re.compile(r"\{[{%#]")
# Jinja that would reach Alertmanager as it is. A lone word is a variable, unless Alertmanager's own templates have it.
UNEXPANDED = re.compile(r"\{\{\s*(lookup|query|vault_|(?!(end|else|break|continue|now)\b)[A-Za-z_]\w*\s*(\||\}\}))|\{%\s*raw")
RECEIVERS = re.compile(
    r"(discord|email|incidentio|jira|mattermost|msteams|msteamsv2|opsgenie|pagerduty|pushover|rocketchat|slack|sns|telegram"
    r"|victorops|webex|webhook|wechat)_configs"
)
MACHINE = re.compile(r"[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?(\.[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?)*")


class Fault(Exception):
    """The rest of a sentence that begins with the variable's name."""


def require(holds: object, otherwise: str) -> None:
    if not holds:
        raise Fault(otherwise)


def plain(value: Any, variables: Mapping[str, Any]) -> Any:
    """The value in Python's own types, decrypted, and with its references expanded."""

    def expand(reference: re.Match[str]) -> str:
        own, environment = reference.groups()
        found = plain(variables.get(own), {}) if own else os.environ.get(environment)
        require(isinstance(found, str) and found, f"refers to {own or environment}, which is not set, or is not text")
        return str(found)

    if type(value).__name__ in ("AnsibleVaultEncryptedUnicode", "EncryptedString"):
        try:
            return str(value)
        except AnsibleError:
            raise Fault("cannot be decrypted; add --ask-vault-pass") from None
    if isinstance(value, str):
        return REFERENCE.sub(expand, "".join(value))
    if isinstance(value, Mapping):
        return {str(key): plain(item, variables) for key, item in value.items()}
    return [plain(item, variables) for item in value] if isinstance(value, list) else value


def leaves(value: Any, key: str = "") -> Iterator[tuple[str, Any]]:
    """Each single value in nested lists and mappings, with the key nearest to it."""
    if isinstance(value, dict):
        for inner, item in value.items():
            yield from leaves(item, inner)
    elif isinstance(value, list):
        for item in value:
            yield from leaves(item, key)
    else:
        yield key, value


# ---- types: each returns the form that the tasks use ----


def text(value: Any) -> str:
    require(isinstance(value, str) and value.isprintable(), "must be one line of text; put a number in quotes")
    return str(value)


def word(value: Any) -> str:
    require(re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9_.-]*", text(value)), "must be one word of letters, digits, dots and dashes")
    return str(value)


def number(value: Any) -> int:
    require(re.fullmatch(r"[1-9][0-9]{0,8}", str(value)), "must be a whole number above 0")
    return int(value)


def flag(value: Any) -> bool:
    require(str(value).lower() in ("true", "yes", "1", "false", "no", "0"), "must be true or false")
    return str(value).lower() in ("true", "yes", "1")


def options(value: Any) -> str:
    """Several lines become one."""
    require(value is None or isinstance(value, str), "must be text such as `--name value`, and not a list or a mapping")
    words = (value or "").split()
    line = " ".join(words)
    require(not words or words[0].startswith("-"), "must begin with an option, such as `--name`")
    require(line.isprintable() and not re.search("[\u2010-\u201f]", line), "has a typographic dash or quote, or an invisible character")
    require(not any(each.startswith("#") or each == "\\" for each in words), "has a comment or a backslash between its options")
    require(not JINJA.search(line), "has a template, which the playbook does not expand")
    return line


def founders(value: Any) -> list[str]:
    are_keys = isinstance(value, list) and all(isinstance(key, str) and re.fullmatch(r"[-\w:]{43,}", key, re.ASCII) for key in value)
    require(are_keys and len(value) >= 3, "needs the public keys of at least three founders, each as `dsdn key founder.key` prints it")
    require(len(set(value)) == len(value), "has a key twice")
    return list(value)


def endpoints(value: Any) -> list[str]:
    require(isinstance(value, list), "must be a list")
    for each in value:
        found = isinstance(each, str) and re.fullmatch(rf"(tls://)?{MACHINE.pattern}:(?P<port>[1-9][0-9]{{0,4}})", each)
        require(found and int(found["port"]) < 65536, "has an entry that is not HOST:PORT or tls://HOST:PORT")
    require(len(set(value)) == len(value), "has an endpoint twice")
    return list(value)


def receiver(value: Any) -> dict[str, Any]:
    """Alertmanager itself checks the rest, when the gateway gets the file."""
    example = "must have a list such as email_configs or webhook_configs, with at least one entry, and nothing else"
    require(isinstance(value, dict) and value, example)
    for kind, entries in value.items():
        require(kind.endswith("_configs") and isinstance(entries, list) and entries, example)
        require(RECEIVERS.fullmatch(kind), f"has {shown(kind)}, which Alertmanager does not know")
        require(all(isinstance(entry, dict) for entry in entries), example)
    for key, leaf in leaves(value):
        require(re.fullmatch(r"[\w-]+", key), f"has the key {shown(key)}, which lacks a blank after its colon")
        require(leaf is not None, f"has no value for {key}; put a value that begins with # in quotes")
        # YAML reads 0123 as 83, and `no` as false.
        is_text = re.search("(password|secret|token|key|credentials)$", key)
        require(isinstance(leaf, str if is_text else str | int | float), f"needs quotes around the value of {key}")
        require("example.org" not in str(leaf), "is still the example. Replace each example.org in the inventory")
        require(not UNEXPANDED.search(str(leaf)), f"has Jinja in {key}, which is not expanded; a variable's name begins with {OWN_PREFIX}")
    return dict(value)


def password(value: Any) -> str:
    """Ansible reads it for itself, with Jinja."""
    require(not JINJA.search(text(value)), "has {{, {% or {#, which Ansible would expand; leave it out, and use -K or --ask-pass")
    return str(value)


def only(allowed: str) -> Callable[[Any], str]:
    def check(value: Any) -> str:
        require(value == allowed, f"can only be {allowed}")
        return allowed

    return check


TYPES: dict[str, Callable[[Any], Any]] = {
    **{check.__name__: check for check in (text, word, number, flag, options, founders, endpoints, receiver, password)},
    "ssh": only("ssh"),
    "root": only("root"),
    "python": only("/usr/bin/python3"),
}


def settings(variables: Mapping[str, Any]) -> dict[str, Any]:
    """The settings of the machine that has these variables, in an inventory without faults."""
    return {
        name.removeprefix("dsdn_"): TYPES[row["type"]](plain(variables[name], variables)) if name in variables else row.get("default")
        for name, row in TABLE.items()
        if name.startswith("dsdn_")
    }


# ---- the whole ----


@dataclass
class Entry:
    """A variable, in one of the places where it is set."""

    name: str
    raw: Any
    place: str
    machines: list[str]
    is_global: bool


class Inventory:
    """What the owner has given Ansible: the files of -i, the group_vars and host_vars beside them, and -e."""

    def __init__(self, variable_manager: Any) -> None:
        self.manager = manager = variable_manager._inventory
        self.groups: dict[str, list[str]] = manager.get_groups_dict()
        self.entries = [Entry(name, raw, COMMAND_LINE, self.groups["all"], True) for name, raw in variable_manager.extra_vars.items()]
        places = [(group, f"in the group {name}", self.groups[name]) for name, group in manager.groups.items()]
        places += [(host, f"of {shown(name)}", [name]) for name, host in manager.hosts.items()]
        for entity, place, machines in places:
            beside = get_vars_from_inventory_sources(variable_manager._loader, manager._sources, [entity], "task")
            for name, raw in (*entity.vars.items(), *beside.items()):
                if name not in ("inventory_file", "inventory_dir"):
                    self.entries.append(Entry(str(name), raw, place, machines, entity is manager.groups["all"]))

    def members(self, *groups: str) -> list[str]:
        return [machine for group in groups for machine in self.groups.get(group, [])]

    def value_of(self, entry: Entry) -> Any:
        covering = (each for each in self.entries if each.name.startswith(OWN_PREFIX) and set(entry.machines) <= set(each.machines))
        return plain(entry.raw, {each.name: each.raw for each in covering})

    def source_faults(self) -> Iterator[str]:
        for source in map(Path, self.manager._sources):
            if faults := dsdn_files.faults(source):
                yield from faults
            elif str(source) not in self.manager._inventory.processed_sources:
                yield f"Ansible cannot read {source}; its warnings above say why."

    def machine_faults(self) -> Iterator[str]:
        if len(self.members("validators")) < 4 or not self.members("gateways"):
            yield "The inventory needs at least four validators and a gateway."
        for machine in self.groups["all"]:
            if not MACHINE.fullmatch(machine) or machine.lower() == "localhost" or machine.startswith("127."):
                yield f"The machine {shown(machine)} needs its public DNS name or IPv4 address as its name."
            elif [each.lower() for each in self.members(*ROLES)].count(machine.lower()) != 1:
                yield f"The machine {machine} must be in exactly one of the groups {', '.join(ROLES)}."
        if any(machine.endswith("example.org") for machine in self.groups["all"]):
            yield "Replace each example.org in the inventory."

    def check(self, entry: Entry) -> None:
        if entry.name.startswith(OWN_PREFIX):
            return
        if entry.name not in TABLE:
            similar = difflib.get_close_matches(entry.name, TABLE, 1, 0.75)
            raise Fault(
                f"is not a setting. Do you mean {similar[0]}?" if similar else f"is not a setting. Begin your own with {OWN_PREFIX}"
            )
        row = TABLE[entry.name]
        value = TYPES[row["type"]](self.value_of(entry))
        if "of" not in row:
            require(entry.is_global, "has one value for the whole network, so it belongs under `all`")
        elif entry.machines and not entry.is_global:
            require(set(entry.machines) & set(self.members(*row["of"])), f"has an effect only in {' and '.join(row['of'])}")
        # Nothing overrides -e, not even host_vars/localhost.yml.
        if entry.place == COMMAND_LINE and entry.name in ("ansible_become", "ansible_connection"):
            require(not value, "would also apply to this machine; put it into the inventory")

    def setting_faults(self) -> Iterator[str]:
        for entry in self.entries:
            try:
                self.check(entry)
            except Fault as fault:
                yield f"{shown(entry.name)} {entry.place} {fault}{'' if str(fault).endswith('?') else '.'}"
        for name, row in TABLE.items():
            has_it = {machine for entry in self.entries if entry.name == name for machine in entry.machines}
            lacking = [machine for machine in self.members(*row.get("of", ROLES)) if machine not in has_it]
            if name.startswith("dsdn_") and "default" not in row and lacking:
                yield f"{name} is missing" + (f" for {', '.join(lacking)}." if has_it else ".")

    def endpoint_faults(self) -> Iterator[str]:
        def final(name: str, machine: str) -> Any:
            entries = [entry for entry in self.entries if entry.name == name and machine in entry.machines]
            entries.sort(key=lambda entry: (entry.place != COMMAND_LINE, not entry.place.startswith("of "), entry.is_global))
            return entries[0].raw if entries else None

        for machine in self.members("validators", "spare"):
            has_list = bool(final("dsdn_celestia_endpoints", machine))
            has_option = "--core." in str(final("dsdn_celestia_options", machine))
            if has_list == has_option:
                yield f"{shown(machine)} needs either dsdn_celestia_endpoints, or --core.ip in dsdn_celestia_options, and not both."
                return

    def faults(self) -> list[str]:
        return list(self.source_faults()) or [*self.machine_faults(), *self.setting_faults(), *self.endpoint_faults()]
