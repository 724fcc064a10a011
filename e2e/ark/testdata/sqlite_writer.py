"""Uses a SQLite database with a rollback journal: create DB | write DB WRITER ROWS | check DB."""

import os
import sqlite3
import sys


def create(db: sqlite3.Connection) -> None:
    db.executescript(
        """
        CREATE TABLE records (number INTEGER PRIMARY KEY, writer INTEGER, payload BLOB);
        CREATE INDEX by_payload ON records (payload);
        CREATE TABLE counter (value INTEGER);
        INSERT INTO counter VALUES (0);
        """
    )


def write(db: sqlite3.Connection, writer: int, rows: int) -> None:
    """Commits one row at a time. Its key comes from a counter, so a stale read violates the primary key."""
    for i in range(rows):
        db.execute("BEGIN IMMEDIATE")
        (number,) = db.execute("SELECT value FROM counter").fetchone()
        db.execute("INSERT INTO records VALUES (?, ?, ?)", (number, writer, os.urandom(100 + i * 997 % 6000)))
        db.execute("UPDATE counter SET value = ?", (number + 1,))
        db.execute("COMMIT")
        if i % 10 == 0:  # with a cache this small, the changes reach the file and are undone from the journal
            db.execute("BEGIN IMMEDIATE")
            db.execute("UPDATE records SET payload = randomblob(9000) WHERE number > ?", (number - 10,))
            db.execute("ROLLBACK")


def check(db: sqlite3.Connection) -> None:
    integrity = "; ".join(row[0] for row in db.execute("PRAGMA integrity_check"))
    rows, counter = db.execute("SELECT (SELECT count(*) FROM records), value FROM counter").fetchone()
    print(f"integrity {integrity}, rows {rows}, counter {counter}")


def main() -> None:
    command, path, *numbers = sys.argv[1:]
    db = sqlite3.connect(path, timeout=1800, isolation_level=None)  # locks are not fair: one writer may finish first
    db.execute("PRAGMA journal_mode = DELETE")
    db.execute("PRAGMA cache_size = 10")
    if command == "create":
        create(db)
    elif command == "write":
        write(db, int(numbers[0]), int(numbers[1]))
    else:
        check(db)
    db.close()


if __name__ == "__main__":
    main()
