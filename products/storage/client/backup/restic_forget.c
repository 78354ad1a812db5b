/* restic_forget.c: removes the snapshots of restic that the record no longer names.
 *
 * Each snapshot of the bucket holds the whole repository, so whatever restic keeps is paid for during one
 * more retention.  A plan therefore keeps nothing else.  Plans of release 0.3.0 and backups without a plan
 * keep their history in restic too.  A snapshot without one of our tags is never removed. */
#include "products/storage/client/backup/restic.h"

#include "products/storage/client/folders/private.h"
#include "log/hash.h"
#include "log/text/date.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

enum { FORGOTTEN_MAX = 4096 /* in one command; the next backup goes on */, TAG_DIGITS = 16 };
enum { DELETIONS_MAX = 1 << 16 }; /* they share a transaction with the record */

struct forgetting {
    const struct backup_record *record;
    const struct backup_plan *run;
    const struct word_list *dropped;
    bool keeps_history;
    struct restic_parts parts;
    uint64_t newest_ms; /* of the named snapshots, by restic's clock */
};

/* ---- tags ---- */

static uint64_t hash_of(const char *path)
{
    uint8_t hash[32];
    dsdn_sha256(path, strlen(path), hash);
    return dsdn_load64(hash);
}

const char *restic_tag_option(const char *path, const char *kind, char option[RESTIC_TAG_CAP])
{
    (void)snprintf(option, RESTIC_TAG_CAP, "--tag=%s-%016" PRIx64, kind, hash_of(path));
    return option;
}

static bool read_tag(const json_t *snapshot, uint64_t *hash)
{
    const json_t *tags = json_object_get(snapshot, "tags");
    const char *tag = json_array_size(tags) == 1 ? json_string_value(json_array_get(tags, 0)) : NULL;
    if (!tag || (strstr(tag, RESTIC_FILES "-") != tag && strstr(tag, RESTIC_DATABASES "-") != tag))
        return false;
    const char *digits = strchr(tag, '-') + 1;
    char *end;
    *hash = strtoull(digits, &end, 16);
    return !*end && end - digits == TAG_DIGITS;
}

static bool has_hash(const struct word_list *paths, uint64_t hash)
{
    for (size_t i = 0; i < paths->cnt; i++)
        if (hash_of(paths->items[i]) == hash) return true;
    return false;
}

/* ---- choosing ---- */

static const char *text_of(const json_t *snapshot, const char *member)
{
    const char *text = json_string_value(json_object_get(snapshot, member));
    return text ? text : "";
}

static uint64_t time_of(const json_t *snapshot)
{
    uint64_t ms;
    return text_date_ms(text_of(snapshot, "time"), &ms) ? ms : 0;
}

/* Older versions of restic report only the start of an ID. */
static bool abbreviates(const char *start, const char *id)
{
    return start && strncmp(id, start, strlen(start)) == 0;
}

static bool is_named(const struct forgetting *x, const json_t *snapshot)
{
    const char *id = text_of(snapshot, "id");
    for (size_t i = 0; i < x->parts.cnt; i++)
        if (abbreviates(x->parts.items[i].tree, id) || abbreviates(x->parts.items[i].databases, id))
            return true;
    return false;
}

/* That job has a retention of its own. */
static bool is_of_another_job(const struct forgetting *x, uint64_t hash)
{
    if (has_hash(&x->run->paths, hash)) return false;
    for (size_t i = 0; i < x->record->result_cnt; i++)
        if (hash_of(x->record->results[i].path) == hash) return true;
    return false;
}

static bool is_obsolete(const struct forgetting *x, const json_t *snapshot)
{
    uint64_t hash;
    if (!read_tag(snapshot, &hash) || is_named(x, snapshot) || is_of_another_job(x, hash)) return false;
    if (!x->keeps_history || has_hash(x->dropped, hash)) return true;
    return time_of(snapshot) + MAX(x->run->keep_ms, BACKUP_OVERDUE_MS) < x->newest_ms;
}

