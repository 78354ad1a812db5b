"""A holder learns a balance from the auditor, without a token, a reading key or a replay.

usage: holder.py fetch URL GENESIS AUDITOR ACCOUNT    the registry's back end gets the auditor's signed answer
       holder.py check GENESIS AUDITOR ACCOUNT        the holder checks the answer on standard input
"""

import json
import sys
from pathlib import Path

from dsdn.ledger import check_row, connect


def main(arguments: list[str]) -> None:
    match arguments:
        case ["fetch", url, genesis, auditor, account]:
            ledger = connect(url, genesis=genesis, vouched_by=auditor, token=Path("api.token").read_text())
            json.dump(ledger.read("account", int(account)).evidence, sys.stdout)
        case ["check", genesis, auditor, account]:
            row = check_row(json.load(sys.stdin), "account", int(account), genesis=genesis, vouched_by=auditor).row
            print(f"account {account} has {row['active']} MWh, and has retired {row['retired']}" if row else "there is no such account")
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main(sys.argv[1:])
