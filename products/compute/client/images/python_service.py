"""Runs inside a Python service, where a .pth file or sitecustomize imports it at every start of the interpreter.

Django gets the service's host name, and serves its static files. Run as a program, with the path of manage.py, it prepares a Django project.

In a service that began without kept files, a SQLite database that the program opens among the image's files moves to /data/databases, and a link takes its
place. Any other service only gets the links to what its /data has already, as after a restore from such a service.
"""

from __future__ import annotations

import os
import sys

TYPE_CHECKING = False  # Importing `typing` would slow down every start.
if TYPE_CHECKING:
    from typing import Any

APP, INSTANCE, KEPT, SEEDS = "/app/", "/data/instance", "/data/databases/", "/data/databases/.seeds/"
OUTSIDE = ".root"  # the folder of KEPT for paths that are not in APP
COMPANIONS = ("-wal", "-shm", "-journal")
MOVES_DATABASES = "DSDN_LINK_DATABASES" in os.environ


# ---- databases ----


def name_of(path: str) -> str:
    return path[len(APP) :] if path.startswith(APP) else OUTSIDE + path


def path_of(name: str) -> str:
    return name[len(OUTSIDE) :] if name.startswith(f"{OUTSIDE}/") else APP + name


def is_in_image(folder: str) -> bool:
    """Is false for /data and volumes, which are kept anyway."""
    return os.path.isdir(folder) and os.stat(folder).st_dev == os.stat("/").st_dev


def is_dispensable(path: str) -> bool:
    if path.startswith(APP):
        return False
    return path.startswith(("/tmp/", "/var/tmp/", "/var/cache/", "/usr/share/")) or "/.cache/" in path or "-packages/" in path


def locked() -> Any:
    """Returns an open file. Until it is closed, other processes of the service wait here."""
    import fcntl

    file = open("/dev/shm/dsdn-databases", "w")
    fcntl.flock(file, fcntl.LOCK_EX)
    return file


def digest(path: str) -> str:
    import hashlib

    state = hashlib.sha256()
    with open(path, "rb") as file:
        while piece := file.read(1 << 20):
            state.update(piece)
    return state.hexdigest()


def copy_durably(source: str, target: str) -> None:
    import shutil

    part = f"{SEEDS}.part"
    with open(source, "rb") as old, open(part, "wb") as new:
        shutil.copyfileobj(old, new)
        new.flush()
        os.fsync(new.fileno())
    os.replace(part, target)


def remove(*paths: str) -> None:
    for path in filter(os.path.lexists, paths):
        os.unlink(path)


def has_content(path: str) -> bool:
    return os.path.exists(path) and os.path.getsize(path) > 0


def is_unwritten(name: str) -> bool:
    """Says whether a kept database is still the copy that a project brought along."""
    if not os.path.exists(SEEDS + name) or has_content(f"{KEPT}{name}-wal"):
        return False
    with open(SEEDS + name) as seed:
        return seed.read() == digest(KEPT + name)


def link(name: str, at_start: bool) -> None:
    """At the start, a database that has been written beats the project's copy. Later, a file at its path is the program's newest."""
    path, kept = path_of(name), KEPT + name
    for file in (path, kept, SEEDS + name):
        os.makedirs(os.path.dirname(file), exist_ok=True)
    with locked():
        if os.path.islink(path):
            return
        if os.path.isfile(path) and (not at_start or (is_unwritten(name) and digest(path) != digest(kept))):
            for suffix in (*COMPANIONS, ""):
                if os.path.exists(path + suffix):
                    copy_durably(path + suffix, kept + suffix)
                elif suffix:
                    remove(kept + suffix)
            with open(SEEDS + name, "w") as seed:
                seed.write(digest(kept) if os.path.getmtime(path) < os.path.getmtime("/etc/hostname") else "written")
        remove(f"{path}.link", *(path + suffix for suffix in COMPANIONS))
        os.symlink(kept, f"{path}.link")
        os.replace(f"{path}.link", path)
    if not at_start:
        print(f"dsdn: the database {path} is kept in {kept}", file=sys.stderr)


def link_kept() -> None:
    for folder, folders, files in os.walk(KEPT):
        folders[:] = [name for name in folders if name != ".seeds"]
        for name in (os.path.join(folder, file)[len(KEPT) :] for file in files if not file.endswith(COMPANIONS)):
            if not os.path.islink(path_of(name)):
                link(name, True)


def link_instance(path: str) -> None:
    """Flask's folder is copied only once, and as a whole, so that a local database never replaces the service's."""
    import shutil

    with locked():
        if not os.path.isdir(INSTANCE):
            os.makedirs(path, exist_ok=True)
            shutil.copytree(path, "/data/.instance", dirs_exist_ok=True)
            os.rename("/data/.instance", INSTANCE)
        if not os.path.islink(path):
            shutil.rmtree(path, ignore_errors=True)
            os.symlink(INSTANCE, path)


def on_connect(database: str) -> None:
    if database.startswith("file:"):
        from urllib.parse import unquote, urlsplit

        parts = urlsplit(database)
        is_written = not {"mode=ro", "mode=memory", "immutable=1", "vfs=memdb"} & set(parts.query.split("&"))
        database = unquote(parts.path) if is_written else ""
    path = os.path.realpath(database) if database not in ("", ":memory:") else ""
    if path and is_in_image(os.path.dirname(path)) and not os.path.isdir(path) and not is_dispensable(path):
        link(name_of(path), False)


