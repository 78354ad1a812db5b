"""Ends the run if a file of the inventory is not good YAML, before Ansible's own reader quotes its lines with the secrets in them.

Only an inventory plugin runs so early, and only under a name that Ansible has enabled. `auto` is for inventories that another plugin
makes, which the playbook does not support. This one reads no machines: it leaves a good file to the plugin `yaml`.
"""

import sys
from pathlib import Path

from ansible.plugins.inventory import BaseInventoryPlugin  # type: ignore[import-not-found]

sys.path.append(str(Path(__file__).parent.parent / "python"))
import dsdn_files  # type: ignore[import-not-found]


class InventoryModule(BaseInventoryPlugin):  # type: ignore[misc]
    NAME = "auto"

    def verify_file(self, path: str) -> bool:
        if faults := dsdn_files.faults(Path(path)):
            sys.exit("\n".join(faults))
        return False
