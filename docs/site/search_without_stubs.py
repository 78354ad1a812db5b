"""An MkDocs hook: the search leaves out the pages that only say where their text has moved.  The theme has no setting for that."""

import json
from pathlib import Path
from typing import Any

stubs: set[str] = set()


def on_post_page(html: str, page: Any, **_: Any) -> str:
    if page.meta.get("moved"):
        stubs.add(page.url)
    return html


def on_post_build(config: dict[str, Any]) -> None:
    file = Path(config["site_dir"], "search/search_index.json")
    index = json.loads(file.read_text("utf-8"))
    index["docs"] = [entry for entry in index["docs"] if entry["location"].partition("#")[0] not in stubs]
    file.write_text(json.dumps(index, separators=(",", ":")), "utf-8")
