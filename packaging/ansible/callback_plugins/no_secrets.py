"""Takes the secrets out of all that Ansible prints or logs, from the first play on and at any verbosity.

Ansible loads this by itself, because it lies beside the playbooks. Unlike `no_log`, it leaves a failed task its reason, and no task can
forget it.
"""

import re
import sys
from pathlib import Path
from typing import Any

from ansible.plugins.callback import CallbackBase  # type: ignore[import-not-found]
from ansible.utils.display import Display  # type: ignore[import-not-found]

sys.path.append(str(Path(__file__).parent.parent / "python"))
import dsdn_inventory  # type: ignore[import-not-found]
import dsdn_secrets  # type: ignore[import-not-found]


class CallbackModule(CallbackBase):  # type: ignore[misc]
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "no_secrets"

    def v2_playbook_on_play_start(self, play: Any) -> None:
        display = Display.display
        if hasattr(display, "secrets"):
            return
        secrets = re.compile(dsdn_secrets.pattern(dsdn_inventory.Inventory(play.get_variable_manager())))

        def filtered(self: Any, msg: str, *arguments: Any, **named: Any) -> Any:
            return display(self, secrets.sub("(secret)", msg), *arguments, **named)

        filtered.secrets = secrets  # type: ignore[attr-defined]
        Display.display = filtered
