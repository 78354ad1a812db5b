/* keep.c: turns the setting `keep` into variables of a version's manifest. */
#include "products/compute/client/deploy/service/keep.h"

#include "products/compute/client/deploy/private.h"
#include "products/compute/client/images/path.h"

/* Has python_service.py move databases to /data, for a service that began without DSDN_KEEP. */
#define LINKS_DATABASES "DSDN_LINK_DATABASES"

/* ---- variables ---- */

static int read_manifest(const struct service_version *v, struct dsdn_image_manifest *m,
                         struct dsdn_error *error)
{
    return dsdn_image_manifest_read((struct dsdn_view){v->manifest, v->manifest_len}, m, error);
}

static bool assigns(const char *assignment, const char *name)
{
    return strncmp(assignment, name, strlen(name)) == 0 && assignment[strlen(name)] == '=';
}

static const char *get_variable(const struct service_version *v, const char *name)
{
    struct dsdn_image_manifest m;
    if (read_manifest(v, &m, NULL)) return NULL;
    for (const char *const *entry = m.environment; *entry; entry++)
        if (assigns(*entry, name)) return *entry + strlen(name) + 1;
    return NULL;
}

/* NULL removes it. */
static int set_variable(struct service_version *v, const char *name, const char *value,
                        struct dsdn_error *error)
{
    struct dsdn_image_manifest m;
    char assignment[VERSION_MANIFEST_MAX];
    size_t cnt = 0;
    int rc = read_manifest(v, &m, error);
    if (rc) return rc;
    for (size_t i = 0; m.environment[i]; i++)
        if (!assigns(m.environment[i], name)) m.environment[cnt++] = m.environment[i];
    m.environment[cnt] = NULL;
    (void)snprintf(assignment, sizeof assignment, "%s=%s", name, value ? value : "");
    if (value) rc = dsdn_image_list_add(m.environment, assignment, error);
    return rc ? rc : service_version_set_manifest(v, &m, error);
}

const char *keep_of(const struct service_version *v)
{
    return get_variable(v, DSDN_KEEP);
}

static const char *keep_directory(const struct service_version *v)
{
    struct dsdn_image_manifest m;
    return read_manifest(v, &m, NULL) ? "/" : m.folder;
}

bool keep_is_on(const struct service_version *v)
{
    const char *keep = keep_of(v);
    return keep && strcmp(keep, KEEP_NONE) != 0;
}

static bool has_word(const char *keep, const char *word)
{
    for (size_t len; keep && *keep; keep += len + (keep[len] == ':'))
        if ((len = strcspn(keep, ":")) == strlen(word) && strncmp(keep, word, len) == 0) return true;
    return false;
}

bool keep_is_automatic(const struct service_version *v)
{
    return has_word(keep_of(v), DSDN_KEEP_AUTO);
}

bool keep_includes(const char *keep, const struct written_file *file)
{
    char word[PATH_MAX];
    for (size_t len; file->fate != WRITTEN_KEPT && file->fate != WRITTEN_DELETED && *keep;
         keep += len + (keep[len] == ':')) {
        len = strcspn(keep, ":");
        (void)snprintf(word, sizeof word, "%.*s", (int)len, keep);
        if (strcmp(word, DSDN_KEEP_AUTO) == 0 && file->fate == WRITTEN_LOST) return true;
        if (*word == '/' && kept_covers(word, file->path)) return true;
    }
    return false;
}

void keep_hash_variables(const struct service_version *v, uint8_t hash[32])
{
    struct dsdn_image_manifest m;
    uint8_t one[32];
    memset(hash, 0, 32);
    if (read_manifest(v, &m, NULL)) return;
    for (const char *const *entry = m.environment; *entry; entry++) {
        if (strncmp(*entry, "DSDN_", strlen("DSDN_")) == 0) continue;
        dsdn_sha256((const uint8_t *)*entry, strlen(*entry), one);
        for (size_t i = 0; i < sizeof one; i++) hash[i] ^= one[i]; /* their order means nothing */
    }
}

int keep_turn_on(struct service_version *v, const char *keep, struct dsdn_error *error)
{
    int rc = keep_of(v) ? DSDN_OK : set_variable(v, LINKS_DATABASES, "1", error);
    return rc ? rc : set_variable(v, DSDN_KEEP, keep, error);
}

