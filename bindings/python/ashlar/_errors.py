"""The exceptions. The extension module raises them by name."""


class Error(Exception):
    """The base class of Ashlar's exceptions."""


class NotFoundError(Error, KeyError):
    """There is no such key, index, savepoint, database or backup."""

    def __str__(self) -> str:
        return Exception.__str__(self)  # KeyError would quote the message


class InvalidArgumentError(Error, ValueError):
    """The call is wrong, and repeating it cannot help."""


class TooLargeError(Error, ValueError):
    """A documented limit was exceeded. Nothing was written."""


class DecodeError(Error, ValueError):
    """The stored value is not JSON. The `raw` view can read it."""


class WrongTypeError(Error, TypeError):
    """The key holds one of the server's collections."""


class ConflictError(Error):
    """Another commit came first. Nothing was written: run the transaction again."""


class DuplicateError(Error):
    """A unique index already has these values. Nothing was written."""

    index: str = ""  # its name; empty if an upsert's key was taken


class AbortedError(Error):
    """The transaction exceeded its timeout, or the iterator was interrupted earlier."""


class BusyError(Error):
    """The database, or the object, is in use elsewhere."""


class ReadOnlyError(Error):
    """The database was opened read-only, or must be reopened after a failed write."""


class StorageError(Error, OSError):
    """The operating system reported an error."""


class UncertainError(Error):
    """A connection failed during a write, which may or may not have taken effect."""


class NoSpaceError(StorageError):
    """The disk is full. Writes succeed again once there is space."""


class CorruptionError(Error):
    """A file is damaged. The message names it and the offset."""


class UnsupportedError(Error):
    """The database was written by a newer version, or the call needs a local folder."""


class OutOfMemoryError(Error, MemoryError):
    """An allocation failed in the engine."""


class ClosedError(Error, ValueError):
    """The database is closed."""


class ForkError(ClosedError):
    """The database was opened by the parent of this process."""
