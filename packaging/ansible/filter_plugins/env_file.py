"""The filter env_quote, for a value in a file that both systemd's EnvironmentFile and a shell read."""

import re
from collections.abc import Callable


def env_quote(value: str) -> str:
    return '"' + re.sub(r'(["$`\\])', r"\\\1", value) + '"'


class FilterModule:
    def filters(self) -> dict[str, Callable[[str], str]]:
        return {"env_quote": env_quote}