def on_event(event: str, arguments: tuple[Any, ...]) -> None:
    if event == "sqlite3.connect":
        on_connect(os.fsdecode(arguments[0]))
    elif event == "os.remove" and arguments[1] == -1:
        path = os.path.abspath(os.fsdecode(arguments[0]))
        kept = KEPT + name_of(path)
        if os.path.islink(path) and os.readlink(path) == kept:
            remove(kept, *(kept + suffix for suffix in COMPANIONS))


# ---- Django ----


def adapt_django(settings: Any) -> None:
    import importlib.util

    hosts = ["localhost", ".localhost", "127.0.0.1", *os.environ.get("DSDN_HOST", "").split()]
    if isinstance(settings.ALLOWED_HOSTS, (list, tuple)):
        settings.ALLOWED_HOSTS = [*settings.ALLOWED_HOSTS, *hosts]
    middleware = list(settings.MIDDLEWARE)
    has_files = "django.contrib.staticfiles" in settings.INSTALLED_APPS and settings.STATIC_URL and "//" not in settings.STATIC_URL
    if has_files and not any("whitenoise" in name.lower() for name in middleware) and importlib.util.find_spec("whitenoise"):
        # In front of all but the redirection to HTTPS, as WhiteNoise recommends.
        place = int(middleware[:1] == ["django.middleware.security.SecurityMiddleware"])
        settings.MIDDLEWARE = [*middleware[:place], "whitenoise.middleware.WhiteNoiseMiddleware", *middleware[place:]]
        settings.WHITENOISE_USE_FINDERS = not settings.STATIC_ROOT or settings.DEBUG


def patch_django(module: Any) -> None:
    load = module.Settings.__init__

    def load_and_adapt(self: Any, *arguments: Any) -> None:
        load(self, *arguments)
        adapt_django(self)

    module.Settings.__init__ = load_and_adapt


class TimelessSource:
    def get_modified_time(self, _: str) -> None:
        raise NotImplementedError


def patch_collectstatic(module: Any) -> None:
    """A kept copy is newer than any file of the image. Without the source's time, Django replaces it anyway."""
    delete = module.Command.delete_file

    def delete_unless_remote(self: Any, path: str, prefixed_path: str, source: Any) -> Any:
        return delete(self, path, prefixed_path, TimelessSource() if self.local else source)

    module.Command.delete_file = delete_unless_remote


def prepare_django(manage: str, *steps: str) -> None:
    """Only manage.py knows the settings. A database that exists is never migrated unasked."""
    import importlib
    import runpy

    sys.path.insert(0, os.path.dirname(os.path.abspath(manage)))
    management = importlib.import_module("django.core.management")

    def prepare(*_: Any) -> None:
        settings = importlib.import_module("django.conf").settings
        database = settings.DATABASES.get("default", {})
        name = str(database.get("NAME"))
        is_new = database.get("ENGINE") == "django.db.backends.sqlite3" and not has_content(name)
        importlib.import_module("django").setup()
        if "migrate" in steps and is_new:
            management.call_command("migrate", interactive=False)
        collects = settings.STATIC_ROOT and "collectstatic" in management.get_commands() and not os.environ.get("DISABLE_COLLECTSTATIC")
        if "collectstatic" in steps and collects:
            management.call_command("collectstatic", interactive=False)

    vars(management)["execute_from_command_line"] = prepare
    sys.argv = [manage, "check"]
    runpy.run_path(manage, run_name="__main__")


# ---- noticing imports ----

PATCHES = {"django.conf": patch_django, "django.contrib.staticfiles.management.commands.collectstatic": patch_collectstatic}


class Watcher:
    """Finds no module itself. A program that imports neither sqlite3 nor Django runs as it would without it."""

    def __init__(self) -> None:
        self.waiting = {"_sqlite3", *PATCHES} if MOVES_DATABASES else set(PATCHES)

    def find_spec(self, name: str, *_: Any) -> Any:
        if name not in self.waiting:
            return None
        self.waiting.remove(name)
        if name == "_sqlite3":
            sys.addaudithook(on_event)
            return None
        import importlib.util

        spec: Any = importlib.util.find_spec(name)
        execute = spec.loader.exec_module

        def execute_and_patch(module: Any) -> None:
            execute(module)
            PATCHES[name](module)

        spec.loader.exec_module = execute_and_patch
        return spec


def install() -> None:
    sys.meta_path.insert(0, Watcher())
    instance = os.path.join(APP, os.environ.get("DSDN_INSTANCE", ""))
    try:
        if instance != APP and is_in_image(os.path.dirname(instance)) and not (os.path.islink(instance) or os.path.ismount(instance)):
            if MOVES_DATABASES or os.path.isdir(INSTANCE):
                link_instance(instance)
            else:
                os.makedirs(instance, exist_ok=True)
        if MOVES_DATABASES or os.path.isdir(SEEDS):
            link_kept()
    except OSError as failure:  # Python would go on, and the program would take its database for empty.
        print(f"dsdn: cannot link the databases in /data: {failure}", file=sys.stderr, flush=True)
        os._exit(1)


if __name__ == "__main__":
    prepare_django(*sys.argv[1:])
