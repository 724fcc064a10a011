"""Uses a SQLite database in WAL mode: create DB | write DB | check DB.

A writer tries some transactions for each line of its input, and keeps the database open until the input ends.
"""

import sqlite3
import sys
import uuid


def create(db: sqlite3.Connection) -> None:
    db.executescript("PRAGMA journal_mode = WAL; CREATE TABLE records (key TEXT PRIMARY KEY);")


def write(db: sqlite3.Connection) -> None:
    print("ready", flush=True)
    for request in sys.stdin:
        try:
            for _ in range(20):
                key = uuid.uuid4().hex
                db.execute("INSERT INTO records VALUES (?)", (key,))
                print("committed", key)
        except sqlite3.OperationalError as error:
            print("refused:", error)
        print(f"done {request.strip()}.", flush=True)


def check(db: sqlite3.Connection) -> None:
    integrity = db.execute("PRAGMA integrity_check").fetchall()
    if integrity != [("ok",)]:
        sys.exit(f"the database is corrupt: {integrity}")
    for (key,) in db.execute("SELECT key FROM records"):
        print(key)


def main() -> None:
    command, path = sys.argv[1:]
    db = sqlite3.connect(path, timeout=0.2, isolation_level=None)
    {"create": create, "write": write, "check": check}[command](db)
    db.close()


if __name__ == "__main__":
    main()
