/* publish.c: compares an artifact with its bucket, and uploads what differs. */
#include "products/compute/client/deploy/private.h"

#include "products/storage/client/buckets/space_rent.h"
#include "products/storage/client/files/tier.h"
#include "client/money/quote.h"
#include "products/storage/gateway/site_path.h"
#include "views/tokens.h"

#include <stdlib.h>
#include <unistd.h>

struct publishing {
    struct store *store;
    struct project *project;
    struct replaced *old;
    bool *unchanged; /* for each file */
};

static uint64_t size_of(const struct project *p, const struct artifact_file *file)
{
    return file->source ? file->source->size : p->program_len;
}

/* Compares the file with `entry`, or uploads it if that is NULL. */
static int visit_file(struct publishing *u, size_t i, const struct bucket_entry *entry, struct dsdn_error *error)
{
    const struct artifact_file *file = &u->project->files[i];
    struct store_content content = {file->key, size_of(u->project, file), u->project->program, -1};
    int rc = file->source && file->source->real ? sources_open(&u->project->sources, file->source, &content.fd, error) : DSDN_OK;
    if (!rc) rc = entry ? store_is_same(u->store, &content, entry, &u->unchanged[i], error) : store_put(u->store, &content, error);
    if (content.fd >= 0) close(content.fd);
    return rc;
}

static void count_overlap(struct overlap *o, const char *key, bool kept, bool same)
{
    if (strcmp(key, DEPLOY_RECORD) == 0 || strcmp(key, DEPLOY_OUTPUT) == 0 || strcmp(key, DEPLOY_LOG) == 0) return;
    o->files++;
    o->same_files += same;
    if (!project_is_page(key) || strcmp(key, SITE_APP_KEY) == 0 || strcmp(key, SITE_NOT_FOUND_KEY) == 0) return;
    o->pages++;
    o->same_pages += same;
    o->removed_pages += !kept;
}

/* Both sides are sorted. */
static int compare(struct publishing *u, struct dsdn_error *error)
{
    const struct project *p = u->project;
    struct bucket_cursor *cursor = bucket_cursor_new(u->store->bucket);
    struct bucket_entry *entry;
    size_t i = 0;
    int rc;
    while (!(rc = store_next(u->store, cursor, &entry, error)) && entry) {
        const char *key = (const char *)entry->key.bytes;
        while (i < p->file_cnt && strcmp(p->files[i].key, key) < 0) i++;
        bool kept = i < p->file_cnt && strcmp(p->files[i].key, key) == 0;
        if (kept)
            rc = visit_file(u, i, entry, error);
        else if (strcmp(key, DEPLOY_RECORD) != 0)
            rc = store_delete(u->store, entry->key, error);
        count_overlap(&u->old->overlap, key, kept, kept && u->unchanged[i]);
        free(entry);
        if (!rc && i % 256 == 255) rc = client_space_turn(u->store->space, error);
        if (rc) break;
    }
    bucket_cursor_free(cursor);
    return rc;
}

static int check_origin(struct publishing *u, const struct deployment *d, struct dsdn_error *error)
{
    struct replaced *old = u->old;
    old->verdict = origin_judge(u->store, u->project, &old->deployment, d, &old->overlap);
    if (old->verdict != ORIGIN_OTHER || old->may_be_other) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_EXISTS, "the deployment %s seems to belong to another project, and stays as it is; give this project its own --name, "
                     "or replace that one with `--name %s`", d->name, d->name);
}

static int limit_copies(const struct dsdn *client, struct intent_spec *spec, struct dsdn_error *error)
{
    struct quote_placement placement;
    int rc = client_quote_placement(client, &(struct dsdn_put_options){.copies = spec->copies}, &placement, error);
    if (rc || !placement.copies || placement.copies >= spec->copies) return rc;
    agent_warn(client, TR(client, "warning: the network has nodes for only %u of %u copies"), placement.copies, spec->copies);
    spec->copies = (uint8_t)placement.copies;
    return DSDN_OK;
}

/* Upkeep would also thin the earlier deployments, so a deployment never lowers them. */
static uint8_t choose_copies(const struct store *s, const struct deployment *d)
{
    uint8_t present = s->bucket ? bucket_settings(s->bucket)->copies : 0;
    if (present <= d->spec.copies) return d->spec.copies;
    agent_info(s->client, TR(s->client, "the bucket keeps its %u copies; `dsdn bucket set %s --copies %u` lowers them"), present,
               d->name, d->spec.copies);
    return present;
}

/* Without a tier in the intent, the bucket keeps the one that it has. */
static struct bucket_settings wanted_settings(const struct store *s, const struct deployment *d, unsigned *changes)
{
    struct bucket_settings settings = {.copies = choose_copies(s, d), .keep_ms = BUCKET_KEEP_PUBLIC_MS, .features.tier = d->tier};
    const struct bucket_settings *now = s->bucket ? bucket_settings(s->bucket) : NULL;
    memcpy(settings.name, d->name, sizeof settings.name);
    if (now) settings.features.erasure = now->features.erasure;
    *changes = (now && now->copies != settings.copies ? BUCKET_SET_COPIES : 0u) | (d->tier && (!now || now->features.tier != d->tier) ? BUCKET_SET_TIER : 0u);
    return settings;
}

