"""Usage: sql.py DIRECTORY CONFIG. Runs each line of standard input in an embedded ClickHouse, and answers in JSON."""

import json
import os
import sys

from chdb import session


def main(directory: str, config: str) -> None:
    database = session.Session(f"{directory}?config-file={config}")
    for statement in sys.stdin:
        try:
            answer = {"rows": str(database.query(statement, "TSV")).strip()}
        except RuntimeError as error:
            answer = {"error": str(error)}
        print(json.dumps(answer), flush=True)
    os._exit(0)  # closing the session can abort the process


if __name__ == "__main__":
    main(*sys.argv[1:])
