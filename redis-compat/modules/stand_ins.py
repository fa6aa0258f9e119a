"""Makes modules that a suite imports, in place of packages that are not installed."""
import sys
import types


def provide(name: str, **members: object) -> None:
    sys.modules[name] = types.ModuleType(name)
    vars(sys.modules[name]).update(members)