static int check_rent(const struct dsdn *client, const struct deployment *d, uint8_t copies, struct dsdn_error *error)
{
    enum { MONTH_DAYS = 30 };
    char rent[CLI_TOKENS_LEN], ceiling[CLI_TOKENS_LEN];
    struct quote q = {.paid = d->bytes};
    if (!d->max_cost) return DSDN_OK;
    client_quote_money(client, &(struct dsdn_put_options){.copies = copies, .days = MONTH_DAYS}, NULL, &q);
    uint64_t month = q.cost / q.days * MONTH_DAYS;
    if (month <= d->max_cost) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the files would cost %s tokens of rent in %d days, and max_cost is %s.  Nothing was paid",
                     cli_tokens_text(month, rent), MONTH_DAYS, cli_tokens_text(d->max_cost, ceiling));
}

int publish_prepare_bucket(struct store *s, const struct deployment *d, struct dsdn_error *error)
{
    unsigned changes;
    struct bucket_settings settings = wanted_settings(s, d, &changes);
    const struct space_need need = {d->sent_bytes + DEPLOY_RECORD_MAX, d->sent_files + s->change_cnt + 1, settings.copies, NULL};
    int rc = client_cipher(NULL, !d->spec.encrypted, &settings.enc, error);
    if (!rc) rc = check_rent(s->client, d, settings.copies, error);
    if (!rc && d->tier) rc = space_check_features(s->space->space, &settings, error);
    if (!rc) rc = client_tier_offer_bucket(s->space, s->bucket, changes ? changes | BUCKET_SET_COPIES : 0, &settings, error);
    if (!rc) rc = client_space_fund(s->space, &need, error);
    if (!rc && !s->bucket)
        CLIENT_SPACE_AWAIT(rc, s->space, error, space_create(s->space->space, &settings, &s->bucket, NULL, error));
    else if (!rc && changes)
        CLIENT_SPACE_AWAIT(rc, s->space, error, bucket_configure(s->bucket, changes, &settings, NULL, error));
    return rc;
}

bool publish_has_same_intent(const struct deployment *a, const struct deployment *b)
{
    return memcmp(&a->intent, &b->intent, sizeof a->intent) == 0 && a->tier == b->tier && a->max_cost == b->max_cost;
}

static int publish(struct publishing *u, struct deployment *d, struct dsdn_error *error)
{
    const struct deployment *current = u->old->exists ? &u->old->deployment : NULL;
    struct store *s = u->store;
    const struct project *p = u->project;
    struct bucket_version replaced;
    int rc = store_version(s, &replaced, error);
    if (!rc) rc = limit_copies(s->client, &d->spec, error);
    if (d->tier && d->spec.copies < tier_copies(d->tier)) d->spec.copies = tier_copies(d->tier);
    if (!rc && s->bucket) rc = compare(u, error);
    if (!rc && current) rc = check_origin(u, d, error);
    if (!rc) rc = links_check(s, u->project, u->old, error);
    if (rc) return rc;
    /* The number of copies applies only to what is written afterwards. */
    if (current && current->spec.copies < d->spec.copies) memset(u->unchanged, 0, p->file_cnt * sizeof *u->unchanged);
    for (size_t i = 0; i < p->file_cnt; i++) {
        d->files++;
        d->bytes += size_of(p, &p->files[i]);
        d->sent_files += !u->unchanged[i];
        d->sent_bytes += u->unchanged[i] ? 0 : size_of(p, &p->files[i]);
    }
    bool unchanged = current && !d->sent_files && !s->change_cnt && publish_has_same_intent(current, d);
    if (unchanged && memcmp(current->origin, d->origin, sizeof d->origin) == 0) {
        const struct deploy_size size = d->size;
        *d = *current;
        d->size = size;
        return client_space_keep_alive(s->space, error);
    }
    /* Rollbacks order deployments by their times, so a new origin alone keeps the time. */
    d->time_ms = agent_now(s->client);
    if (current && d->time_ms <= current->time_ms) d->time_ms = current->time_ms + 1;
    if (unchanged) d->time_ms = current->time_ms;
    s->total = d->sent_bytes;
    rc = publish_prepare_bucket(s, d, error);
    for (size_t i = 0; i < p->file_cnt && !rc; i++)
        if (!u->unchanged[i]) rc = visit_file(u, i, NULL, error);
    return rc ? rc : store_commit(s, d, replaced, error);
}

int publish_check(struct store *s, struct project *p, struct replaced *old, struct deployment *d, struct dsdn_error *error)
{
    struct publishing u = {s, p, old, NULL};
    int rc = limit_copies(s->client, &d->spec, error);
    if (rc || !old->exists) return rc;
    rc = compare(&u, error); /* the project has no files, and the changes are not committed */
    return rc ? rc : check_origin(&u, d, error);
}

int publish_changes(struct store *s, struct project *p, struct replaced *old, struct deployment *d, struct dsdn_error *error)
{
    struct publishing u = {s, p, old, calloc(p->file_cnt + 1, sizeof *u.unchanged)};
    int rc = u.unchanged ? publish(&u, d, error) : folder_no_memory(error);
    free(u.unchanged);
    return rc ? rc : store_locate(s, d, error);
}
