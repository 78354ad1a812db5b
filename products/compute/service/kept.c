/* kept.c: a file is data unless its place or its name says otherwise.  Visitors choose the names of uploads,
 * so a name that could be anything, such as `build` or `x.py`, counts only among the program's own files.
 *
 * Once the program serves, only scripts and styles can still be rebuilt copies, and only a tool's folder
 * makes a file code.  Those guesses may be wrong too, so the owner's commands name such files before a stop.
 */
#include "products/compute/service/kept.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

enum { LOCK_BYTES_MAX = 1024 };

/* Each word of a list is followed by a space. */
static const char SYSTEM_PATHS[] =
    "/data /dev /proc /sys /run /var/run /var/lock /var/log /etc/hosts /etc/hostname /etc/resolv.conf "
    "/etc/passwd /etc/group /etc/ld.so.cache /etc/ssl/certs ";
static const char TEMPORARY_PATHS[] = "/tmp /var/tmp /var/lib/nginx ";
static const char CACHE_PATHS[] = "/var/cache /var/lib/apt ";
static const char CODE_PATHS[] =
    "/bin /sbin /lib /lib64 /usr/bin /usr/sbin /usr/lib /usr/lib64 /usr/libexec /usr/include /usr/share/doc "
    "/usr/share/man /usr/local/bin /usr/local/sbin /usr/local/lib /usr/local/include /usr/local/bundle "
    "/usr/local/cargo /var/lib/dpkg /go/pkg /root/go/pkg /root/.local/bin ";

static const char CODE_FOLDERS[] = "node_modules site-packages dist-packages .venv .gem .cargo .rustup ";
static const char CACHE_FOLDERS[] = "__pycache__ .npm .yarn .pnpm-store .bun .node-gyp .m2 .gradle .nuget "
                                    ".turbo .vite .pm2 ";
static const char BUILD_FOLDERS[] = ".next .nuxt .output .svelte-kit .astro .angular ";
/* These count only among the program's own files. */
static const char OWN_CODE_FOLDERS[] = "venv vendor ";
static const char OWN_CACHE_FOLDERS[] = "cache caches ";
static const char OWN_BUILD_FOLDERS[] = "build dist target _build _site ";
static const char OWN_ASSET_FOLDERS[] = "public static assets out ";
static const char WORK_FOLDERS[] = "tmp temp var ";
static const char DATA_FOLDERS[] = "data db upload uploads files attachments storage ";

static const char CODE_ENDINGS[] = ".py .js .mjs .cjs .jsx .ts .tsx .rb .pl .lua .sh .go .rs .c .h .java "
                                   ".class .jar .dll .so .o .node .wasm ";
static const char ASSET_ENDINGS[] = ".js .mjs .css .map .js.gz .css.gz .js.br .css.br ";
static const char CACHE_ENDINGS[] = ".pyc .cache .eslintcache .tsbuildinfo .bash_history .ash_history "
                                    ".python_history .node_repl_history ";
static const char LOCK_ENDINGS[] = ".pid .lock .lck /pid /pidfile /lock /lockfile /LOCK ";
static const char DATABASE_ENDINGS[] = ".db .db3 .sqlite .sqlite3 .duckdb .rdb .aof .mdb .bolt .nedb "
                                       "/db.json /database.json ";
static const char JOURNAL_ENDINGS[] = "-wal -journal .wal ";
static const char DATABASE_MARKS[] = "PG_VERSION ibdata1 WiredTiger CURRENT KEYREGISTRY ";

/* ---- lists ---- */

typedef bool match_fn(const char *text, const char *word, size_t len);

static bool equals(const char *text, const char *word, size_t len)
{
    return strncmp(text, word, len) == 0 && !text[len];
}

static bool ends_with(const char *text, const char *word, size_t len)
{
    return strlen(text) >= len && equals(text + strlen(text) - len, word, len);
}

static bool is_within(const char *text, const char *word, size_t len)
{
    return strncmp(text, word, len) == 0 && (!text[len] || text[len] == '/');
}

/* Returns the length of the first word that matches, or 0. */
static size_t find(const char *text, match_fn *matches, const char *list)
{
    for (size_t len; (len = strcspn(list, " ")); list += len + 1)
        if (matches(text, list, len)) return len;
    return 0;
}

