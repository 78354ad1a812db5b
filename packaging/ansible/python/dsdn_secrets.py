"""What counts as a secret in the playbook's output and in its report.

A value of the inventory is secret unless it is known to be harmless. Other programs quote it in their own ways, so the pattern also
matches it with JSON's or a URL's escapes, wrapped over two lines, or cut short with three dots. What the programs make themselves is
known by its form.
"""

import contextlib
import re
from collections.abc import Iterator

from dsdn_inventory import TABLE, Fault, Inventory, leaves

FORMS = (
    r"dsdn(?:invite|node|ticket)[a-z0-9]{20,}",
    r"eyJ[\w-]+\.[\w-]+\.[\w-]+",  # a token of Celestia
    r"(?<=://)[^\s/@:]+:[^\s/]+(?=@)",  # a login in a URL that an operator has set on a machine
)
HARMLESS_KEYS = re.compile(r"to|from|smarthost|hello|channel|type|parse_mode|subject|title|text|html|message|\w+_file")
# Short values of these are words such as `dsdn`, without which the output would be unreadable. A long one may be a token.
NAME_KEYS, NAME_MAX = re.compile(r"(auth_)?username|source|client|group|class|component|severity|priority|tags|color|sound"), 15
SECRET_OPTION = re.compile(r"""--[\w.-]*(?:token|password|secret|key|invitation)[= ]+("[^"]*"|'[^']*'|\S+)""", re.IGNORECASE)
URL = re.compile(r"\w+://(?:(?P<login>\S*)@)?(?P<host>[^/?#\s]*)(?P<rest>\S*)")


def url_secrets(text: str) -> Iterator[str]:
    """A URL's secret may be anywhere but in the short labels of its host."""
    for url in URL.finditer(text):
        login = url["login"] or ""
        yield from (login, login.partition(":")[2], url["rest"].strip("/"))
        yield from re.findall(r"[^/?&=#]{8,}", url["rest"])
        yield from re.findall(r"[^.:]{16,}", url["host"])


def is_harmless(key: str, value: str) -> bool:
    return bool(HARMLESS_KEYS.fullmatch(key) or (NAME_KEYS.fullmatch(key) and len(value) <= NAME_MAX))


def secret_values(inventory: Inventory) -> Iterator[str]:
    for entry in inventory.entries:
        kind = TABLE.get(entry.name, {}).get("type")
        with contextlib.suppress(Fault):  # check.yml then ends the run
            for key, leaf in leaves(inventory.value_of(entry)):
                if not isinstance(leaf, str):
                    continue
                yield from url_secrets(leaf)
                if kind == "options":
                    # The program gets the value without its quotes.
                    yield from (value.strip("\"'") for value in SECRET_OPTION.findall(" ".join(leaf.split())))
                elif kind == "password" or (kind == "receiver" and not is_harmless(key, leaf)) or entry.name.startswith("vault_"):
                    yield from leaf.splitlines()


def spellings(character: str) -> str:
    if character.isascii() and character.isalnum():
        return character
    percent = "".join(f"%{byte:02x}" for byte in character.encode())
    units = re.findall("....", character.encode("utf-16-be").hex())
    escaped = "".join(rf"\\{{1,4}}u{unit}" for unit in units)
    others = {" ": r"|\+|\n", "'": "|''", "\t": r"|\\{1,4}t"}.get(character, "")
    return rf"(?:\\{{0,7}}{re.escape(character)}|(?i:{percent}|{escaped}){others})"


def quoted(secret: str) -> str:
    characters = [spellings(character) for character in secret]
    whole = r"\n?".join(characters)
    if len(secret) < 4:
        return rf"(?<!\w){whole}(?!\w)"
    return whole if len(secret) < 8 or URL.match(secret) else rf"{whole}|{''.join(characters[:6])}[^\n]{{0,{len(secret)}}}?\.\.\."


def pattern(inventory: Inventory) -> str:
    """A regular expression. The longest values come first, so that one which begins with another goes as a whole."""
    values = sorted({value.strip() for value in secret_values(inventory)} - {""}, key=lambda value: (-len(value), value))
    return "|".join([*FORMS, *map(quoted, values)])
