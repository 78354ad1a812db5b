"""An MkDocs hook: the language menu leads to the same page in the other language."""

from typing import Any


def on_page_context(context: dict[str, Any], page: Any, config: dict[str, Any], **_: object) -> dict[str, Any]:
    english = "../" if config["theme"]["language"] == "id" else ""
    config["extra"]["alternate"] = [
        {"name": "English", "lang": "en", "link": english + page.url},
        {"name": "Bahasa Indonesia", "lang": "id", "link": f"{english}id/{page.url}"},
    ]
    return context