bool kept_is_code_name(const char *name)
{
    return find(name, ends_with, CODE_ENDINGS);
}

bool kept_marks_database(const char *name)
{
    return find(name, equals, DATABASE_MARKS);
}

bool kept_is_bytecode(const char *path)
{
    return strstr(path, "/__pycache__/");
}

bool kept_may_matter(const char *kind, const char *path, uint64_t size)
{
    enum { PID_BYTES_MAX = sizeof "   4194304\n" - 1 };
    if (kept_is_bytecode(path) || strcmp(kind, kept_kind_name(KEPT_SYSTEM)) == 0) return false;
    if (strcmp(kind, kept_kind_name(KEPT_LOCK)) != 0) return true;
    const char *ending = strrchr(path, '-');
    return size > PID_BYTES_MAX && !(ending && strcmp(ending, "-shm") == 0);
}

size_t kept_journal_ending(const char *path)
{
    return find(path, ends_with, JOURNAL_ENDINGS);
}

bool kept_covers(const char *named, const char *path)
{
    size_t len = strlen(named);
    while (len && named[len - 1] == '/') len--;
    if (strncmp(path, named, len) != 0) return false;
    return is_within(path, named, len) || find(path + len, equals, JOURNAL_ENDINGS);
}

/* ---- facts; `len` selects the start of the file's path ---- */

static bool ask(const struct kept_file *f, enum kept_question question, size_t len)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%.*s", len ? (int)len : 1, f->path);
    return f->ask && f->ask(f->self, question, path);
}

static bool is_code_folder(const struct kept_file *f, size_t len)
{
    return equals(f->directory, f->path, len ? len : 1) || ask(f, KEPT_SHIPS_CODE, len);
}

static bool is_database_folder(const struct kept_file *f, size_t len)
{
    char path[PATH_MAX];
    for (const char *mark = DATABASE_MARKS; f->ask && *mark; mark = strchr(mark, ' ') + 1) {
        (void)snprintf(path, sizeof path, "%.*s/%.*s", (int)len, f->path, (int)strcspn(mark, " "), mark);
        if (f->ask(f->self, KEPT_IS_WRITTEN, path)) return true;
    }
    return false;
}

static bool is_database(const struct kept_file *f)
{
    if (f->is_folder) return false;
    return find(f->path, ends_with, DATABASE_ENDINGS) || kept_journal_ending(f->path) ||
           ask(f, KEPT_IS_SQLITE, strlen(f->path));
}

static bool is_in_database_folder(const struct kept_file *f)
{
    for (size_t at = find(f->path, is_within, TEMPORARY_PATHS) + 1, len = strlen(f->path); at < len; at++)
        if (f->path[at] == '/' && is_database_folder(f, at)) return true;
    return false;
}

static bool is_lock(const struct kept_file *f)
{
    size_t index = find(f->path, ends_with, "-shm "); /* SQLite builds it again from the log */
    if (index) return ask(f, KEPT_IS_SQLITE, strlen(f->path) - index);
    return find(f->path, ends_with, LOCK_ENDINGS) && !strstr(f->path, "/uploads/") &&
           f->size <= LOCK_BYTES_MAX;
}

/* ---- the rule ---- */

/* A program that runs from a shipped `dist` may store its data there. */
static bool is_build_output(const struct kept_file *f, size_t folder_len)
{
    const char *below = f->path + folder_len;
    if (kept_is_code_name(below) || find(below, ends_with, ASSET_ENDINGS) || find(below, ends_with, ".html "))
        return true;
    return !ask(f, KEPT_IS_SHIPPED, folder_len);
}

static enum kept_kind kind_of_folder(const struct kept_file *f, size_t parent_len, const char *name,
                                     bool in_work_folder)
{
    if (find(name, equals, CODE_FOLDERS)) return KEPT_CODE;
    if (find(name, equals, CACHE_FOLDERS) || (*name == '.' && find(name, ends_with, "cache ")))
        return KEPT_CACHE;
    if (find(name, equals, BUILD_FOLDERS)) return KEPT_BUILD;
    if (strcmp(name, "staticfiles") == 0)
        return !f->is_late || find(f->path, ends_with, ASSET_ENDINGS) ? KEPT_BUILD : KEPT_DATA;
    if (find(name, equals, OWN_CACHE_FOLDERS)) {
        bool is_own = in_work_folder || ask(f, KEPT_IS_SHIPPED, parent_len + 1 + strlen(name));
        return is_own || is_code_folder(f, parent_len) ? KEPT_CACHE : KEPT_DATA;
    }
    if (find(name, equals, OWN_CODE_FOLDERS) && is_code_folder(f, parent_len)) return KEPT_CODE;
    bool is_built = find(name, equals, OWN_BUILD_FOLDERS)
                        ? is_build_output(f, parent_len + 1 + strlen(name))
                        : find(name, equals, OWN_ASSET_FOLDERS) && find(f->path, ends_with, ASSET_ENDINGS);
    return is_built && is_code_folder(f, parent_len) ? KEPT_BUILD : KEPT_DATA;
}