/* A snapshot whose time is not understood would pass for the oldest. */
static int read_snapshots(const struct restic *r, json_t **all, struct dsdn_error *error)
{
    static const char source[] = "the output of `restic snapshots`";
    int rc = program_json_read(source, r->output.bytes, r->output.len, all, error);
    bool is_whole = json_is_array(*all);
    uint64_t ms;
    for (size_t i = 0; is_whole && i < json_array_size(*all); i++) {
        const json_t *snapshot = json_array_get(*all, i);
        is_whole = *text_of(snapshot, "id") && text_date_ms(text_of(snapshot, "time"), &ms);
    }
    if (rc || is_whole) return rc;
    json_decref(*all);
    return dsdn_fail(error, DSDN_E_MALFORMED, "%s does not give the ID and time of each snapshot", source);
}

static int choose(struct restic *r, struct forgetting *x, struct word_list *ids, struct dsdn_error *error)
{
    int rc = restic_run(r, "/", (const char *[]){"snapshots", "--json", "--no-lock", NULL}, error);
    if (rc) return rc;
    json_t *all;
    rc = read_snapshots(r, &all, error);
    if (rc) return rc;
    for (size_t i = 0; i < json_array_size(all); i++)
        if (is_named(x, json_array_get(all, i)))
            x->newest_ms = MAX(x->newest_ms, time_of(json_array_get(all, i)));
    for (size_t i = 0; i < json_array_size(all) && ids->cnt < FORGOTTEN_MAX; i++)
        if (is_obsolete(x, json_array_get(all, i)))
            word_list_add(ids, "%s", text_of(json_array_get(all, i), "id"));
    json_decref(all);
    return ids->failed ? backup_no_memory(error) : DSDN_OK;
}

/* ---- removing ---- */

/* restic's order is one in which it may be interrupted, so the deletions beyond the limit can be left to the
 * next backup. */
static bool postpone(void *self, const char *key)
{
    struct word_list *deletions = self;
    if (strncmp(key, "locks/", strlen("locks/")) == 0) return false;
    if (deletions->cnt < DELETIONS_MAX) word_list_add(deletions, "%s", key);
    return true;
}

/* Packs are written again only if much of the repository is unused, since the old ones stay locked. */
static int forget(struct restic *r, const struct word_list *ids, struct dsdn_error *error)
{
    struct word_list words = {0};
    word_list_extend(&words, (const char *[]){"forget", "--prune", "--max-unused=25%", "--", NULL});
    word_list_extend(&words, (const char *const *)ids->items);
    r->host->postpone(r->host->self, postpone, &r->deletions);
    int rc =
        words.failed ? backup_no_memory(error) : restic_run(r, "/", (const char *const *)words.items, error);
    r->host->postpone(r->host->self, NULL, NULL);
    word_list_free(&words);
    if (!r->deletions.failed) return rc;
    word_list_free(&r->deletions);
    return backup_no_memory(error);
}

int restic_forget(struct restic *r, const struct backup_record *record, const struct backup_plan *run,
                  const struct word_list *dropped, struct dsdn_error *error)
{
    struct forgetting x = {.record = record, .run = run, .dropped = dropped};
    x.keeps_history = !record->plan.newest_only && !r->was_damaged; /* a damaged snapshot fails each prune */
    struct word_list ids = {0};
    int rc = restic_parts(record, "/", &x.parts, error);
    if (!rc) rc = choose(r, &x, &ids, error);
    if (!rc && ids.cnt) rc = forget(r, &ids, error);
    word_list_free(&ids);
    free(x.parts.items);
    if (!rc || r->f->stopped) return rc;
    r->has_failed_to_forget = true;
    folder_warn(r->f, r->top->name, "old data stays in the repository: %s", error->message);
    return DSDN_OK;
}
