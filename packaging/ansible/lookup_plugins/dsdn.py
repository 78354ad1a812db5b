"""The tasks' way to the modules in python/.

lookup('dsdn', 'owner')      the owner's machine; this refuses the options that would leave out a play or a task, also the check itself
query('dsdn', 'faults')      what is wrong with the inventory, as sentences
lookup('dsdn', 'settings')   the settings of the current machine
lookup('dsdn', 'secrets')    a regular expression for all that others must not see
"""

import sys
from pathlib import Path
from typing import Any

from ansible import context  # type: ignore[import-not-found]
from ansible.errors import AnsibleError  # type: ignore[import-not-found]
from ansible.plugins.lookup import LookupBase  # type: ignore[import-not-found]
from ansible.utils.display import Display  # type: ignore[import-not-found]

sys.path.append(str(Path(__file__).parent.parent / "python"))
import dsdn_inventory  # type: ignore[import-not-found]
import dsdn_secrets  # type: ignore[import-not-found]

REFUSED = {"subset": "--limit", "check": "--check", "tags": "--tags", "skip_tags": "--skip-tags", "start_at_task": "--start-at-task"}


class LookupModule(LookupBase):  # type: ignore[misc]
    def run(self, terms: list[str], variables: Any = None, **_: Any) -> list[Any]:
        if terms[0] == "owner":
            for key, option in REFUSED.items():
                if (value := context.CLIARGS.get(key)) and (key, value) != ("tags", ("all",)):
                    raise AnsibleError(f"The playbook takes no {option}, because each step needs all machines and all earlier steps.")
            return ["localhost"]
        if terms[0] == "settings":
            return [dsdn_inventory.settings(variables)]
        inventory = dsdn_inventory.Inventory(variables["hostvars"]._variable_manager)
        if terms[0] == "secrets":
            return [dsdn_secrets.pattern(inventory)]
        is_filtered = hasattr(Display.display, "secrets")
        return inventory.faults() or ([] if is_filtered else ["Ansible has not loaded no_secrets.py, so its output could have secrets."])