/* The first folder after `at` that has a kind decides, except that build output can contain data. */
static enum kept_kind kind_by_folders(const struct kept_file *f, size_t at)
{
    enum kept_kind kind = KEPT_DATA;
    char name[NAME_MAX + 1] = "";
    for (size_t len; f->path[at]; at += 1 + len) {
        len = strcspn(f->path + at + 1, "/");
        if (!f->path[at + 1 + len] && !f->is_folder) break;
        bool in_work_folder = find(name, equals, WORK_FOLDERS);
        (void)snprintf(name, sizeof name, "%.*s", (int)len, f->path + at + 1);
        if (kind == KEPT_DATA) {
            kind = kind_of_folder(f, at, name, in_work_folder);
        } else if (kind == KEPT_BUILD && find(name, equals, DATA_FOLDERS)) {
            bool is_compiled = kept_is_code_name(f->path) || find(f->path, ends_with, ASSET_ENDINGS);
            if (!is_compiled || strstr(name, "upload")) kind = KEPT_DATA;
        }
    }
    return kind;
}

/* The working directory is the program's, wherever the image has put it. */
static enum kept_kind kind_by_place(const struct kept_file *f)
{
    size_t own = is_within(f->path, f->directory, strlen(f->directory)) ? strlen(f->directory) : 0;
    if (find(f->path, is_within, SYSTEM_PATHS) > own) return KEPT_SYSTEM;
    if (find(f->path, is_within, CACHE_PATHS) > own) return KEPT_CACHE;
    if (find(f->path, is_within, CODE_PATHS) > own) return KEPT_CODE;
    enum kept_kind kind = kind_by_folders(f, own);
    return kind != KEPT_CACHE && find(f->path, is_within, TEMPORARY_PATHS) > own ? KEPT_TEMPORARY : kind;
}

/* Programs in PHP write their settings as PHP, so that is code only if it was shipped. */
static enum kept_kind kind_by_name(const struct kept_file *f)
{
    size_t len = strlen(f->path), folder_len = (size_t)(strrchr(f->path, '/') - f->path);
    if (find(f->path, ends_with, CACHE_ENDINGS) && is_code_folder(f, folder_len)) return KEPT_CACHE;
    if (find(f->path, ends_with, CACHE_ENDINGS) && f->path[folder_len + 1] == '.') return KEPT_CACHE;
    if (f->is_late) return KEPT_DATA;
    if (find(f->path, ends_with, ".php ")) return ask(f, KEPT_IS_SHIPPED, len) ? KEPT_CODE : KEPT_DATA;
    if (kept_is_code_name(f->path)) return is_code_folder(f, folder_len) ? KEPT_CODE : KEPT_DATA;
    return ask(f, KEPT_IS_PROGRAM, len) ? KEPT_CODE : KEPT_DATA;
}

enum kept_kind kept_kind_of(const struct kept_file *f)
{
    enum kept_kind kind = kind_by_place(f);
    if (kind == KEPT_SYSTEM || kind == KEPT_CACHE) return kind;
    if (ask(f, KEPT_LEADS_TO_DATA, strlen(f->path))) return KEPT_SYSTEM;
    if (is_lock(f)) return KEPT_LOCK;
    if (kind != KEPT_DATA) return is_database(f) || is_in_database_folder(f) ? KEPT_DATA : kind;
    return f->is_folder ? KEPT_DATA : kind_by_name(f);
}

const char *kept_kind_name(enum kept_kind kind)
{
    static const char *const names[] = {"data", "code", "cache", "build", "temporary", "lock", "system"};
    return names[kind];
}
