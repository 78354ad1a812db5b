"""An MkDocs hook: the language menu leads to the same page in the other language.

MkDocs does not let a relative link leave its own site, so the menu in mkdocs.yml has placeholders, which are replaced here.
"""

from typing import Any


def on_post_page(html: str, page: Any, config: dict[str, Any]) -> str:
    root = "../" * (page.url.count("/") + (config["theme"]["language"] == "id"))
    return html.replace('href="#in-english"', f'href="{root}{page.url}"').replace('href="#in-indonesian"', f'href="{root}id/{page.url}"')