int keep_prefer_written(struct service_version *v, struct dsdn_error *error)
{
    return set_variable(v, DSDN_KEEP_OURS, "/", error);
}

/* ---- the setting ---- */

int keep_add_path(const struct service_version *v, const char *path, struct word_list *paths,
                  struct dsdn_error *error)
{
    char whole[PATH_MAX], clean[PATH_MAX + 1];
    const bool is_in_home = strncmp(path, "~/", 2) == 0;
    const char *home = get_variable(v, "HOME"), *base = *path == '/' ? "" : keep_directory(v);
    if (is_in_home) base = home ? home : "/root";
    if (!*path || snprintf(whole, sizeof whole, "%s/%s", base, path + is_in_home) >= (int)sizeof whole)
        return dsdn_fail(error, DSDN_E_USAGE, "the path \"%.100s\" is empty or too long", path);
    image_path_clean(whole, clean);
    word_list_add(paths, "%s", *clean ? clean : "/");
    return paths->failed ? folder_no_memory(error) : DSDN_OK;
}

static int check_keepable(const char *path, struct dsdn_error *error)
{
    if (strcmp(path, "/") == 0)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "`keep` cannot name the whole image; `keep: auto` keeps all data");
    if (kept_covers("/proc", path) || kept_covers("/sys", path) || kept_covers("/dev", path))
        return dsdn_fail(error, DSDN_E_USAGE, "`keep` cannot name %.200s, which belongs to the system", path);
    return DSDN_OK;
}

/* Words with spaces between them are more often a list than one path.  Release 0.4.0 took them for a path, so
 * a service that has this one goes on keeping it. */
static int check_single(const char *item, const char *path, const struct service_version *deployed,
                        struct dsdn_error *error)
{
    const bool is_marked = *item == '/' || strncmp(item, "./", 2) == 0 || strncmp(item, "~/", 2) == 0;
    const bool has_second =
        strstr(item, "/ ") || strstr(item, " /") || strstr(item, " ./") || strstr(item, " ~/");
    if (!strpbrk(item, " \t;") || (is_marked && !has_second) ||
        (deployed && has_word(keep_of(deployed), path)))
        return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "`keep` has \"%.100s\"; write several paths as [uploads, app.db], and one with a space as ./My Files",
        item);
}

static int apply_setting(struct service_version *v, const struct word_list *setting,
                         const struct service_version *deployed, struct dsdn_error *error)
{
    struct word_list words = {.items = NULL};
    struct dsdn_text value;
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < setting->cnt; i++) {
        const char *item = setting->items[i];
        if (strcmp(item, DSDN_KEEP_AUTO) == 0 || strcmp(item, KEEP_NONE) == 0)
            word_list_add(&words, "%s", item);
        else if (!(rc = keep_add_path(v, item, &words, error)))
            rc = check_single(item, words.items[words.cnt - 1], deployed, error);
    }
    dsdn_text_init(&value, VERSION_MANIFEST_MAX, 0);
    for (size_t i = 0; !rc && i < words.cnt; i++) {
        rc = check_keepable(words.items[i], error);
        dsdn_text_format(&value, "%s%s", i ? ":" : "", words.items[i]);
    }
    if (!rc) rc = words.failed ? folder_no_memory(error) : dsdn_text_status(&value, error);
    if (!rc) rc = set_variable(v, DSDN_KEEP, value.bytes, error);
    dsdn_text_free(&value);
    word_list_free(&words);
    return rc;
}

int keep_configure(struct service_version *v, const struct word_list *setting,
                   const struct service_version *deployed, bool is_python, struct dsdn_error *error)
{
    const bool awaits_opt_in = deployed && deployed->manifest_len && !keep_of(deployed);
    const bool began_without = awaits_opt_in || (deployed && get_variable(deployed, LINKS_DATABASES));
    int rc = is_python && began_without ? set_variable(v, LINKS_DATABASES, "1", error) : DSDN_OK;
    if (rc || setting->cnt) return rc ? rc : apply_setting(v, setting, deployed, error);
    return awaits_opt_in ? DSDN_OK : set_variable(v, DSDN_KEEP, DSDN_KEEP_AUTO, error);
}
