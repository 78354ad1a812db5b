"""Finds what Ansible would skip or misread in the YAML files of an inventory. A fault names its line, but never a value."""

import re
from collections.abc import Iterator
from pathlib import Path

import yaml  # type: ignore[import-untyped]

Finding = tuple[yaml.Node, str]


def shown(name: object) -> str:
    """After a missing blank, as in `password:secret`, a name has the value in it."""
    return re.sub(r"[^\w.-].*", "...", str(name), flags=re.DOTALL)


def pairs(node: yaml.Node) -> list[tuple[yaml.Node, yaml.Node]]:
    return node.value if isinstance(node, yaml.MappingNode) else []


def lacks_colon(key: yaml.Node, value: yaml.Node) -> bool:
    """Such a key may be the rest of a password, as in `{password: one,two}`."""
    return ":" not in key.end_mark.buffer[key.end_mark.pointer : value.start_mark.pointer]


def misread(node: yaml.Node, has_names: bool = False) -> Iterator[Finding]:
    if not node.tag.startswith("tag:yaml.org,") and node.tag not in ("!vault", "!unsafe"):
        yield node, "a value that begins with ! needs quotes"
    seen = set()
    for key, value in pairs(node):
        if not isinstance(key, yaml.ScalarNode):
            yield key, "a value that begins with { needs quotes"
        elif not has_names and lacks_colon(key, value) and not value.value:
            yield key, "a name has no value. Put a blank after each colon, and quotes around a value with a comma or a brace"
        elif key.value in seen:
            yield key, f"{shown(key.value)} is there twice"
        seen.add(str(key.value))
        yield from misread(value, key.value in ("hosts", "children"))
    for item in node.value if isinstance(node, yaml.SequenceNode) else ():
        yield from misread(item)


def not_mapping(node: yaml.Node, what: str) -> Iterator[Finding]:
    if node.value and not node.tag.endswith(":null") and not isinstance(node, yaml.MappingNode):
        yield node, f"expected {what}, each as `NAME:`. Check the colons and the indentation"


def skipped(groups: yaml.Node) -> Iterator[Finding]:
    yield from not_mapping(groups, "groups")
    for _, group in pairs(groups):
        yield from not_mapping(group, "a group's hosts or vars")
        for key, value in pairs(group):
            if key.value == "children":
                yield from skipped(value)
            elif key.value == "vars":
                yield from not_mapping(value, "settings")
            elif key.value == "hosts":
                yield from not_mapping(value, "machines")
                for _, settings in pairs(value):
                    yield from not_mapping(settings, "the machine's settings")
            else:
                yield key, f"a group has only hosts, vars and children, but not {shown(key.value)}"


def file_faults(path: Path, has_groups: bool) -> list[str]:
    try:
        content = path.read_text("utf-8-sig")
        root = None if content.startswith("$ANSIBLE_VAULT") else yaml.compose(content, yaml.SafeLoader)
    except (OSError, UnicodeError):
        return [f"{path} cannot be read, or is not UTF-8."]
    except yaml.YAMLError as error:
        mark = getattr(error, "problem_mark", None)
        place = f"{path}, line {mark.line + 1}" if mark else path
        return [f"{place}: this is not YAML. Look for a tab, a wrong indentation or a missing quote."]
    findings = [*misread(root), *(skipped(root) if has_groups else ())] if root else []
    return [f"{path}, line {node.start_mark.line + 1}: {why}." for node, why in findings]


def faults(inventory: Path) -> list[str]:
    """Of that file, and of the files of variables beside it."""
    if not inventory.is_file():
        return [f"There is no file {inventory}. Name the inventory with -i."]
    beside = [path for folder in ("group_vars", "host_vars") for path in sorted(inventory.parent.glob(f"{folder}/**/[!.]*[!~]"))]
    files = [path for path in (inventory, *beside) if path.is_file() and path.suffix in (".yml", ".yaml", ".json", "")]
    return [fault for path in files for fault in file_faults(path, path == inventory)]
