"""The structure of a Markdown page: its code blocks, headings and links."""

import re
from collections import Counter
from collections.abc import Callable, Iterator

CODE_BLOCK = re.compile(r"^( *)(`{3,})[^\n`]*\n.*?^ *\2$", re.MULTILINE | re.DOTALL)
CODE_MARK = "<!-- code -->"
TEST_MARK = re.compile(r"\A<!-- tested by [^\n]* -->\n+")  # see tests/e2e/test_tutorials.sh
HEADING = re.compile(r"^#+ +(.+)$", re.MULTILINE)
# A code span is matched too, so that what looks like a link inside it is passed over.
LINK = re.compile(r'`[^`\n]*`|(?:(?<=\]\()|(?<= src=")|(?<= srcset="))(?P<target>[^)" \n]+)(?=[)"])')
LIST_ITEM = re.compile(r"(?:[-*]|\d+\.) +")


def split_code(text: str) -> tuple[str, list[str]]:
    """Returns the text with CODE_MARK in place of each code block, and the blocks."""
    blocks: list[str] = []

    def take(block: re.Match[str]) -> str:
        blocks.append(block[0].lstrip(" "))
        return block[1] + CODE_MARK

    return CODE_BLOCK.sub(take, text), blocks


def join_code(prose: str, blocks: list[str]) -> str:
    rest = iter(blocks)
    return re.sub(CODE_MARK, lambda _: next(rest), prose)


def anchors(prose: str) -> Iterator[str]:
    """Yields the anchor of each heading, as GitHub makes it."""
    seen: Counter[str] = Counter()
    for title in HEADING.findall(prose):
        anchor = re.sub(r"[^a-z0-9 _-]", "", title.lower()).replace(" ", "-")
        yield f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor
        seen[anchor] += 1


def set_anchors(prose: str, names: Iterator[str]) -> str:
    return HEADING.sub(lambda heading: f"{heading[0]} {{#{next(names)}}}", prose)


def links(prose: str) -> list[str]:
    return [link["target"] for link in LINK.finditer(prose) if link["target"]]


def map_links(prose: str, change: Callable[[str], str]) -> str:
    return LINK.sub(lambda link: change(link["target"]) if link["target"] else link[0], prose)


def indent_lists(text: str) -> str:
    """MkDocs needs four spaces for each level of a list, where CommonMark aligns with the text of the item."""
    lines: list[str] = []
    columns: list[int] = []  # where the text of each open item begins
    fence = ""
    for line in text.split("\n"):
        body = line.lstrip(" ")
        indent = len(line) - len(body)
        closed = False
        while body and not fence and columns and indent < columns[-1]:
            columns.pop()
            closed = True
        item = None if fence else LIST_ITEM.match(body)
        if item and not closed and not columns and lines and lines[-1]:
            lines.append("")
        lines.append("    " * len(columns) + line[columns[-1] if columns else 0 :] if body else "")
        if item:
            columns.append(indent + item.end())
        elif body == fence:
            fence = ""
        elif not fence and (opening := re.match(r"(`{3,})[^`]*$", body)):
            fence = opening[1]
    return "\n".join(lines)
