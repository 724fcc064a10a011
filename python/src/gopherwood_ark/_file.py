"""The class of open files."""

from fsspec.spec import AbstractBufferedFile


class ArkFile(AbstractBufferedFile):  # type: ignore[misc]
    """A binary file in Ark, as ArkFileSystem.open returns it.

    A file that is open for reading has the size that it had when it was opened.

    With the modes "wb" and "xb", close publishes the file atomically. The file is discarded, with a message, if an
    error leaves its with block. If it is never closed, it is published when the program ends without an error, or uses
    its path again. With "ab", flush hands the data to the mount or agent, which appends them shortly; close makes them
    durable, and so does the end of the program.
    """
